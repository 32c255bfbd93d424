package broker

import (
	"cmp"
	"sync/atomic"

	"rabbitonce/proxy/broker/internal/bodies"
)

// Fit says whether there was memory for the body of a delivery.
type Fit uint8

// Without Fits the body was skipped, and the delivery must be neither processed nor acked.
const (
	Fits Fit = iota
	FitsLater
	FitsNever
)

// window lowers a queue's prefetch while its bodies are too large for the configured one. RabbitMQ has no prefetch in bytes.
// It outlives sessions, and is used by one at a time.
type window struct {
	store   *bodies.Store
	full    int // the configured prefetch
	lowered int // 0: the prefetch is full
	small   int // deliveries in a row that would have fitted with a higher prefetch
	raised  int // the highest with which they all would
	start   startPhase

	wait     roomWait
	requeued int         // after earlier waits, and not seen again
	report   func(error) // may be nil

	cautious atomic.Bool // may be set while an abandoned Consume still runs
}

// startPhase keeps a message that crashes the process from taking a whole prefetch to the delivery limit with it. A process that
// finds a backlog takes one message at a time, until one arrives that was returned less than ReturnsLimit times.
type startPhase uint8

const (
	startPending startPhase = iota
	startSingly
	startOver
)

// StartCautiously makes the first consumer take one message first. It is not for ordered queues: a quorum queue would put that
// message behind other returned ones if it were returned alone.
func (b *Broker) StartCautiously() { b.window.cautious.Store(true) }

// StartsSingly reports whether the consumer still takes one message at a time, although PREFETCH allows more.
func (c *Consumer) StartsSingly() bool { return c.window.start == startSingly && c.window.full > 1 }

// noteBacklog is given the number of ready messages before a session.
func (w *window) noteBacklog(ready int) {
	if w.start == startPending && w.cautious.Load() && ready > 1 {
		w.start = startSingly
	} else if w.start != startSingly {
		w.start = startOver
	}
}

func (w *window) prefetch() int {
	if w.start == startSingly {
		return 1
	}
	if w.wait.goesOn {
		return w.full
	}
	return min(cmp.Or(w.lowered, w.full), w.full)
}

// AttachBody must be called for each delivery before its body is used. The size of a large message includes its headers.
func (c *Consumer) AttachBody(d *Delivery) (size int64, fit Fit) {
	w := c.window
	d.Body, size = w.store.Redeem(d.Body)
	if DeliveryCount(d) < ReturnsLimit {
		w.start = startOver
	}
	if w.requeued = max(0, w.requeued-1); !d.Redelivered {
		w.requeued = 0
	}
	switch {
	case d.Body != nil || size == 0:
		w.noteAttached(size)
		return size, Fits
	case size > w.store.Alone:
		return size, FitsNever
	}
	w.want(size)
	w.wait.skipped, w.wait.returns, w.small = w.wait.skipped+1, max(w.wait.returns, DeliveryCount(d)), 0
	return size, FitsLater
}

// DropBody replaces AttachBody for a delivery that will not be processed.
func (c *Consumer) DropBody(d *Delivery) { c.window.store.Redeem(d.Body) }

// LowerPrefetch makes the next consumer ask for as many as fit, after d had no room. It is not for ordered queues.
func (c *Consumer) LowerPrefetch(d *Delivery) {
	w := c.window
	w.wait.unordered = true
	w.lowered = int(max(1, min(w.store.Shared/w.wait.size, int64(w.prefetch()), int64(c.prefetch)*3/4)))
	if DeliveryCount(d) > 0 { // take no further chance with its delivery limit
		w.lowered = 1
	}
}

// noteAttached raises the prefetch after so many smaller bodies that no returned large one can be behind them.
func (w *window) noteAttached(size int64) {
	if w.lowered == 0 || w.wait.size > 0 {
		return
	}
	fitting := w.full
	if size >= w.store.Large { // beside the bodies that the current consumer still holds
		fitting = int(min(w.store.Shared/size-int64(w.lowered), int64(w.full)))
	}
	if w.small == 0 || fitting < w.raised {
		w.raised = fitting
	}
	if w.raised <= w.lowered {
		w.small = 0
	} else if w.small++; w.small > w.full && w.requeued == 0 {
		w.lowered, w.small = w.raised, 0
		if w.lowered == w.full {
			w.lowered = 0
		}
	}
}

// Prefetch returns the prefetch in force, and the one that the next consumer will have.
func (c *Consumer) Prefetch() (current, next int) { return c.prefetch, c.window.prefetch() }
