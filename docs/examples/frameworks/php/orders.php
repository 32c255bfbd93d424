<?php
ob_start(); // any output would send the status too early
http_response_code(500); // stays after a fatal error or an exit

if ($_SERVER['REQUEST_METHOD'] !== 'POST') {
    http_response_code(405);
    exit;
}

$body = file_get_contents('php://input');
if (strlen($body) !== (int) $_SERVER['CONTENT_LENGTH']) {
    exit('the body is incomplete');
}

require __DIR__ . '/process.php';

try {
    $routingKey = rawurldecode($_SERVER['HTTP_RABBITMQ_ROUTING_KEY'] ?? '');
    process($_SERVER['HTTP_IDEMPOTENCY_KEY'] ?? '', $_SERVER['HTTP_RABBITMQ_QUEUE'], $routingKey, $body);
} catch (Throwable $error) {
    error_log((string) $error);
    ob_clean();
    header('Content-Type: text/plain', true, match (true) {
        $error instanceof InvalidMessage => 422,
        $error instanceof Busy => 429,
        default => 500,
    });
    exit($error::class . ': ' . $error->getMessage());
}

ob_end_clean();
http_response_code(204);
