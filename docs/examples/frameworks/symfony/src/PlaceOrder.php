<?php

namespace App;

class PlaceOrder
{
    public function __construct(public string $orderId, public ?float $amount) {}
}
