package consumer

import (
	"context"
	"sync"
	"time"

	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/pipeline/internal/message"
)

const (
	// idleInterval is how long a session may go without a delivery before it looks at its queue.
	idleInterval = 10 * time.Second
	// existenceInterval is how often an idle queue is looked for.
	existenceInterval = 5 * time.Second
	// confirmDelay separates two looks, because a delivery may be on its way during the first.
	confirmDelay = 2 * time.Second
)

// Watch implements Queue. It ends the session if the broker has lost its consumer without a basic.cancel.
func (q *Source) Watch(ctx context.Context, s *Session) {
	var seen uint64
	backoff.Every(ctx, idleInterval, &s.WaitGroup, func() {
		if q.seemsForgotten(ctx, s, &seen) && backoff.Sleep(ctx, confirmDelay) == nil && q.seemsForgotten(ctx, s, &seen) {
			s.Drain(broker.ErrConsumerLost)
		}
	})
	q.Order.Watch(ctx, s)
}

// seemsForgotten needs ready messages as evidence: a quorum queue without a leader reports neither messages nor consumers.
// seen counts the deliveries up to the last look.
func (q *Source) seemsForgotten(ctx context.Context, s *Session, seen *uint64) bool {
	before := *seen
	if *seen = s.Deliveries.Load(); *seen != before || q.Waits.Count() > 0 || q.Handlers.InFlight.Busy() {
		return false
	}
	if q.Oversized.Memory.IsShort() { // the session may have cancelled its consumer until there is room
		return false
	}
	ready, consumers, err := s.Consumer.Count(ctx)
	if err != nil {
		return broker.EndReasonOf(err) == broker.EndQueueMissing
	}
	expectsDelivery := q.Keeper.Facts().ServesAllConsumers() && q.Oversized.Count() == 0 // set-aside deliveries can use up the prefetch
	return ready > 0 && s.Deliveries.Load() == before && (consumers < q.Keeper.OwnConsumers() || expectsDelivery)
}

// WatchWhileIdle reports that the queue is deleted, or is back, while it is idle and no session would notice.
func (q *Source) WatchWhileIdle(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx)) // its end can close the connection, so it follows the last session
	var running sync.WaitGroup
	backoff.Every(ctx, existenceInterval, &running, func() {
		var refusal error
		look := func(conn *broker.Connection) { refusal = broker.CheckQueue(conn, q.Cfg.Name, broker.AccessRead) }
		if q.Loop.Idle() && q.Keeper.WithConnection(ctx, look) == nil && q.Loop.Idle() {
			q.noteExistence(refusal)
		}
	})
	return func() { cancel(); running.Wait() }
}

func (q *Source) noteExistence(refusal error) {
	switch reported := q.State.Status().Why == broker.EndQueueMissing.String(); {
	case broker.EndReasonOf(refusal) == broker.EndQueueMissing:
		q.Keeper.Invalidate()
		q.State.Down(refusal)
	case refusal != nil, !reported:
	case q.Loop.Pause.IsPaused():
		q.State.Suspend()
	default:
		q.State.Down(message.ErrServiceDown)
	}
}
