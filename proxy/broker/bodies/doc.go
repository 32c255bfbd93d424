// Package bodies keeps large messages within the process's memory limit.
//
// RabbitMQ limits the prefetch in messages, not in bytes, and the AMQP library reads a body of any size. Large messages
// could therefore crash the process again and again, until the delivery limit drops them. So large bodies bypass the
// library, and are read from the socket within a memory budget. The cost is package wire, a layer of our own that edits
// AMQP frames.
//
// A process has one [Memory], and each queue has an [Allocator] that draws on it. The package starts no goroutine.
//
// A message that does not fit stays unacknowledged, and smaller ones overtake it. Those stop too if many large ones
// wait, or if a waiting message has been requeued twice. Messages that exceed the shared budget are handled one at a
// time.
package bodies
