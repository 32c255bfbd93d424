<?php
// A new script beside the old service: is there an invoice for this order? 204 is yes, 404 is no.
declare(strict_types=1);

ob_start(); // otherwise any output, even a warning, sends the status too early
http_response_code(500); // neither: rabbitonce asks again later
header('Cache-Control: no-store'); // a cached 404 would repeat finished work

$invoice = (new PDO('pgsql:'))->prepare('SELECT 1 FROM invoices WHERE order_id = ?');
$invoice->execute([$_GET['order']]);
http_response_code($invoice->fetch() ? 204 : 404);
