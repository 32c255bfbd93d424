// Package oversized tracks messages that are too large for this process's memory, or for the broker to accept as a dead letter.
// They are set aside: the session keeps the delivery without its body, outside the prefetch, and requeues it now and then.
package oversized

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/keepalive"
	"rabbitonce/proxy/broker/session"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/pipeline/internal/message"
	"rabbitonce/proxy/pipeline/internal/telemetry"
)

// bridgeTimeout bounds the wait for a stand-in, which a shutdown cannot interrupt.
const bridgeTimeout = 5 * time.Second

// Tracker knows the oversized messages of one queue. It is safe for concurrent use.
type Tracker struct {
	Memory *broker.Memory
	State  *flow.Dependency // down while a body waits for memory
	// Trying keeps its body and publishes its dead letter again and again, to notice when the broker's limit is raised.
	Trying atomic.Pointer[message.Message]
	Log    *slog.Logger
	Keeper *keepalive.Keeper

	aside          atomic.Int64
	lastingWaits   atomic.Int64
	skippedReturns atomic.Int64 // the delivery count that the last skipped body will have when it is back
	skipLines      telemetry.Throttle
}

// Attach makes a broker's consumers keep to the memory limit, and returns the observer of their sessions.
func (t *Tracker) Attach(b *broker.Broker) session.Observer {
	b.UseMemory(t.Memory)
	b.ReportWaits(func(cause error) {
		if cause != nil {
			t.lastingWaits.Add(1)
			t.State.Down(cause)
		} else if t.lastingWaits.Add(-1) == 0 {
			t.State.Up()
		}
	})
	return &observer{Tracker: t}
}

// Count returns how many messages are set aside.
func (t *Tracker) Count() int {
	n := int(t.aside.Load())
	if t.Trying.Load() != nil {
		n++
	}
	return n
}

// CheckReturns fails if an ordered queue must stop, after it has returned all its messages to fetch a body again. No message behind
// that body has been returned more often. A lower prefetch would save returns, but at the risk of the order.
func (t *Tracker) CheckReturns(limit int64) error {
	const spare = 2 // for a standby replica and a restart
	returns := t.skippedReturns.Swap(0)
	if returns < max(1, limit-max(spare, limit/5)) || returns-1 > limit { // above it, an unchecked policy has lifted the limit
		return nil
	}
	return fmt.Errorf("stopped before the delivery limit of %d: the bodies of this ordered queue do not fit in memory, and were returned "+
		"%d times. Raise the memory limit and GOMEMLIMIT to 2 x PREFETCH x the body size, then restart", limit, returns)
}

// observer implements session.Observer for one session after another.
type observer struct {
	*Tracker
	own int // its part of aside
}

func (o *observer) BodySkipped(d *broker.Delivery, size int64, fit broker.Fit) {
	o.skippedReturns.Store(broker.DeliveryCount(d) + 1)
	if fit == broker.FitsNever {
		o.Log.Error("a message is too large for the memory limit and was set aside: raise the limit and GOMEMLIMIT",
			"message_id", message.ShortID(d.MessageId), "bytes", size, "largest", o.Memory.LargestBody(), "returns", broker.DeliveryCount(d))
	} else if _, ok := o.skipLines.Admit(time.Now()); ok {
		o.Log.Info("no memory for a body now: it is fetched again when there is room", "bytes", size)
	}
}

func (o *observer) CountSetAside(n int) {
	o.aside.Add(int64(n - o.own))
	o.own = n
}

func (o *observer) Renewing(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, bridgeTimeout)
	defer cancel()
	o.Keeper.Bridge(ctx)
}
