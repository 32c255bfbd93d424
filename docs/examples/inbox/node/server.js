'use strict';

const http = require('node:http');
const { json } = require('node:stream/consumers');
const { Pool } = require('pg');

const pool = new Pool(); // PGHOST, PGUSER, PGDATABASE and so on say where
// Without these two the process would end with the first connection that is lost: an idle one, and one in use.
pool.on('error', (error) => console.error('an idle connection was lost:', error.message));
pool.on('connect', (db) => db.on('error', () => {})); // the query fails, too, and says why

async function invoiceOnce(messageId, consumerName, order) {
  const db = await pool.connect();
  let failure;
  try {
    await db.query('BEGIN');
    const mark = await db.query(
      'INSERT INTO processed_messages (message_id, consumer_name) VALUES ($1, $2) ON CONFLICT DO NOTHING RETURNING message_id',
      [messageId, consumerName],
    );
    if (mark.rowCount === 1) { // the first time: the work, in the same transaction
      await db.query('INSERT INTO invoices (order_id, amount) VALUES ($1, $2)', [order.orderId, order.amount]);
    }
    await db.query('COMMIT');
  } catch (error) {
    failure = error;
    throw error;
  } finally {
    db.release(failure); // after a failure the connection is closed, and with it the transaction
  }
}

http.createServer(async (request, response) => {
  if (request.method !== 'POST') {
    return response.writeHead(405, { Allow: 'POST' }).end();
  }
  if (!request.headers['idempotency-key']) {
    return response.writeHead(422).end('the message has no ID, which the inbox needs');
  }

  try {
    await invoiceOnce(request.headers['idempotency-key'], request.headers['rabbitmq-queue'], await json(request));
    response.writeHead(204).end(); // only after the commit
  } catch (error) {
    console.error(error);
    response.writeHead(500).end();
  }
}).listen(process.env.PORT ?? 8080, '127.0.0.1');
