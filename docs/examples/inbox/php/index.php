<?php
declare(strict_types=1);

ob_start(); // otherwise any output, even a warning, sends the status too early
http_response_code(500); // if the script ends early, the message is retried

if ($_SERVER['REQUEST_METHOD'] !== 'POST') {
    header('Allow: POST', true, 405);
    exit;
}
if (($_SERVER['HTTP_IDEMPOTENCY_KEY'] ?? '') === '') {
    http_response_code(422);
    exit('the message has no ID, which the inbox needs');
}

$db = new PDO('pgsql:'); // PGHOST, PGUSER, PGDATABASE and so on say where
$db->beginTransaction();

$mark = $db->prepare(
    'INSERT INTO processed_messages (message_id, consumer_name) VALUES (?, ?) ON CONFLICT DO NOTHING RETURNING message_id'
);
$mark->execute([$_SERVER['HTTP_IDEMPOTENCY_KEY'], $_SERVER['HTTP_RABBITMQ_QUEUE']]);

if ($mark->fetch()) { // the first time: the work, in the same transaction
    $order = json_decode(file_get_contents('php://input'), flags: JSON_THROW_ON_ERROR);
    $db->prepare('INSERT INTO invoices (order_id, amount) VALUES (?, ?)')->execute([$order->orderId, $order->amount]);
}

$db->commit();
http_response_code(204); // only after the commit
