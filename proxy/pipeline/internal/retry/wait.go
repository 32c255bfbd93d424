// Package retry decides how long a message waits between attempts, and where.
package retry

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/pipeline/internal/message"
)

const (
	// MaxLocalWait is the longest wait in this process before the record is consulted again.
	MaxLocalWait = 5 * time.Minute
	// minEvictableWait is the shortest wait that is worth a move to a wait queue.
	minEvictableWait = 500 * time.Millisecond
)

// Waits decides where the messages of one queue wait. It is safe for concurrent use. A message waits in one of these places:
//
//   - In this process, unacked and without a worker slot: up to RETRY_HOLD, and always under ORDERING. Without a claim too, while there is room. Also for a
//     slot, a predecessor, the store or the service (for the service up to RETRY_HOLD, then back in the source queue).
//   - In a wait queue, {queue}.wait.{TTL}, because a longer wait here would use up the prefetch and run into the broker's consumer
//     timeout. The TTL dead-letters the copy back. The due time is in the record: a message that returns early waits for the rest.
//     A shorter wait moves there too when waiting messages fill half of the prefetch, when its memory is wanted, or when the
//     message could expire. So does a message that the brake has held too long, or whose dead letter the broker refuses.
//   - In the work queue, {queue}.work, while the service runs its job for longer than RETRY_HOLD.
//
// If a move fails, or Move refuses it because of ORDERING, the message waits in this process.
type Waits struct {
	*Mover
	memory  *broker.Memory
	pool    pool
	waiting atomic.Int64
}

// NewWaits returns the waits of a queue. state is that of publishing to wait queues.
func NewWaits(cfg *config.Queue, p Publisher, state *flow.Dependency, memory *broker.Memory) *Waits {
	return &Waits{Mover: newMover(cfg, p, state), memory: memory, pool: pool{prefetch: cfg.Prefetch}}
}

// Wait spends the delay of next. Another attempt follows, unless the message moved to a wait queue or drainCtx ended.
func (w *Waits) Wait(drainCtx context.Context, m *message.Message, next message.Next) message.Next {
	defer m.Position.OfferBody(m)()
	if next.Nominal == 0 {
		return w.waitHere(drainCtx, m, next.Delay, next.Movable)
	}
	hold, step := w.cfg.Retry.Hold, w.StepFor(next.Nominal)
	mayMakeRoom := step == 0 && !m.Job.Following && !w.cfg.Ordering.Enabled() // an ordered message has offered its body instead
	if mayMakeRoom && w.memory.IsWanted(m.Body, hold) && w.TryMove(drainCtx, m, hold) {
		return message.Ack(message.Moved)
	}
	m.Job.Following = false  // no job is running, and the work queue would deliver a copy again at once
	if m.ExpiresInACrash() { // under the queue's TTL it is safer here: a copy can expire in a backlog
		step = cmp.Or(step, w.ShortestStep())
	}
	due := time.Now().Add(next.Delay)
	if step > 0 && w.TryMove(drainCtx, m, step) {
		return message.Ack(message.Moved)
	}
	return w.waitHere(drainCtx, m, min(time.Until(due), MaxLocalWait), next.Nominal >= minEvictableWait)
}

// waitHere waits in the pool. If the pool evicts the message, it moves to a wait queue after all.
func (w *Waits) waitHere(drainCtx context.Context, m *message.Message, delay time.Duration, movable bool) message.Next {
	defer w.Begin(m)()
	waiter := w.pool.add(m.Received, movable)
	defer waiter.Leave()
	due, elapsed, evicted := time.Now().Add(delay), time.After(delay), waiter.Evicted
	for {
		select {
		case <-elapsed:
			return message.Again()
		case <-drainCtx.Done():
			return message.Requeue()
		case <-evicted:
			if w.TryMove(drainCtx, m, cmp.Or(w.StepFor(time.Until(due)), w.cfg.Retry.Hold)) { // at most RETRY_HOLD late
				return message.Ack(message.Moved)
			}
			evicted = nil
			waiter.readmit()
		}
	}
}

// WithoutSlot says what follows when a wait for a slot fails with err.
func (w *Waits) WithoutSlot(drainCtx context.Context, m *message.Message, err error) message.Next {
	switch {
	case errors.Is(err, flow.ErrHeldBack):
	case !errors.Is(err, flow.ErrHeldTooLong):
		return message.Requeue()
	case w.TryMove(drainCtx, m, config.ReturnStep):
		return message.Ack(message.Moved)
	}
	return message.Again()
}

// JoinPool puts a message that waits for something else into the pool, which evicts it when the prefetch is needed.
func (w *Waits) JoinPool(m *message.Message) *Waiter { return w.pool.add(m.Received, true) }

// Begin starts a wait in this process, of whatever kind: it counts the message and keeps it from holding up others.
func (w *Waits) Begin(m *message.Message) (end func()) {
	m.MarkEntered()
	w.Add(1)
	return func() { w.Add(-1) }
}

// Add counts waiting deliveries. A reported failure is cleared once none waits, because no move would show that the problem is gone.
func (w *Waits) Add(delta int64) {
	if w.waiting.Add(delta) == 0 {
		w.State.Up()
	}
}

// Count returns how many deliveries this process holds without a request in flight.
func (w *Waits) Count() int64 { return w.waiting.Load() }
