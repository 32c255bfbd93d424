<?php
// Stores each order once, in MariaDB or MySQL. It needs the table processed_messages of docs/2-adopt/handler.md, and:
// CREATE TABLE orders (body text NOT NULL) ENGINE=InnoDB;
// Run rabbitonce with FORWARD_STATUS_DONE=204 and FORWARD_ON_UNKNOWN=retry.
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

$body = file_get_contents('php://input');
if (strlen($body) !== (int) $_SERVER['CONTENT_LENGTH']) {
    exit('the request broke off, or its body is multipart and needs enable_post_data_reading = off');
}

$db = new PDO('mysql:host=127.0.0.1;dbname=shop;charset=utf8mb4', 'shop', 'secret', [PDO::ATTR_ERRMODE => PDO::ERRMODE_EXCEPTION]);
$db->beginTransaction();
try {
    $db->prepare('INSERT INTO processed_messages (message_id, consumer_name) VALUES (?, ?)')
        ->execute([$_SERVER['HTTP_IDEMPOTENCY_KEY'], $_SERVER['HTTP_RABBITMQ_QUEUE']]);
} catch (PDOException $error) {
    if ($error->errorInfo[1] !== 1062) {
        throw $error;
    }
    $db->rollBack(); // the key exists, so the work is done already
    http_response_code(204);
    exit;
}

// Replace this with your work. Use the same $db, so that the key and the work are committed together.
$db->prepare('INSERT INTO orders (body) VALUES (?)')->execute([$body]);

$db->commit();
http_response_code(204); // only after the commit
