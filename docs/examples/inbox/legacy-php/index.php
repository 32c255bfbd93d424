<?php
// Simulates a service whose work cannot be changed. It ignores idempotency keys: each request writes an invoice.
ob_start(); // otherwise any output, even a warning, sends the status too early
http_response_code(500); // until the invoice is written

if ($_SERVER['REQUEST_METHOD'] !== 'POST') {
    header('Allow: POST', true, 405);
    exit;
}

$order = json_decode(file_get_contents('php://input'), true);
$db = pg_connect('');
if (!$db || !pg_query_params($db, 'INSERT INTO invoices (order_id, amount) VALUES ($1, $2)', array($order['orderId'], $order['amount']))) {
    exit('cannot write the invoice');
}

http_response_code(204);
