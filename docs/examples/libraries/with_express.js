// express-idempotency. Run it with: PORT=3000 node with_express.js
import express from 'express';
import { getSharedIdempotencyService, idempotency } from 'express-idempotency';
import { processOrder } from './work.js'; // your work

// In production, also set dataAdapter: the default is in one process's memory.
const replay = idempotency({ idempotencyKeyHeader: 'Message-Key' });

/** @type {express.RequestHandler} */
async function orders(request, response) {
  if (getSharedIdempotencyService().isHit(request)) return; // the library has answered

  try {
    await processOrder(request.get('RabbitMQ-Queue'), request.body);
    response.sendStatus(204);
  } catch (error) {
    // Express's own error page bypasses send, and the library would keep the key pending.
    response.status(500).type('text').send(String(error));
  }
}

express()
  .post('/orders', express.text({ type: () => true }), replay, orders)
  .listen(Number(process.env.PORT), '127.0.0.1');
