// Package publishrequest turns what a service wants to publish into a checked message. It does no I/O and needs no HTTP request.
//
// It reverses what package forward does to a delivery, so a service can pass a delivery's headers on. Such a copy is recognised by
// RabbitMQ-Queue. What only describes that delivery is dropped from it, where a request that the service wrote itself is refused.
//
// Errors quote no header's value.
package publishrequest
