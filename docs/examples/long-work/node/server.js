// Run rabbitonce with FORWARD_STATUS_DONE=204 and FORWARD_ON_UNKNOWN=retry.
'use strict';

const http = require('node:http');
const { json } = require('node:stream/consumers');
const { setTimeout: sleep } = require('node:timers/promises');
const { Pool } = require('pg');

const pool = new Pool(); // PGHOST, PGUSER, PGDATABASE and so on say where
pool.on('error', (error) => console.error('an idle connection was lost:', error.message));

// Returns the status of the answer, or 503 if there is none.
async function report(headers, word) {
  try {
    const answer = await fetch(`${headers['delivery-report']}/${word}`, { method: 'POST', signal: AbortSignal.timeout(5000) });
    await answer.text();
    return answer.status;
  } catch {
    return 503;
  }
}

const renderPage = () => sleep(1000); // your work

// With retry, a silent job is repeated, so the key is stored with the result. The tables are in ../../inbox/schema.sql.
function storeOnce(headers, order) {
  return pool.query(
    `WITH first AS (INSERT INTO processed_messages (message_id, consumer_name) VALUES ($1, $2) ON CONFLICT DO NOTHING RETURNING 1)
     INSERT INTO invoices (order_id, amount) SELECT $3, $4 FROM first`,
    [headers['idempotency-key'], headers['rabbitmq-queue'], order.orderId, order.amount],
  );
}

async function runJob(headers, order) {
  let outcome = 'done';
  try {
    for (let page = 0; page < order.pages; page++) {
      await renderPage();
      if ([409, 410].includes(await report(headers, 'working'))) return;
    }
    await storeOnce(headers, order);
  } catch (error) {
    console.error(error);
    outcome = 'fail';
  }
  while (await report(headers, outcome) >= 500) await sleep(1000);
}

http.createServer(async (request, response) => {
  if (request.method !== 'POST') return response.writeHead(405, { Allow: 'POST' }).end();
  if (!request.headers['delivery-report']) return response.writeHead(503).end();
  const order = await json(request).catch(() => null);
  if (!order) return response.writeHead(400).end();
  runJob(request.headers, order); // not awaited
  response.writeHead(202, { 'Delivery-Action': 'accepted' }).end();
}).listen(process.env.PORT ?? 8080, '127.0.0.1');
