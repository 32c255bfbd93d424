// Package bodies keeps large messages within the process's memory limit.
//
// A process has one [Memory], and each queue has an [Allocator] that draws on it. The package starts no goroutine.
//
// A message that does not fit stays unacknowledged, and smaller ones overtake it. Those stop too if many large ones
// wait, or if a waiting message has been requeued twice. Messages that exceed the shared budget are handled one at a
// time.
package bodies
