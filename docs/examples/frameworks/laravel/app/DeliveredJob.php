<?php

namespace App;

use Illuminate\Contracts\Queue\Job as JobContract;
use Illuminate\Queue\{ManuallyFailedException, Worker, WorkerOptions};
use Illuminate\Queue\Events\Looping;
use Illuminate\Queue\Jobs\Job;
use Illuminate\Support\Facades\{Cache, Event, Log, Queue};
use Throwable;

/**
 * A queued job that has arrived in a request.
 *
 * The cache counts its releases. Delivery-Attempt would also count lost answers and maintenance pages,
 * so Laravel would fail jobs that have succeeded or never run.
 */
class DeliveredJob extends Job implements JobContract
{
    private const PAUSE_SECONDS = 30;

    public ?Throwable $error = null;

    private int $releases = 0;
    private int $dueAt = 0;

    public function __construct(private string $body, string $connection, string $queue)
    {
        $this->container = app();
        $this->connectionName = $connection;
        $this->queue = $queue;
    }

    // Passes the job to Laravel's worker, if it is due and its queue is not paused.
    public function process(WorkerOptions $options): void
    {
        $began = microtime(true);

        try {
            [$this->releases, $this->dueAt] = Cache::get($this->cacheKey(), [0, 0]);
            if ($this->isPaused($options)) {
                $this->dueAt = max($this->dueAt, $this->availableAt(self::PAUSE_SECONDS));
            }

            if ($this->secondsLeft() > 0) { // rabbitonce waits an hour at most, and does not know $backoff
                $this->released = true;
                return;
            }

            app('queue.worker')->setCache(Cache::store())->process($this->connectionName, $this, $options);
        } catch (Throwable $error) {
            report($error);
            $this->error ??= $error;
        }

        rescue($this->saveReleases(...)); // a failure of the cache must not hide the job's result
        rescue(fn () => $this->warnOfTimeout(microtime(true) - $began, $options), report: false);
    }

    public function secondsLeft(): int
    {
        return max(0, $this->dueAt - $this->currentTime());
    }

    public function release(mixed $delay = 0): void
    {
        parent::release($delay);
        $this->dueAt = $this->availableAt($delay);
    }

    public function fail(mixed $e = null): void
    {
        $this->error = $e ?? new ManuallyFailedException($this->resolveName());
        parent::fail($e);
    }

    public function attempts(): int
    {
        return $this->releases + 1;
    }

    public function getJobId(): ?string
    {
        return $this->payload()['id'] ?? $this->uuid();
    }

    public function getRawBody(): string
    {
        return $this->body;
    }

    // What the worker asks before it takes a job. Older releases have no queue:pause.
    private function isPaused(WorkerOptions $options): bool
    {
        if (Event::until(new Looping($this->connectionName, $this->queue, $options)) === false) {
            return true;
        }

        return (Worker::$pausable ?? false) && Queue::isPaused($this->connectionName, $this->queue);
    }

    // php-fpm cannot interrupt a job. Failing it afterwards would repeat finished work.
    private function warnOfTimeout(float $seconds, WorkerOptions $options): void
    {
        $timeout = $this->timeout() ?? $options->timeout;

        if ($timeout > 0 && $seconds > $timeout) {
            Log::warning("{$this->resolveName()} ran on after its timeout of $timeout s", ['uuid' => $this->uuid()]);
        }
    }

    private function saveReleases(): void
    {
        if ($this->isReleased() && !$this->hasFailed()) {
            $expiry = now()->addSeconds($this->secondsLeft())->addDay();
            Cache::put($this->cacheKey(), [$this->releases + 1, $this->dueAt], $expiry);
        } elseif ($this->releases > 0) {
            Cache::forget($this->cacheKey()); // a redriven job starts anew
        }
    }

    private function cacheKey(): string
    {
        return "job-releases:{$this->queue}:{$this->uuid()}";
    }
}
