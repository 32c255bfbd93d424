// Package publishconn is a connection for publishing, with the broker's alarms and channels in confirm mode.
//
// A publisher needs a connection of its own: during a memory or disk alarm the broker stops reading from a connection
// that has published, which would hold up acks too (https://www.rabbitmq.com/docs/connection-blocked).
package publishconn
