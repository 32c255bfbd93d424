<?php

namespace App;

use Illuminate\Contracts\Queue\Job;
use Illuminate\Support\Facades\{DB, Log};
use LogicException;
use PDOException;
use Throwable;

class Inbox
{
    /** @param list<string> $queues the queues whose jobs use the inbox */
    public function __construct(private array $queues) {}

    // Commits the ID together with the work, and skips the work if the ID is known.
    public static function once(?string $id, string $queue, callable $work): void
    {
        $level = DB::transactionLevel();
        $key = ['message_id' => $id, 'consumer_name' => $queue];
        $committed = false;
        $isWorking = false;

        DB::beginTransaction();
        try {
            self::firstAfterCommit(function () use (&$committed): void {
                $committed = true;
            });

            $isNew = blank($id) || DB::table('processed_messages')->insertOrIgnore($key) === 1;
            DB::unprepared("SAVEPOINT inbox$level");
            if ($isNew) {
                $isWorking = true;
                $work();
            }

            if (DB::transactionLevel() !== $level + 1) {
                throw new LogicException('the work must end each transaction that it begins, and no other');
            }
            DB::unprepared("RELEASE SAVEPOINT inbox$level"); // fails if the work has ended the transaction, or aborted it

            $isWorking = false;
            DB::commit();
        } catch (Throwable $error) {
            $hasEnded = $isWorking && self::isSavepointLost("inbox$level"); // by a commit, as in truncate(), or by a deadlock
            rescue(fn () => DB::rollBack($level));

            $committed = $committed || ($hasEnded && DB::table('processed_messages')->useWritePdo()->where($key)->exists());
            throw $committed ? new FailedAfterCommit($error::class . ': ' . $error->getMessage(), previous: $error) : $error;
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

    private static function isSavepointLost(string $name): bool
    {
        try {
            DB::getPdo()?->exec("ROLLBACK TO SAVEPOINT $name");
            return false;
        } catch (PDOException $error) {
            return in_array($error->getCode(), ['25P01', '3B001', '42000'], strict: true);
        }
    }

    // Laravel runs callbacks in the order in which their transactions ended, so this one gets its own.
    private static function firstAfterCommit(callable $callback): void
    {
        DB::transaction(fn () => DB::afterCommit($callback));
    }
}
