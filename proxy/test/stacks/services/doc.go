// Package services tests rabbitonce against common HTTP servers.
//
// They are PHP's built-in server, php-fpm, Apache with mod_php or CGI, gunicorn, uWSGI, Node, the JDK's server, Tomcat, and
// nginx and Apache as reverse proxies.
// Outages are also tested behind HAProxy, Caddy, Traefik and Varnish, with the configurations of docs/4-options/proxies.md (recipes).
// Restarts are also tested on uvicorn and Puma, and behind Docker's proxy. `make restarts` runs the lines of
// docs/3-run/operations.md under systemd, supervisord and pm2, and with a stand-in for Docker Compose.
// .ci/install and .ci/traefik install them.
// Each runs in its own directory, is restarted if it exits, and stops with the test process.
//
// # The test service
//
// Every server runs the same small service (testdata). It answers a POST with 200 and obeys these message headers:
//
//	do: die-before   on the first attempt, exit by SIGKILL before the work
//	do: die-after    the same after the work, before the response
//	do: die-always   on every attempt, exit before the work
//	sleep: N         work for N milliseconds
//	answer: N        respond with N bytes
//
// With the header steps, it does only what that lists, as in "read, save, answer 204 empty":
//
//	read                 read the body
//	save                 do the work, with as much of the body as was read
//	sleep N              wait for N milliseconds
//	header NAME VALUE    add a header to the answer
//	print PAGE           stream the file PAGE.page as part of a 200
//	answer STATUS PAGE   send a whole answer, with a Content-Length
//	throw, die           on the first attempt, throw an exception or exit by SIGKILL
//	listen, pause        on Node: begin to read the body, or stop after its first piece
//
// Recipes need a service that answers 204: testdata/fragile.js, or testdata/shop on php-fpm. Both write the same journal.
//
// # Assertions
//
// The service writes one journal line when it has read a request and another when the work is done, so executions are
// counted on the service's side. Each test states how many requests and executions a message must have. Attempts must be
// numbered from 1 without gaps, and all but the first must be flagged. Finally rabbitonce must shut down cleanly, leaving an
// empty queue and only the expected dead letters.
//
// # Exchanges
//
// situations_test.go lists handlers that print before they save, answer before they read, or work after they answer. They also
// run on uvicorn, and over TLS and Unix sockets. Each gets its messages from rabbitonce, and then from a consumer built on curl.
// Both are judged by the journal: every message must be saved once and whole, or given up if the handler refuses it. Where
// rabbitonce cannot achieve that, the situation names a limit with its reason. With -v, the test prints both scores.
package services
