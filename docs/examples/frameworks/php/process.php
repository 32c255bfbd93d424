<?php
require_once __DIR__ . '/shop.php';

function process(string $key, string $queue, string $routingKey, string $body): void
{
    db()->beginTransaction();
    try {
        if ($key !== '' && !remember($key, $queue)) {
            return; // a duplicate
        }

        work($routingKey, $body);
        db()->query('SELECT 1'); // on PostgreSQL, throws if the work has swallowed an SQL error
        db()->commit();
    } finally {
        if (db()->inTransaction()) {
            db()->rollBack();
        }
    }
}

function remember(string $key, string $queue): bool
{
    try {
        $insert = db()->prepare('INSERT INTO processed_messages (message_id, consumer_name) VALUES (?, ?)');
        $insert->execute([$key, $queue]);
        return true;
    } catch (PDOException $error) {
        [$state, $code] = $error->errorInfo;
        $isDuplicate = $state === '23505' || $code === 1062; // PostgreSQL; MariaDB and MySQL
        return $isDuplicate ? false : throw $error;
    }
}
