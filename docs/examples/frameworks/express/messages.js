import { createHash, timingSafeEqual } from 'node:crypto';
import express from 'express';
import { Busy, isDatabaseUp, once, TransactionEnded } from './inbox.js';
import { parseOrder, placeOrder } from './orders.js'; // your work

/** @type {(text: string) => Buffer} */
const digest = (text) => createHash('sha256').update(text).digest();

/** @type {(error: unknown) => string} */
function describe(error) {
  if (!(error instanceof Error)) return String(error);

  const cause = error instanceof AggregateError ? error.errors[0] : error.cause;
  return `${error.constructor.name}: ${error.message}` + (cause instanceof Error ? ` (${cause})` : '');
}

/** @type {express.Router} */
export const messages = express.Router();

/** @type {express.RequestHandler} */
function checkToken(request, response, next) {
  const token = request.get('Message-Token');
  if (token && timingSafeEqual(digest(token), digest(process.env.MESSAGE_TOKEN ?? ''))) return next();
  response.sendStatus(401);
}

messages.post('/orders', checkToken, express.text({ limit: '16mb', type: () => true }), async (request, response) => {
  let order;
  try {
    order = parseOrder(request.body);
  } catch (error) {
    return response.status(422).type('text').send(describe(error));
  }

  try {
    await once(request.get('Idempotency-Key'), request.get('RabbitMQ-Queue'), (db) => placeOrder(db, order));
    response.sendStatus(204);
  } catch (error) {
    if (error instanceof Busy) return response.status(429).type('text').send(describe(error));

    console.error(error);
    response.status(error instanceof TransactionEnded ? 422 : 500).type('text').send(describe(error));
  }
});

messages.get('/health', checkToken, async (request, response) => {
  response.set('Cache-Control', 'no-store').sendStatus((await isDatabaseUp()) ? 204 : 503);
});
