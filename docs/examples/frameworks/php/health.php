<?php
ob_start();
header('Cache-Control: no-store', true, 503);

require_once __DIR__ . '/shop.php';

try {
    db();
    http_response_code(204);
} catch (PDOException $error) {
    error_log("database is down: {$error->getMessage()}");
}
