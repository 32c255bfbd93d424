// Package lostconsumer deals with the consumer that a lost connection leaves behind in the broker.
//
// Normally the queue removes that consumer at once, and takes its deliveries back. But if the consumer's node is lost,
// a quorum queue only suspects it (apply_ in rabbit_fifo.erl, in
// https://github.com/rabbitmq/rabbitmq-server/tree/main/deps/rabbit/src):
//
//   - From RabbitMQ 4.3 on, the queue keeps the deliveries for its consumer-disconnected-timeout. Meanwhile it gives
//     later messages to other consumers, unless it has a single active consumer.
//   - In every version, the queue counts the lost consumer until its node is back or forgotten. So no count shows that
//     the deliveries have returned, or tells the lost consumer from a living one.
//
// Every queue also keeps the consumer if only this side of its connection was reset, as by a NAT. That lasts until the
// broker misses the heartbeats.
//
// An ordered queue without a single active consumer therefore starts its next consumer only when the count has fallen
// to 0, or both timeouts have passed (order.go). Every other queue consumes at once, and only shows that the broker keeps
// messages (kept.go).
package lostconsumer
