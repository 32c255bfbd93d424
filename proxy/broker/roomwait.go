package broker

import (
	"context"
	"sync"
	"time"

	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/broker/internal/bodies"
)

// patience is how long a queue waits for room before that is reported, and its other messages go on.
const patience = 2 * time.Second

// roomWait is a queue's wait for memory, from the first skipped body until there is room. It outlives sessions.
type roomWait struct {
	size      int64 // of the largest skipped message; 0: the queue does not wait
	skipped   int
	returns   int64 // the highest DeliveryCount among them
	since     time.Time
	unordered bool
	goesOn    bool // a consumer runs meanwhile
	endReport func()
}

// ReportWaits has report called with the cause when a wait for memory lasts, and with nil when that wait ends. Call it before Consume.
func (b *Broker) ReportWaits(report func(error)) { b.window.report = report }

// want begins a wait for a message of this size, or adds to the current one.
func (w *window) want(size int64) {
	if w.wait.size == 0 {
		w.wait.since, w.wait.endReport = time.Now(), w.reportLater(size)
	}
	w.wait.size = max(w.wait.size, size)
}

func (w *window) reportLater(size int64) (end func()) {
	if w.report == nil {
		return func() {}
	}
	var reporting sync.WaitGroup
	reporting.Add(1)
	timer := time.AfterFunc(patience, func() {
		defer reporting.Done()
		w.report(w.store.Shortage(size))
	})
	return func() {
		if !timer.Stop() {
			reporting.Wait()
			w.report(nil)
		}
	}
}

// hasRoom reports whether a prefetch of messages like the skipped ones fits, and if so keeps the room.
func (w *window) hasRoom() bool {
	if w.wait.unordered && time.Since(w.wait.since) >= patience { // settle for fewer
		w.lowered = int(max(1, min(int64(w.lowered), w.store.LeftByOthers()/w.wait.size)))
	}
	return w.store.Reserve(min(w.wait.size*int64(max(w.lowered, 1)), w.store.Alone))
}

// awaitRoom ends the wait when there is room. If the queue may go on without, it returns after patience at the latest.
func (w *window) awaitRoom(ctx context.Context, mayGoOn bool) error {
	if w.wait.size == 0 {
		return nil
	}
	polls := backoff.Backoff{First: 10 * time.Millisecond, Last: bodies.RoomInterval}
	for !w.hasRoom() {
		if mayGoOn && time.Since(w.wait.since) >= patience {
			w.wait.goesOn = true
			return nil
		}
		if err := backoff.Sleep(ctx, polls.Next()); err != nil {
			w.store.Withdraw()
			return err
		}
	}
	w.store.Use()
	w.endWait()
	return nil
}

func (w *window) endWait() {
	w.wait.endReport()
	w.requeued += w.wait.skipped
	w.wait = roomWait{}
}

// awaitRoomForSession precedes a session. Without room it would skip the same messages again, so it does not wait only if that
// leaves them within ReturnsLimit.
func (w *window) awaitRoomForSession(ctx context.Context) error {
	if size := w.store.Shed.Swap(0); size > 0 {
		w.want(size)
	}
	w.wait.goesOn = false
	if err := w.awaitRoom(ctx, w.wait.unordered && w.wait.returns+1 < ReturnsLimit); err != nil || !w.wait.goesOn {
		return err
	}
	w.store.Withdraw()
	w.endWait()
	w.lowered = 0
	return nil
}

// AwaitRoom waits until there is memory for the bodies that were skipped, or until GoesOn. No delivery may be attached meanwhile.
// The queue does not go on while messages that were requeued for lack of room are ahead: each wait would cost them another return.
func (c *Consumer) AwaitRoom(ctx context.Context) error {
	w := c.window
	return w.awaitRoom(ctx, w.wait.goesOn || w.wait.unordered && w.requeued == 0 && w.wait.returns < ReturnsLimit)
}

// GoesOn reports whether the next consumer is for other messages, while the skipped ones must be kept until HasRoom.
func (c *Consumer) GoesOn() bool { return c.window.wait.goesOn }

// HasRoom looks for room while the queue GoesOn. Once there is, the consumer is to be replaced as after a skipped body.
func (c *Consumer) HasRoom() bool { return c.window.hasRoom() }

// Shed frees the body and headers of a delivery, which must then be neither processed nor acked. The next session waits for as
// much room as the queue holds now. Any goroutine may call it.
func (c *Consumer) Shed(d *Delivery) {
	c.window.store.NoteShed()
	d.Body, d.Headers = nil, nil
}
