<?php
use PhpAmqpLib\Message\AMQPMessage;

require_once __DIR__ . '/keys.php';
require_once __DIR__ . '/process.php';

function consume(AMQPMessage $message, string $queue): void
{
    $routingKey = firstRoutingKey($message, $queue);
    $key = plainKey($message->get_properties()['message_id'] ?? null);
    // With DEDUP_ID_FROM=routing-key+json:/orderId, use this instead:
    // $key = joinedKey($routingKey, json_decode($message->getBody())->orderId ?? null);

    process($key, $queue, $routingKey, $message->getBody());
    $message->ack();
}
