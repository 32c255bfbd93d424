<?php
// Simulates a service that cannot be changed. It ignores idempotency keys: each request writes an invoice.
$order = json_decode(file_get_contents('php://input'), true);
$db = pg_connect('');
if (!$db || !pg_query_params($db, 'INSERT INTO invoices (order_id, amount) VALUES ($1, $2)', array($order['orderId'], $order['amount']))) {
    header('HTTP/1.1 500 Internal Server Error');
    exit;
}
echo 'OK';
