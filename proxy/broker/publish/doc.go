// Package publish publishes messages and waits for the broker's confirm.
//
// It has its own connection: during a memory or disk alarm the broker stops reading from a connection that has published,
// which would hold up acks too (https://www.rabbitmq.com/docs/connection-blocked).
package publish
