<?php

namespace App\Models;

use Illuminate\Database\Eloquent\Model;

class Invoice extends Model
{
    public $timestamps = false;

    /** @param array<string, mixed> $order */
    public static function place(array $order): void
    {
        validator($order, ['orderId' => 'required', 'amount' => 'required|numeric'])->validate();
        self::forceCreate(['order_id' => $order['orderId'], 'amount' => $order['amount']]);
    }
}
