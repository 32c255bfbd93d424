<?php
// For php-fpm. A job occupies a worker: keep pm.max_children above FORWARD_WORK_CONCURRENCY.
// Set error_log in php.ini, because the web server logs nothing after the answer.
// Run rabbitonce with FORWARD_STATUS_DONE=204 and FORWARD_ON_UNKNOWN=retry.
declare(strict_types=1);

// Returns the status of the answer, or 503 if there is none.
function report(string $word): int
{
    $context = stream_context_create(['http' => ['method' => 'POST', 'timeout' => 5, 'ignore_errors' => true]]);
    $headers = @get_headers("{$_SERVER['HTTP_DELIVERY_REPORT']}/$word", false, $context); // a warning would log the secret URL
    return $headers ? (int) explode(' ', $headers[0])[1] : 503;
}

function renderPage(): void
{
    sleep(1); // your work
}

// With retry, a silent job is repeated, so the key is stored with the result. The tables are in ../../inbox/schema.sql.
function storeOnce(object $order): void
{
    (new PDO('pgsql:'))->prepare(
        'WITH first AS (INSERT INTO processed_messages (message_id, consumer_name) VALUES (?, ?) ON CONFLICT DO NOTHING RETURNING 1)
         INSERT INTO invoices (order_id, amount) SELECT ?, ? FROM first'
    )->execute([$_SERVER['HTTP_IDEMPOTENCY_KEY'], $_SERVER['HTTP_RABBITMQ_QUEUE'], $order->orderId, $order->amount]);
}

ob_start(); // otherwise any output, even a warning, sends the status too early
http_response_code(500); // if the script ends early, the message is retried

if ($_SERVER['REQUEST_METHOD'] !== 'POST') {
    header('Allow: POST', true, 405);
    exit;
}
if (!isset($_SERVER['HTTP_DELIVERY_REPORT'])) { // this replica has no FORWARD_WORK_MAX yet
    http_response_code(503);
    exit;
}

$order = json_decode(file_get_contents('php://input'), flags: JSON_THROW_ON_ERROR);
set_time_limit(0);
ignore_user_abort(true);

if (headers_sent($file, $line)) {
    throw new LogicException("cannot accept the job: $file:$line has sent output; set output_buffering = On");
}
header('Delivery-Action: accepted', response_code: 202);
fastcgi_finish_request(); // sends the answer; the script continues
try {
    for ($page = 0; $page < $order->pages; $page++) {
        renderPage();
        if (in_array(report('working'), [409, 410])) exit;
    }
    storeOnce($order);
    $outcome = 'done';
} catch (Throwable $error) {
    error_log($error->getMessage());
    $outcome = 'fail';
}
while (report($outcome) >= 500) sleep(1);
