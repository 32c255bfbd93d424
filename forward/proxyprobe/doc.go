// Package proxyprobe finds out whether the service is up behind a proxy that answers in its place.
//
// The probe is a GET of FORWARD_HEALTH_PATH. Without that setting it is the invented method PROBE on a missing sibling
// of FORWARD_URL's path: a proxy routes it like a message, and a handler that looks at the path or at the method does
// not run. GET or OPTIONS on the path of FORWARD_URL would run a plain script.
//
// docs/4-options/proxies.md lists the risks of that probe.
//
// HAProxy's retry-on sends a POST again after a broken connection. If the service has died, that retry cannot connect,
// and HAProxy can answer 503, which says that nothing was done. So the manual turns such retries off.
//
// With FastCGI there is no proxy. The probe is the health path, if there is one, and a test that php-fpm finds the
// script.
//
// What a queue does with the results is in pipeline/outage.
//
// These details of proxies add to the manual, whose settings and configurations make them harmless:
//
//   - The manual's nginx configuration keeps the 502 for PROBE, because that shows the restart of a container. Without
//     client_max_body_size, nginx answers a body over 1 MB with 413. Without max_fails=0, one failure disables a server
//     of an upstream block for ten seconds.
//   - nginx drops headers whose names have underscores. rabbitonce's own headers have none.
//   - Caddy's lb_try_duration lets requests to a stopped service wait, so near FORWARD_TIMEOUT they time out.
//   - Caddy 2.6, and Traefik with fastProxy, complete a chunked 200 that the service broke off.
//   - Traefik answers 404 when a stopped container's router vanishes, so only a health path shows that outage.
//   - If Apache answers the probe itself, FORWARD_ON_UNKNOWN=retry resends each message until RETRY_MAX_AGE.
package proxyprobe
