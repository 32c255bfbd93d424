// Package request tests what is sent to the service, what its answer means, and what follows: retries, dead letters, and
// outages, also behind a proxy.
package request
