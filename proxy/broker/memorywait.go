package broker

import (
	"context"
	"sync"
	"time"

	"rabbitonce/proxy/broker/bodies"
	"rabbitonce/proxy/wait"
)

// memoryWaitTimeout is how long a queue waits for free memory before the wait is reported, and before the queue may go
// on with its other messages.
const memoryWaitTimeout = 2 * time.Second

// memoryWait is a queue's wait for free memory. It begins with the first skipped body, and outlives sessions.
type memoryWait struct {
	largestSize      int64 // of the skipped messages; 0: the queue does not wait
	skipped          int   // how many messages were skipped
	maxDeliveryCount int64 // the highest DeliveryCount among them
	since            time.Time
	unordered        bool // the queue's other messages may overtake the skipped ones
	goesOn           bool // a consumer for the other messages runs meanwhile
	endReport        func()
}

func (w *memoryWait) isActive() bool { return w.largestSize > 0 }
func (w *memoryWait) timedOut() bool { return time.Since(w.since) >= memoryWaitTimeout }

// ReportWaits sets a function that is called with the cause when a wait for memory takes long, and with nil when that
// wait ends. Call it before Consume.
func (b *Broker) ReportWaits(report func(error)) { b.window.report = report }

// addToWait notes that a message of this size needs memory. It begins a wait unless one is active.
func (w *prefetchWindow) addToWait(size int64) {
	if !w.wait.isActive() {
		w.wait.since = time.Now()
		w.wait.endReport = w.reportAfterTimeout(size)
	}

	w.wait.largestSize = max(w.wait.largestSize, size)
}

// reportAfterTimeout reports a shortage of memory after memoryWaitTimeout. The returned function cancels the report,
// or if it was made already, reports that the shortage is over.
func (w *prefetchWindow) reportAfterTimeout(size int64) (end func()) {
	if w.report == nil {
		return func() {}
	}

	var reporting sync.WaitGroup
	reporting.Add(1)
	timer := time.AfterFunc(memoryWaitTimeout, func() {
		defer reporting.Done()
		w.report(w.allocator.ShortageError(size))
	})

	return func() {
		cancelled := timer.Stop()
		if !cancelled {
			reporting.Wait()
			w.report(nil) // the shortage is over
		}
	}
}

// tryReserve tries to reserve memory for a lowered prefetch of messages as large as the skipped ones, and reports
// whether it succeeded.
func (w *prefetchWindow) tryReserve() bool {
	if w.wait.unordered && w.wait.timedOut() { // make do with fewer messages
		fitting := w.allocator.LeftByOthers() / w.wait.largestSize
		prefetch := min(int64(w.lowered), fitting)
		w.lowered = max(int(prefetch), 1)
	}

	messages := int64(max(w.lowered, 1)) // lowered is 0 if the prefetch was not lowered
	size := min(messages*w.wait.largestSize, w.allocator.Limits.Max)
	return w.allocator.Reserve(size)
}

// awaitMemory polls until memory is reserved for the skipped messages, and then ends the wait. If mayGoOn is set, it
// also returns after memoryWaitTimeout without the memory. It then sets goesOn, which means that the queue goes on with
// other messages while the skipped messages keep waiting.
func (w *prefetchWindow) awaitMemory(ctx context.Context, mayGoOn bool) error {
	if !w.wait.isActive() {
		return nil
	}

	pauses := wait.Backoff{First: 10 * time.Millisecond, Last: bodies.MaxPollInterval}
	for {
		reserved := w.tryReserve()
		if reserved {
			w.allocator.UseReservation()
			w.endWait()
			return nil
		}

		if mayGoOn && w.wait.timedOut() {
			w.wait.goesOn = true
			return nil
		}

		if err := wait.Sleep(ctx, pauses.Next()); err != nil {
			w.allocator.CancelReservation()
			return err
		}
	}
}

// endWait ends the wait for memory. The skipped messages count as requeued from now on.
func (w *prefetchWindow) endWait() {
	w.wait.endReport()
	w.requeued += w.wait.skipped
	w.wait = memoryWait{}
}

// awaitMemoryForSession waits, before a session starts, until there is memory for the messages of the previous session.
// That session either skipped their bodies, or freed ("shed") them for another queue.
func (w *prefetchWindow) awaitMemoryForSession(ctx context.Context) error {
	shedSize := w.allocator.UsageAtShed.Swap(0)
	if shedSize > 0 {
		w.addToWait(shedSize)
	}

	// A session that starts without the memory skips the same messages again. Allow such a start only if they may
	// return once more after that.
	survivesAnotherReturn := UnknownDeliveryLimit.MayReturn(w.wait.maxDeliveryCount + 1)
	mayGoOn := w.wait.unordered && survivesAnotherReturn
	w.wait.goesOn = false
	if err := w.awaitMemory(ctx, mayGoOn); err != nil {
		return err
	}

	if w.wait.goesOn { // the wait timed out: start afresh with the configured prefetch
		w.allocator.CancelReservation()
		w.endWait()
		w.lowered = 0
	}
	return nil
}

// AwaitRoom waits until there is memory for the bodies that were skipped, or until the queue may go on without them
// (see GoesOn). AttachBody must not be called meanwhile.
func (c *Consumer) AwaitRoom(ctx context.Context) error {
	window := c.window

	// The queue does not go on while messages that an earlier wait requeued are still to come: each wait would cost them
	// another return.
	mayReturn := UnknownDeliveryLimit.MayReturn(window.wait.maxDeliveryCount)
	safeToGoOn := window.wait.unordered && window.requeued == 0 && mayReturn
	mayGoOn := window.wait.goesOn || safeToGoOn

	return window.awaitMemory(ctx, mayGoOn)
}

// GoesOn reports whether the queue consumes other messages while it waits for memory. The session must keep the skipped
// deliveries until HasRoom reports true.
func (c *Consumer) GoesOn() bool { return c.window.wait.goesOn }

// HasRoom tries to reserve memory for the skipped bodies while the queue GoesOn, and reports whether it succeeded. If
// so, the session must replace the consumer, as after a skipped body.
func (c *Consumer) HasRoom() bool { return c.window.tryReserve() }

// Shed frees the body and headers of a delivery, which must then be neither processed nor acked. The next session waits
// for as much memory as the queue holds now. Any goroutine may call Shed.
func (c *Consumer) Shed(d *Delivery) {
	c.window.allocator.NoteShed()
	d.Body = nil
	d.Headers = nil
}
