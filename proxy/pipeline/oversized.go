package pipeline

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/keepalive"
	"rabbitonce/proxy/broker/session"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/internal/policy"
)

// maxTrying ends the tries of a dead letter in time for its session to requeue the delivery.
const maxTrying = session.AsideTime - time.Minute

// bridgeTimeout bounds the wait for a stand-in, which a shutdown cannot interrupt.
const bridgeTimeout = 5 * time.Second

// oversized deals with messages that are too large for this process's memory, or for the broker to accept as a dead letter.
// They are set aside: the session keeps the delivery without its body, outside the prefetch, and requeues it now and then.
// For a dead letter, compression comes first: see compressed.go.
type oversized struct {
	log    *slog.Logger
	broker *keepalive.Keeper
	guard  *policy.Guard
	memory *broker.Memory
	waits  *memoryWaits

	aside       atomic.Int64
	asideCopies atomic.Int64            // of the work queue
	trying      atomic.Pointer[message] // keeps its body and tries again, to notice when the broker's limit is raised
	skips       retryLog

	skippedReturns atomic.Int64 // the delivery count that the last skipped body will have when it is back
	compressing    sync.Mutex   // held while a compressed copy is in memory
}

func newOversized(q *Queue, memory *broker.Memory) *oversized {
	memory = cmp.Or(memory, broker.NewMemory(math.MaxInt64, 1))
	q.broker.UseMemory(memory)
	waits := &memoryWaits{Dependency: flow.NewQuietDependency("memory", q.log, q.journal.metrics.memoryUp)}
	q.broker.ReportWaits(waits.report)
	return &oversized{log: q.log, broker: q.broker, guard: q.guard, memory: memory, waits: waits}
}

// BodySkipped implements session.Observer.
func (o *oversized) BodySkipped(d *broker.Delivery, size int64, fit broker.Fit) {
	o.skippedReturns.Store(broker.DeliveryCount(d) + 1)
	if fit == broker.FitsNever {
		o.log.Error("a message is too large for the memory limit and was set aside: raise the limit and GOMEMLIMIT",
			"message_id", ShortID(d.MessageId), "bytes", size, "largest", o.memory.LargestBody(), "returns", broker.DeliveryCount(d))
	} else if _, ok := o.skips.admit(time.Now()); ok {
		o.log.Info("no memory for a body now: it is fetched again when there is room", "bytes", size)
	}
}

// CountSetAside implements session.Observer.
func (o *oversized) CountSetAside(n int) { o.aside.Store(int64(n)) }

// Renewing implements session.Observer.
func (o *oversized) Renewing(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, bridgeTimeout)
	defer cancel()
	o.broker.Bridge(ctx)
}

// checkReturns fails if an ordered queue must stop, after it has returned all its messages to fetch a body again. No message behind
// that body has been returned more often. A lower prefetch would save returns, but at the risk of the order.
func (o *oversized) checkReturns(limit int64) error {
	const spare = 2 // for a standby replica and a restart
	returns := o.skippedReturns.Swap(0)
	if returns < max(1, limit-max(spare, limit/5)) || returns-1 > limit { // above it, an unchecked policy has lifted the limit
		return nil
	}
	return fmt.Errorf("stopped before the delivery limit of %d: the bodies of this ordered queue do not fit in memory, and were returned "+
		"%d times. Raise the memory limit and GOMEMLIMIT to 2 x PREFETCH x the body size, then restart", limit, returns)
}

func (o *oversized) count() int {
	n := int(o.aside.Load() + o.asideCopies.Load())
	if o.trying.Load() != nil {
		n++
	}
	return n
}

// letterRefused decides what follows when a dead letter exceeds the broker's limit. Unless the result is final, try again.
func (o *oversized) letterRefused(m *message, info DeadLetterInfo, err error) result {
	if o.broker.Facts().DeadLetterExchange && o.guard.Verdict().Source.DeadLetters { // the limit does not apply to what the broker dead-letters itself
		info.Problem = err.Error()
		return result{final: true, disposition: dispositionDead, reject: &info} // the record stays, in case the exchange routes it back
	}
	setAside := result{final: true, disposition: dispositionReturned, setAside: true}
	if o.trying.Load() != m {
		o.log.Error("a dead letter is too large for the broker, and its message was set aside",
			"id", m.logID(), "returns", broker.DeliveryCount(m.Delivery), "error", err.Error())
		if !o.trying.CompareAndSwap(nil, m) {
			return setAside
		}
		m.session.Vacate(m.DeliveryTag)
		m.ticket.leave() // it is dead, so its successors need not wait
	}
	if o.memory.IsShort() || time.Since(m.received) > maxTrying {
		return setAside
	}
	return result{}
}

// letterAccepted gives the messages that were set aside another try, if m shows that the broker's limit has been raised.
func (o *oversized) letterAccepted(m *message) {
	if o.trying.Load() == m {
		m.session.Recall()
	}
}
