<?php
// Publishes one order twice with php-amqplib's defaults, plus a message ID. The queue is auto-delete and not durable.
require 'PhpAmqpLib/autoload.php'; // Debian's package; with Composer: vendor/autoload.php

use PhpAmqpLib\Connection\AMQPStreamConnection;
use PhpAmqpLib\Message\AMQPMessage;

$connection = new AMQPStreamConnection('127.0.0.1', 5672, 'guest', 'guest');
$channel = $connection->channel();
$channel->queue_declare('orders');
for ($i = 0; $i < 2; $i++) {
    $channel->basic_publish(new AMQPMessage('ordered with php-amqplib', ['message_id' => 'php-1']), '', 'orders');
}
$channel->close();
$connection->close();
