<?php
// Computes in a php-amqplib consumer the Idempotency-Key that rabbitonce sends, so that both can share an inbox.
// The key of a message without an ID is ''.

use PhpAmqpLib\Message\AMQPMessage;

/** The key for a single place, such as message-id or json:/eventId. */
function plainKey(string|int|null $value): string
{
    if (isMissingId($value) || $value === 0) {
        return '';
    }

    $encode = fn (array $match): string => rawurlencode($match[0]);
    $key = preg_replace_callback('/[^ -~]|%|^ | \z|^sha256:/', $encode, (string) $value);

    return strlen($key) <= 512 ? $key : 'sha256:' . hash('sha256', (string) $value);
}

/** The key for joined places, such as routing-key+json:/orderId. */
function joinedKey(string|int|null ...$values): string
{
    $escaped = [];
    foreach ($values as $value) {
        if (isMissingId($value)) {
            return '';
        }
        $escaped[] = strtr((string) $value, ['~' => '~0', '+' => '~1']);
    }

    return plainKey(implode('+', $escaped));
}

/** The routing key with which the message first reached the queue. A retry or a redrive arrives with another. */
function firstRoutingKey(AMQPMessage $message, string $queue): string
{
    $headers = $message->has('application_headers') ? $message->get('application_headers')->getNativeData() : [];

    [$notedQueue, $notedKey] = $headers['x-rabbitonce-first-routing-key'] ?? [null, null];
    if ($notedQueue === $queue) {
        return $notedKey;
    }

    $keysByQueue = array_column($headers['x-death'] ?? [], 'routing-keys', 'queue');

    return $headers['x-rabbitonce-parked-routing-key'] ?? $keysByQueue[$queue][0] ?? $message->getRoutingKey();
}

/** Publishers send these texts for an unset value, so rabbitonce takes none of them as an ID. */
function isMissingId(string|int|null $value): bool
{
    $placeholders = [
        '', 'undefined', 'null', '(null)', 'none', 'nil', '<nil>', 'nan', '[object object]',
        '00000000-0000-0000-0000-000000000000',
    ];

    return in_array(strtolower(trim((string) $value)), $placeholders, true);
}
