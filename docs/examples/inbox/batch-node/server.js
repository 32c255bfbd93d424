// For PostgreSQL. Run rabbitonce with FORWARD_BATCH=100 and FORWARD_ON_UNKNOWN=retry.
'use strict';

const http = require('node:http');
const { json } = require('node:stream/consumers');
const { Pool } = require('pg');

const pool = new Pool(); // PGHOST, PGUSER, PGDATABASE and so on say where
// Without these two the process would end with the first connection that is lost: an idle one, and one in use.
pool.on('error', (error) => console.error('an idle connection was lost:', error.message));
pool.on('connect', (db) => db.on('error', () => {})); // the query fails, too, and says why

/**
 * @typedef {import('pg').PoolClient} Client
 * @typedef {{key: string | null, body?: string}} Message
 * @typedef {{outcome: 'done' | 'defer' | 'fail' | 'reject', error?: string}} Result
 */

/** @type {(body: string) => {orderId: string, amount: number} | null} */
function parseOrder(body) {
  try {
    const order = JSON.parse(body);
    return typeof order.orderId === 'string' && Number.isFinite(order.amount) ? order : null;
  } catch {
    return null;
  }
}

/**
 * Your work. It may throw, or return any outcome: it is committed only with 'done'.
 * @type {(db: Client, message: Message) => Promise<Result>}
 */
async function invoice(db, message) {
  const order = parseOrder(message.body ?? '');
  if (!order) {
    return { outcome: 'reject', error: 'orderId or amount is missing' };
  }

  await db.query('INSERT INTO invoices (order_id, amount) VALUES ($1, $2)', [order.orderId, order.amount]);
  return { outcome: 'done' };
}

/**
 * Stores the key, and does the work if the key is new.
 * @type {(db: Client, consumerName: string, message: Message) => Promise<Result>}
 */
async function invoiceOnce(db, consumerName, message) {
  if (message.key === null) {
    return { outcome: 'reject', error: 'the message has no ID, which the inbox needs' };
  }

  const mark = await db.query(
    'INSERT INTO processed_messages (message_id, consumer_name) VALUES ($1, $2) ON CONFLICT DO NOTHING RETURNING message_id',
    [message.key, consumerName],
  );
  return mark.rowCount === 1 ? invoice(db, message) : { outcome: 'done' };
}

/**
 * Undoes the key and the work of a message that is not done. Throws if the whole transaction is lost.
 * @type {(db: Client, consumerName: string, message: Message) => Promise<Result>}
 */
async function invoiceInSavepoint(db, consumerName, message) {
  /** @type {Result} */
  let result;
  await db.query('SAVEPOINT message');
  try {
    result = await invoiceOnce(db, consumerName, message);
    if (result.outcome === 'done') {
      await db.query('RELEASE SAVEPOINT message'); // throws if the work has swallowed an SQL error
      return result;
    }
  } catch (error) {
    console.error(error);
    result = { outcome: 'fail', error: String(error).slice(0, 200) };
  }

  await db.query('ROLLBACK TO SAVEPOINT message');
  await db.query('RELEASE SAVEPOINT message');
  return result;
}

http.createServer(async (request, response) => {
  if (request.method !== 'POST') {
    return response.writeHead(405, { Allow: 'POST' }).end();
  }
  if (!request.headers['delivery-batch']) { // without FORWARD_BATCH, a 200 could count as done
    return response.writeHead(503).end('set FORWARD_BATCH');
  }

  let db;
  let committing = false;
  try {
    const messages = await json(request);
    const outcomes = [];
    db = await pool.connect();
    await db.query('BEGIN');
    for (const message of messages) {
      const result = await invoiceInSavepoint(db, request.headers['rabbitmq-queue'], message);
      outcomes.push({ key: message.key, ...result });
    }

    committing = true;
    await db.query('COMMIT');
    db.release();
    response.writeHead(200, { 'Content-Type': 'application/json' }).end(JSON.stringify(outcomes));
  } catch (error) {
    console.error(error);
    db?.release(error); // the connection is closed, and with it the transaction
    // Before the commit, nothing was done. A commit that fails may have taken effect.
    response.writeHead(500, committing ? {} : { 'Delivery-Action': 'fail' }).end();
  }
}).listen(process.env.PORT ?? 8080, '127.0.0.1');
