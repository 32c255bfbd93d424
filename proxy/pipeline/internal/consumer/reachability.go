package consumer

import (
	"context"
	"errors"
	"time"

	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/broker"
)

const (
	// countTimeout is how long the broker has to count a session's queue.
	countTimeout = 5 * time.Second
	// checksToReport is how many checks in a row must find a problem before it is reported. A single count can be wrong
	// during an election, or while one consumer replaces another.
	checksToReport = 2
)

// watchReachability shows the queue as down while the session's node does not reach it. The session stays open, because
// the broker resumes its deliveries when the queue has a majority again. Package failover looks for a better node.
func (q *Source) watchReachability(ctx context.Context, s *Session) {
	var deliveries uint64 // as of the latest check
	failedChecks := 0

	backoff.Every(ctx, consumerCheckInterval, &s.WaitGroup, func() {
		previous := deliveries
		deliveries = s.Deliveries.Load()

		unreachable := deliveries == previous && q.seemsUnreachable(ctx, s)
		if ctx.Err() != nil || q.Loop.Pause.IsPaused() { // the status has to show that instead
			return
		}

		if unreachable {
			failedChecks++
		} else {
			failedChecks = 0
		}

		shownAsUnreachable := q.State.Status().Why == broker.ErrQueueUnreachable.Why()
		switch {
		case failedChecks >= checksToReport:
			q.State.Down(broker.ErrQueueUnreachable)
		case shownAsUnreachable:
			q.State.Up()
		}
	})
}

// seemsUnreachable asks the session's node about the queue. It reports whether the node gives no answer, says that the
// queue is down, or does not even count the session's own consumer.
func (q *Source) seemsUnreachable(ctx context.Context, s *Session) bool {
	if q.Oversized.Memory.IsShort() { // the session may have cancelled its consumer until memory is free
		return false
	}

	ctx, cancel := context.WithTimeout(ctx, countTimeout)
	defer cancel()

	ready, consumers, err := s.Consumer.Count(ctx)
	if err != nil {
		return broker.IsQueueDown(err) || errors.Is(err, context.DeadlineExceeded)
	}
	return ready == 0 && consumers == 0
}
