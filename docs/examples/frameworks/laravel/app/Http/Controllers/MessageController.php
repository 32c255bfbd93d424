<?php

namespace App\Http\Controllers;

use App\Inbox;
use App\Models\Invoice;
use Illuminate\Http\{Request, Response};
use Illuminate\Queue\Jobs\SyncJob;

class MessageController
{
    // For plain JSON messages.
    public function orders(Request $request): Response
    {
        $this->checkToken($request);
        $order = (array) json_decode($request->getContent(), true, flags: JSON_THROW_ON_ERROR);
        Inbox::once($request->header('Idempotency-Key'), 'orders', fn () => Invoice::place($order)); // your work

        return response()->noContent();
    }

    // For queued jobs. SyncJob unserialises a job, and runs it with its middleware.
    public function jobs(Request $request): Response
    {
        $this->checkToken($request);
        $job = new SyncJob(app(), $request->getContent(), 'sync', 'orders');
        $job->fire();
        abort_if($job->hasFailed(), 422, 'the job has failed');
        abort_if($job->isReleased(), 429, 'the job was released');

        return response()->noContent();
    }

    public function health(Request $request): Response
    {
        $this->checkToken($request);

        return response()->noContent()->header('Cache-Control', 'no-store');
    }

    private function checkToken(Request $request): void
    {
        $token = $request->header('Message-Token');
        abort_unless($token && hash_equals(config('services.message_token'), $token), 401);
    }
}
