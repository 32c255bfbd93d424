<?php
// For PostgreSQL. Run rabbitonce with FORWARD_BATCH=100 and FORWARD_ON_UNKNOWN=retry.
declare(strict_types=1);

ob_start(); // otherwise any output, even a warning, sends the status too early
http_response_code(500); // if the script ends early, the messages are retried

if ($_SERVER['REQUEST_METHOD'] !== 'POST') {
    header('Allow: POST', true, 405);
    exit;
}
if (!isset($_SERVER['HTTP_DELIVERY_BATCH'])) { // without FORWARD_BATCH, a 200 could count as done
    http_response_code(503);
    exit('set FORWARD_BATCH');
}

/**
 * Your work. It may throw, or return any outcome: it is committed only with 'done'.
 *
 * @return array{outcome: 'done'|'defer'|'fail'|'reject', error?: string}
 */
function invoice(PDO $db, array $message): array
{
    $order = json_decode($message['body'] ?? '', true);
    if (!is_string($order['orderId'] ?? null) || !is_numeric($order['amount'] ?? null)) {
        return ['outcome' => 'reject', 'error' => 'orderId or amount is missing'];
    }

    $db->prepare('INSERT INTO invoices (order_id, amount) VALUES (?, ?)')->execute([$order['orderId'], $order['amount']]);
    return ['outcome' => 'done'];
}

/** Stores the key, and does the work if the key is new. */
function invoiceOnce(PDO $db, array $message): array
{
    if ($message['key'] === null) {
        return ['outcome' => 'reject', 'error' => 'the message has no ID, which the inbox needs'];
    }

    $mark = $db->prepare(
        'INSERT INTO processed_messages (message_id, consumer_name) VALUES (?, ?) ON CONFLICT DO NOTHING RETURNING message_id'
    );
    $mark->execute([$message['key'], $_SERVER['HTTP_RABBITMQ_QUEUE']]);
    return $mark->fetch() ? invoice($db, $message) : ['outcome' => 'done'];
}

/** Undoes the key and the work of a message that is not done. Throws if the whole transaction is lost. */
function invoiceInSavepoint(PDO $db, array $message): array
{
    $db->exec('SAVEPOINT message');
    try {
        $result = invoiceOnce($db, $message);
        if ($result['outcome'] === 'done') {
            $db->exec('RELEASE SAVEPOINT message'); // throws if the work has swallowed an SQL error
            return $result;
        }
    } catch (Throwable $error) {
        error_log((string) $error);
        $result = ['outcome' => 'fail', 'error' => substr($error->getMessage(), 0, 200)];
    }

    $db->exec('ROLLBACK TO SAVEPOINT message');
    $db->exec('RELEASE SAVEPOINT message');
    return $result;
}

$outcomes = [];
try {
    $messages = json_decode(file_get_contents('php://input'), true, flags: JSON_THROW_ON_ERROR);
    $db = new PDO('pgsql:'); // PGHOST, PGUSER, PGDATABASE and so on say where
    $db->beginTransaction();
    foreach ($messages as $message) {
        $outcomes[] = ['key' => $message['key']] + invoiceInSavepoint($db, $message);
    }
} catch (Throwable $error) {
    error_log((string) $error);
    header('Delivery-Action: fail'); // nothing was done: the transaction ends with the script
    exit;
}
$db->commit(); // outside the try, because a commit that fails may have taken effect

ob_clean(); // a displayed warning would make the list unreadable
header('Content-Type: application/json', true, 200);
echo json_encode($outcomes, JSON_INVALID_UTF8_SUBSTITUTE); // only after the commit: without this list, nothing counts as done
