package pipeline

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/broker"
)

const (
	// idleInterval is how long a session may go without a delivery before it looks at its queue.
	idleInterval = 10 * time.Second
	// existenceInterval is how often an idle queue is looked for.
	existenceInterval = 5 * time.Second
	// confirmDelay separates two looks, because a delivery may be on its way during the first.
	confirmDelay = 2 * time.Second
)

// sessionWatch ends a session for reasons that the session itself cannot see.
type sessionWatch struct {
	q         *Queue
	consumer  *broker.Consumer
	drain     context.CancelCauseFunc
	delivered atomic.Bool // since the last look
	running   sync.WaitGroup

	everDelivered atomic.Bool // otherwise the session may be standing by
}

func (w *sessionWatch) start(ctx context.Context) {
	backoff.Every(ctx, idleInterval, &w.running, func() { w.drainIfForgotten(ctx) })
	if w.q.order == nil {
		w.running.Go(func() { w.q.drainOnServiceOutage(ctx, w.drain) })
		return
	}
	w.running.Go(func() { w.reportPauses(ctx) })
	w.running.Go(func() { w.handOver(ctx) })
}

// drainIfForgotten ends the session if the broker has lost its consumer without a basic.cancel.
func (w *sessionWatch) drainIfForgotten(ctx context.Context) {
	if w.seemsForgotten(ctx) && backoff.Sleep(ctx, confirmDelay) == nil && w.seemsForgotten(ctx) {
		w.drain(broker.ErrConsumerLost)
	}
}

// seemsForgotten needs ready messages as evidence: a quorum queue without a leader reports neither messages nor consumers.
func (w *sessionWatch) seemsForgotten(ctx context.Context) bool {
	q := w.q
	if w.delivered.Swap(false) || q.delayer.waiting.Load() > 0 || q.handlers.inFlight.Busy() {
		return false
	}
	oversized := q.deadLetters.oversized
	if oversized.memory.IsShort() { // the session may have cancelled its consumer until there is room
		return false
	}
	ready, consumers, err := w.consumer.Count(ctx)
	if err != nil {
		return broker.EndReasonOf(err) == broker.EndQueueMissing
	}
	expectsDelivery := q.broker.Facts().ServesAllConsumers() && oversized.count() == 0 // set-aside deliveries can use up the prefetch
	return ready > 0 && !w.delivered.Load() && (consumers < q.broker.OwnConsumers() || expectsDelivery)
}

// idle reports whether the queue can start no work at present.
func (q *Queue) idle() bool {
	return q.pause.IsPaused() || !q.service.gate.IsOpen() || q.limiter.BlockedByStore() || q.awaitsTable() || q.guard.OrderingRefusal() != nil
}

// watchWhileIdle reports that the queue is deleted, or is back, while it is idle and no session would notice.
func (q *Queue) watchWhileIdle(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx)) // its end can close the connection, so it follows the last session
	var running sync.WaitGroup
	backoff.Every(ctx, existenceInterval, &running, func() {
		var refusal error
		look := func(conn *broker.Connection) { refusal = broker.CheckQueue(conn, q.cfg.Name, broker.AccessRead) }
		if q.idle() && q.broker.WithConnection(ctx, look) == nil && q.idle() {
			q.noteExistence(refusal)
		}
	})
	return func() { cancel(); running.Wait() }
}

func (q *Queue) noteExistence(refusal error) {
	switch reported := q.consumer.Status().Why == broker.EndQueueMissing.String(); {
	case broker.EndReasonOf(refusal) == broker.EndQueueMissing:
		q.broker.Invalidate()
		q.consumer.Down(refusal)
	case refusal != nil, !reported:
	case q.pause.IsPaused():
		q.consumer.Suspend()
	default:
		q.consumer.Down(errServiceDown)
	}
}
