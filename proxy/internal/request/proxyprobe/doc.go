// Package proxyprobe finds out whether the service is up behind a proxy that answers in its place.
//
// The probe is a GET of FORWARD_HEALTH_PATH. Without that setting it is the invented method PROBE on a missing sibling
// of FORWARD_URL's path: a proxy routes it like a message, and a handler that looks at the path or at the method does
// not run. GET or OPTIONS on the path of FORWARD_URL would run a plain script.
//
// With FastCGI there is no proxy. The probe is the health path, if there is one, and a test that php-fpm finds the
// script.
//
// What a queue does with the results is in pipeline/internal/outage.
package proxyprobe
