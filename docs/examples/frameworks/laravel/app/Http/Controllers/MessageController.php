<?php

namespace App\Http\Controllers;

use App\{Busy, DeliveredJob, FailedAfterCommit, Inbox};
use App\Models\Invoice;
use Illuminate\Http\{Request, Response};
use Illuminate\Queue\WorkerOptions;
use Illuminate\Support\Facades\{DB, Log};
use PDO;
use PDOException;
use Throwable;

class MessageController
{
    // For plain JSON messages.
    public function orders(Request $request): Response
    {
        $this->checkToken($request);
        $id = $request->header('Idempotency-Key');
        $fields = (array) json_decode($request->getContent(), associative: true); // middleware trims $request->json()
        $order = validator($fields, Invoice::RULES)->validate();

        try {
            Inbox::once($id, $request->header('RabbitMQ-Queue'), fn () => Invoice::place($order)); // your work
        } catch (Busy $error) {
            return $this->failure($error, 429);
        } catch (Throwable $error) {
            report($error);
            return $this->failure($error, $error instanceof FailedAfterCommit ? 422 : 500);
        }

        return response()->noContent();
    }

    // For queued jobs.
    public function jobs(Request $request): Response
    {
        $this->checkToken($request);
        abort_unless($request->json('job'), 422, 'the message is not a Laravel job');

        $job = new DeliveredJob($request->getContent(), connection: 'rabbitmq', queue: 'orders');
        $job->process(new WorkerOptions(maxTries: 3)); // your worker's --tries

        return match (true) {
            $job->error !== null => $this->failure($job->error, $job->isDeleted() ? 422 : 500),
            $job->isReleased() => response('the job was released', 429, ['Retry-After' => $job->secondsLeft()]),
            default => response()->noContent(),
        };
    }

    public function health(Request $request): Response
    {
        $this->checkToken($request);

        return response()->noContent($this->isDatabaseUp() ? 204 : 503)->header('Cache-Control', 'no-store');
    }

    // Opens a connection of its own, with a short timeout.
    private function isDatabaseUp(): bool
    {
        $config = array_replace_recursive(DB::connection()->getConfig(), [
            'options' => [PDO::ATTR_TIMEOUT => 2, PDO::ATTR_PERSISTENT => false],
            'search_path' => null, // setting it would be a query, which has no timeout
        ]);

        try {
            DB::connectUsing('health', $config)->getPdo();
            return true;
        } catch (PDOException $error) {
            Log::warning("database is down: {$error->getMessage()}");
            return false;
        } finally {
            DB::purge('health');
        }
    }

    private function failure(Throwable $error, int $status): Response
    {
        return response($error::class . ': ' . $error->getMessage(), $status, ['Content-Type' => 'text/plain']);
    }

    private function checkToken(Request $request): void
    {
        $token = $request->header('Message-Token');
        abort_unless($token && hash_equals(config('services.message_token'), $token), 401);
    }
}
