<?php
ob_start();
header('Cache-Control: no-store', true, 503);

require_once __DIR__ . '/process.php'; // messages also wait while this does not compile

try {
    db();
    http_response_code(204);
} catch (PDOException $error) {
    error_log("database is down: {$error->getMessage()}");
}
