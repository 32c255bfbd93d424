<?php
require_once __DIR__ . '/shop.php';

/** The work has committed the key, so the inbox would skip a retry. */
class FailedAfterCommit extends InvalidMessage {}

/** Rolls the work back, and asks for a retry that counts no attempt. */
class Busy extends Exception {}

function process(string $key, string $queue, string $routingKey, string $body): void
{
    db()->beginTransaction();
    try {
        if ($key !== '' && !remember($key, $queue)) {
            return; // a duplicate
        }

        runGuarded($key, $queue, fn () => work($routingKey, $body));
        db()->commit();
    } finally {
        if (db()->inTransaction()) {
            db()->rollBack();
        }
    }
}

function runGuarded(string $key, string $queue, callable $work): void
{
    db()->exec('SAVEPOINT inbox');
    try {
        $work();
        db()->exec('RELEASE SAVEPOINT inbox'); // fails if the work has ended the transaction, or aborted it
    } catch (Throwable $error) {
        $hasCommitted = isSavepointLost() && isCommitted($key, $queue); // a deadlock loses the savepoint too
        throw $hasCommitted ? new FailedAfterCommit($error->getMessage(), previous: $error) : $error;
    }
}

function isSavepointLost(): bool
{
    try {
        db()->exec('ROLLBACK TO SAVEPOINT inbox');
        return false;
    } catch (PDOException $error) {
        return in_array($error->getCode(), ['25P01', '3B001', '42000'], strict: true);
    }
}

function isCommitted(string $key, string $queue): bool
{
    db()->exec('ROLLBACK'); // the work may have begun another transaction

    $select = db()->prepare('SELECT 1 FROM processed_messages WHERE message_id = ? AND consumer_name = ?');
    $select->execute([$key, $queue]);
    return $select->fetch() !== false;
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
