// Package services tests rabbitonce against common HTTP servers.
//
// They are PHP's built-in server, php-fpm, gunicorn, uWSGI, Node, the JDK's server, and nginx and Apache as reverse proxies.
// Outages are also tested behind HAProxy, Caddy, Traefik and Varnish, with the configurations of docs/4-options/proxies.md (recipes).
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
// Recipes need a service that answers 204: testdata/fragile.js, or testdata/shop on php-fpm. Both write the same journal.
//
// # Assertions
//
// The service writes one journal line when it has read a request and another when the work is done, so executions are
// counted on the service's side. Each test states how many requests and executions a message must have. Attempts must be
// numbered from 1 without gaps, and all but the first must be flagged. Finally rabbitonce must shut down cleanly, leaving an
// empty queue and only the expected dead letters.
package services
