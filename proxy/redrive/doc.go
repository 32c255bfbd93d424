// Package redrive puts dead letters back into their queue.
//
// Each dead letter is published, confirmed, and only then acknowledged. However a run ends, every message that it was not asked to
// delete is in one of the two queues, at worst in both. One goroutine owns the state of a run and waits for its publishes.
package redrive
