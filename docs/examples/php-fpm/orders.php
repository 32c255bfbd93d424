<?php
http_response_code(500); // if the script ends early, the message is retried

$body = file_get_contents('php://input');
if (strlen($body) !== (int) $_SERVER['CONTENT_LENGTH']) {
    exit('the request broke off');
}

// Replace this with your work.
// After a crash or timeout it can run twice, unless you store the key in the work's transaction.
if (!file_put_contents('/tmp/orders.log', "{$_SERVER['HTTP_IDEMPOTENCY_KEY']}: $body\n", FILE_APPEND)) {
    exit('cannot write the log');
}

http_response_code(200);
