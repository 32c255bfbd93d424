// The service for Node: a cluster of WORKERS, or else one process. What it obeys and writes: see doc.go.
'use strict';

const cluster = require('node:cluster');
const crypto = require('node:crypto');
const fs = require('node:fs');
const http = require('node:http');
const https = require('node:https');
const { buffer } = require('node:stream/consumers');
const { setTimeout: sleep } = require('node:timers/promises');

if (cluster.isPrimary && process.env.WORKERS) {
  const workers = Number(process.env.WORKERS);
  for (let i = 0; i < workers; i++) cluster.fork();
  cluster.on('exit', (worker) => {
    if (!worker.exitedAfterDisconnect) cluster.fork();
  });
  process.on('SIGHUP', () => {
    let starting = workers;
    for (const old of Object.values(cluster.workers)) {
      cluster.fork().once('listening', () => {
        old.disconnect(); // it finishes what it has; its kept connections end by their limit
        if (--starting === 0) console.log('new workers are at work');
      });
    }
  });
} else {
  const { CERT_FILE, KEY_FILE, LISTEN } = process.env;
  const server = CERT_FILE
    ? https.createServer({ cert: fs.readFileSync(CERT_FILE), key: fs.readFileSync(KEY_FILE) }, serve)
    : http.createServer(serve);
  server.keepAliveTimeout = Number(process.env.KEEP_ALIVE_MS);
  server.keepAliveTimeoutBuffer = 0; // Node 24 adds a second without this
  const [host, port] = LISTEN.split(':');
  server.listen(port ? { host, port: Number(port) } : { path: LISTEN });
  if (cluster.isPrimary) {
    const close = () => server.close(() => fs.appendFileSync('closed', `${process.pid}\n`));
    process.once('SIGTERM', close).once('SIGINT', close);
  }
}

function serve(request, response) {
  if (request.method !== 'POST') {
    response.end('ready');
    return;
  }
  if (request.headers['rabbitmq-header-steps']) {
    takeSteps(request, response);
    return;
  }
  const chunks = [];
  request.on('data', (chunk) => chunks.push(chunk));
  request.on('end', () => work(request, Buffer.concat(chunks), response));
}

function work(request, body, response) {
  const first = request.headers['delivery-attempt'] === '1';
  const command = request.headers['rabbitmq-header-do'];
  note('received', request, body);
  if (first && command === 'die-before') die();
  setTimeout(() => {
    note('worked', request, body);
    if (first && command === 'die-after') die();
    response.end('x'.repeat(Number(request.headers['rabbitmq-header-answer'] ?? 2)));
  }, Number(request.headers['rabbitmq-header-sleep'] ?? 0));
}

async function takeSteps(request, response) {
  const first = request.headers['delivery-attempt'] === '1';
  let body = Buffer.alloc(0);
  let reading; // a request that is answered before anything reads it is discarded

  // Node tells a request nothing if its connection closes after the answer.
  const { socket } = request;
  const abort = () => request.complete || request.destroy(new Error('the body is incomplete'));
  socket.once('close', abort);
  request.on('error', () => {});

  const steps = {
    listen: () => { reading = buffer(request); reading.catch(() => {}); },
    pause: () => { request.once('data', () => request.pause()); },
    read: async () => { body = await (reading ?? buffer(request)); },
    save: () => note('worked', request, body),
    sleep: (milliseconds) => sleep(Number(milliseconds)),
    header: (name, value) => response.setHeader(name, value),
    print: (name) => print(response, page(name)),
    answer: (status, name) => response.writeHead(Number(status), { 'Content-Length': page(name).length }).end(page(name)),
    throw: () => { if (first) throw new Error('as the message asks'); },
    die: () => first && die(),
  };

  note('received', request, body);
  try {
    for (const step of request.headers['rabbitmq-header-steps'].split(', ')) {
      const [name, ...words] = step.split(' ');
      await steps[name](...words);
    }
    response.end();
  } catch {
    if (!response.writableEnded) response.destroy();
  }
  socket.off('close', abort);
  note('ended', request, body);
}

// print fails once the client has hung up, as stream.pipeline does.
function print(response, content) {
  if (response.destroyed) throw new Error('the client has hung up');
  response.write(content);
}

function page(name) {
  return fs.readFileSync(`${name}.page`);
}

function note(event, request, body) {
  const line = {
    event,
    key: request.headers['idempotency-key'],
    attempt: request.headers['delivery-attempt'],
    unknown: request.headers['delivery-outcome-unknown'] === 'true',
    length: body.length,
    sha256: crypto.createHash('sha256').update(body).digest('hex'),
    pid: process.pid,
  };
  if (event === 'received') line.headers = request.headers;
  fs.appendFileSync(process.env.JOURNAL, JSON.stringify(line) + '\n');
}

function die() {
  process.kill(process.pid, 'SIGKILL');
  for (;;); // no other callback runs before the signal
}
