<?php
// Publishes one order twice with php-amqplib: persistent, with a message ID, and confirmed by the broker.
require 'PhpAmqpLib/autoload.php'; // Debian's package; with Composer: vendor/autoload.php

use PhpAmqpLib\Connection\AMQPStreamConnection;
use PhpAmqpLib\Message\AMQPMessage;

$connection = new AMQPStreamConnection('127.0.0.1', 5672, 'guest', 'guest');
$channel = $connection->channel();
$channel->queue_declare('orders', durable: true, auto_delete: false);

$channel->confirm_select();
$channel->set_nack_handler(function (): void {
    throw new RuntimeException('the broker refused the order');
});
$channel->set_return_listener(function (): void {
    throw new RuntimeException('no queue took the order');
});

$properties = ['message_id' => 'php-1', 'delivery_mode' => AMQPMessage::DELIVERY_MODE_PERSISTENT];
for ($i = 0; $i < 2; $i++) {
    $channel->basic_publish(new AMQPMessage('ordered with php-amqplib', $properties), '', 'orders', mandatory: true);
}
$channel->wait_for_pending_acks_returns(timeout: 30);

$channel->close();
$connection->close();
