// Package broker tests how a replica deals with RabbitMQ: connections, clusters, policies, limits, expiration, priorities
// and its own queues.
package broker
