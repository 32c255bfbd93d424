// Computes in an amqplib consumer the Idempotency-Key that rabbitonce sends, so that both can share an inbox.
// For a key of over 512 bytes, see docs/5-reference/http.md.
import { createHash } from 'node:crypto';

/** @typedef {import('amqplib').Message} Message */

/**
 * The key for joined places, as in joinedKey(firstRoutingKey(message, 'orders'), order.orderId).
 * @type {(...values: (string | number)[]) => string}
 */
export function joinedKey(...values) {
  const escaped = values.map((value) => String(value).replaceAll('~', '~0').replaceAll('+', '~1'));
  return plainKey(escaped.join('+'));
}

/**
 * The key for a single place, such as message-id or json:/eventId.
 * @type {(value: string | number) => string}
 */
export function plainKey(value) {
  return String(value).replace(/[^ -$&-~]+|^ | $/gu, encodeURIComponent);
}

/**
 * The key for DEDUP_ID_FROM=hash.
 * @type {(message: Message) => string}
 */
export function hashKey({ fields, properties, content }) {
  const exchange = properties.headers?.['x-rabbitonce-parked-exchange'] ?? fields.exchange;
  const routingKey = properties.headers?.['x-rabbitonce-parked-routing-key'] ?? fields.routingKey;

  const hash = createHash('sha256');
  for (const part of [exchange, routingKey, properties.type ?? '', content]) {
    const length = Buffer.alloc(8);
    length.writeBigUInt64BE(BigInt(Buffer.byteLength(part)));
    hash.update(length).update(part);
  }
  return hash.digest('hex');
}

/**
 * The value of the place routing-key.
 * @type {(message: Message, queue: string) => string}
 */
export function firstRoutingKey({ fields, properties }, queue) {
  const headers = properties.headers ?? {};
  const [notedQueue, notedKey] = headers['x-rabbitonce-first-routing-key'] ?? [];
  const firstDeath = headers['x-death']?.findLast((death) => death.queue === queue);

  return (
    (notedQueue === queue ? notedKey : undefined) ??
    headers['x-rabbitonce-parked-routing-key'] ??
    firstDeath?.['routing-keys'][0] ??
    fields.routingKey
  );
}
