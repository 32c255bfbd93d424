<?php

namespace App\Jobs;

use App\Inbox;
use App\Models\Invoice;
use Illuminate\Contracts\Queue\ShouldQueue;
use Illuminate\Queue\InteractsWithQueue;

class PlaceOrder implements ShouldQueue
{
    use InteractsWithQueue;

    public function __construct(public string $orderId, public ?float $amount) {}

    /** @return list<object> */
    public function middleware(): array
    {
        return [new Inbox()];
    }

    public function handle(): void
    {
        Invoice::place(['orderId' => $this->orderId, 'amount' => $this->amount]);
    }
}
