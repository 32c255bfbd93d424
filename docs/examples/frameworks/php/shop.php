<?php
/** No retry can help. */
class InvalidMessage extends Exception {}

function db(): PDO
{
    static $db;
    return $db ??= new PDO(getenv('DATABASE_DSN'), options: [PDO::ATTR_TIMEOUT => 2]);
}

function work(string $routingKey, string $body): void
{
    match ($routingKey) {
        'order.placed' => placeOrder(parseOrder($body)),
        'order.refunded' => refundOrder(parseOrder($body)),
        default => throw new InvalidMessage("no handler for $routingKey"),
    };
}

function parseOrder(string $body): stdClass
{
    $order = json_decode($body);
    if (!isset($order->orderId, $order->amount)) {
        throw new InvalidMessage('an order needs an ID and an amount');
    }

    return $order;
}

function placeOrder(stdClass $order): void
{
    addInvoice($order->orderId, $order->amount);
}

function refundOrder(stdClass $order): void
{
    addInvoice($order->orderId, -$order->amount);
}

function addInvoice(string $orderId, float $amount): void
{
    db()->prepare('INSERT INTO invoices (order_id, amount) VALUES (?, ?)')->execute([$orderId, $amount]);
}
