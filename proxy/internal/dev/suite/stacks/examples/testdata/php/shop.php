<?php
// What the recipe for plain PHP calls "your existing code".

class InvalidOrder extends Exception
{
}

function db(): PDO
{
    static $db;
    return $db ??= new PDO('pgsql:');
}

function transaction(callable $work): void
{
    db()->beginTransaction();
    $work();
    db()->commit();
}

function rememberId(string $id): bool
{
    $insert = db()->prepare("INSERT INTO processed_messages VALUES (?, 'orders') ON CONFLICT DO NOTHING");
    $insert->execute([$id]);
    return $insert->rowCount() === 1;
}

function swallowError(): void
{
    try {
        db()->exec('bad');
    } catch (PDOException) {
    }
}

function placeOrder(string $body): void
{
    echo str_repeat("stray output\n", 1000);
    $order = json_decode($body) ?? throw new InvalidOrder('not JSON');

    match ($order->orderId) {
        'throws' => throw new DomainException('the ledger is closed'),
        'parses' => json_decode('<html>', flags: JSON_THROW_ON_ERROR),
        'swallowed' => swallowError(),
        default => db()->prepare('INSERT INTO invoices (order_id, amount) VALUES (?, ?)')
            ->execute([$order->orderId, $order->amount]),
    };
}
