<?php

namespace App;

use Illuminate\Contracts\Queue\Job;
use Illuminate\Support\Facades\{DB, Log};
use LogicException;
use Throwable;

class Inbox
{
    /** @param list<string> $queues the queues whose jobs use the inbox */
    public function __construct(private array $queues) {}

    // Commits the ID together with the work, and skips the work if the ID is known.
    public static function once(?string $id, string $queue, callable $work): void
    {
        $level = DB::transactionLevel();
        $committed = false;

        DB::beginTransaction();
        try {
            self::firstAfterCommit(function () use (&$committed): void {
                $committed = true;
            });

            $key = ['message_id' => $id, 'consumer_name' => $queue];
            if (blank($id) || DB::table('processed_messages')->insertOrIgnore($key) === 1) {
                $work();
            }

            if (DB::transactionLevel() !== $level + 1) {
                throw new LogicException('the work must end each transaction that it begins, and no other');
            }
            DB::select('SELECT 1'); // on PostgreSQL, fails if the work has swallowed an SQL error
            DB::commit();
        } catch (Throwable $error) {
            if ($committed) {
                throw new FailedAfterCommit($error::class . ': ' . $error->getMessage(), previous: $error);
            }

            rescue(fn () => DB::rollBack($level));
            throw $error;
        }
    }

    // The bus calls this inside all job middleware, so none of them can hide an exception from the transaction.
    public function handle(object $command, callable $next): mixed
    {
        $job = $command->job ?? null;
        if (!$job instanceof Job || !in_array($job->getQueue(), $this->queues, strict: true)) {
            return $next($command);
        }

        $isRepeat = true;

        try {
            self::once($job->uuid(), $job->getQueue(), function () use ($command, $next, $job, &$isRepeat): void {
                $isRepeat = false;
                $next($command);

                if ($job->isReleased() || $job->hasFailed()) { // the job must be able to run again
                    $key = ['message_id' => $job->uuid(), 'consumer_name' => $job->getQueue()];
                    DB::table('processed_messages')->where($key)->delete();
                }
            });
        } catch (FailedAfterCommit $error) {
            $job->fail($error);
        }

        // Nothing tells whether the first run got as far, so Laravel must go on.
        if ($isRepeat && (!empty($command->chained) || isset($command->batchId))) {
            $warning = "{$job->resolveName()} may advance its chain or batch twice";
            rescue(fn () => Log::warning($warning, ['uuid' => $job->uuid()]), report: false);
        }

        return null;
    }

    // Laravel runs callbacks in the order in which their transactions ended, so this one gets its own.
    private static function firstAfterCommit(callable $callback): void
    {
        DB::transaction(fn () => DB::afterCommit($callback));
    }
}
