<?php

namespace App;

use Doctrine\DBAL\Connection;
use Symfony\Component\Messenger\Attribute\AsMessageHandler;
use Symfony\Component\Messenger\Exception\UnrecoverableMessageHandlingException;

#[AsMessageHandler]
class PlaceOrderHandler
{
    public function __construct(private Connection $db) {}

    public function __invoke(PlaceOrder $order): void
    {
        if ($order->amount === null) {
            throw new UnrecoverableMessageHandlingException('an order needs an amount');
        }
        $this->db->insert('invoices', ['order_id' => $order->orderId, 'amount' => $order->amount]);
    }
}
