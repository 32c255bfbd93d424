// Package publish publishes messages and waits for the broker's confirm.
//
// A [Publisher] has a connection of its own for dead letters, wait queues and redrives. It gives each message or batch a
// channel to itself, and waits until a memory or disk alarm is over. Package outbound does neither, and shares only the
// parts below: [Dial], [Alarm] and [Watchdog].
//
// Publishing never shares a connection with consuming. During an alarm, the broker stops reading from a connection that
// publishes, so the acks on it would be stuck too (https://www.rabbitmq.com/docs/connection-blocked).
package publish
