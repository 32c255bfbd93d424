import { createHash, timingSafeEqual } from 'node:crypto';
import express from 'express';
import { once } from './inbox.js';
import { InvalidOrder, placeOrder } from './orders.js'; // your work

/** @type {(text: string) => Buffer} */
const digest = (text) => createHash('sha256').update(text).digest();

/** @type {express.Router} */
export const messages = express.Router();

messages.use((request, response, next) => {
  const token = request.get('Message-Token');
  if (token && timingSafeEqual(digest(token), digest(process.env.MESSAGE_TOKEN ?? ''))) return next();
  response.sendStatus(401);
});

messages.post('/orders', express.json({ limit: '16mb', type: '*/*' }), async (request, response) => {
  try {
    await once(request.get('Idempotency-Key'), 'orders', (db) => placeOrder(db, request.body));
    response.sendStatus(204);
  } catch (error) {
    if (error instanceof InvalidOrder) return response.status(422).type('text').send(error.message);
    console.error(error);
    response.sendStatus(500);
  }
});

messages.get('/health', (request, response) => response.set('Cache-Control', 'no-store').sendStatus(204));
