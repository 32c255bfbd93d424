// A service in one process that answers 204. The message header "do" says how a message's first request goes wrong.
'use strict';

const fs = require('node:fs');
const protocol = require(process.env.H2C ? 'node:http2' : 'node:http');

const chunked = 'HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n';
const brokenAnswers = {
  'drop': '',
  'break-headers': 'HTTP/1.1 200 OK\r\nContent-Ty',
  'break-chunks': `${chunked}\r\n3\r\nok\n\r\n`, // the line break keeps the word apart from what a proxy appends
  'repeat-encoding': `${chunked}Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n`,
};
const seen = new Set();

function serve(request, response) {
  if (request.method !== 'POST') {
    response.writeHead({ '/ready': 200, '/health': 204 }[request.url] ?? 404, { 'Cache-Control': 'no-store' }).end();
    return;
  }

  const key = request.headers['idempotency-key'];
  const first = request.headers['delivery-attempt'] === '1' && !seen.has(key);
  const command = first ? request.headers['rabbitmq-header-do'] : '';
  seen.add(key);

  request.on('end', () => work(request, response, command));
  setTimeout(() => request.resume(), command === 'read-late' ? 4000 : 0);
}

function work(request, response, command) {
  note('received', request);
  if (command !== 'break-chunks') note('worked', request); // that one fails before its commit

  if (command in brokenAnswers) {
    request.socket.end(brokenAnswers[command]);
  } else if (command !== 'hang') {
    response.writeHead(204).end();
  }
}

function note(event, request) {
  const line = {
    event,
    key: request.headers['idempotency-key'],
    attempt: request.headers['delivery-attempt'],
    unknown: request.headers['delivery-outcome-unknown'] === 'true',
    pid: process.pid,
  };
  fs.appendFileSync(process.env.JOURNAL, JSON.stringify(line) + '\n');
}

const server = protocol.createServer(serve);
server.keepAliveTimeout = 0; // a proxy that reuses connections always finds one
const [host, port] = process.env.LISTEN.split(':');
server.listen(Number(port), host);
