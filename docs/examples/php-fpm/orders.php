<?php
// Run rabbitonce with FORWARD_STATUS_DONE=204.
ob_start(); // otherwise any output, even a warning, sends the status too early
http_response_code(500); // if the script ends early, that is no success

if ($_SERVER['REQUEST_METHOD'] !== 'POST') {
    header('Allow: POST', true, 405);
    exit;
}

$body = file_get_contents('php://input');
if (strlen($body) !== (int) $_SERVER['CONTENT_LENGTH']) {
    exit('the request broke off, or its body is multipart and needs enable_post_data_reading = off');
}

http_response_code(502); // from here on, an early end may follow the work, so its outcome is unknown

// Replace this with your work.
$key = $_SERVER['HTTP_IDEMPOTENCY_KEY'] ?? 'no ID';
if (!file_put_contents('/tmp/orders.log', "$key: $body\n", FILE_APPEND)) {
    exit('cannot write the log');
}

http_response_code(204); // only after the work is stored
