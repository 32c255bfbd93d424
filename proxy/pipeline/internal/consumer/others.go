package consumer

import (
	"context"
	"time"

	"rabbitonce/proxy/backoff"
)

// othersInterval is the time between two counts of a queue's other consumers.
const othersInterval = 5 * time.Second

// watchOrderedConsumers tells the guard whether an ordered queue has other consumers, so that the guard can warn that
// they break the order.
func (q *Source) watchOrderedConsumers(ctx context.Context, s *Session) {
	guard := q.Loop.Guard
	sightings := 0 // checks in a row that have found other consumers

	backoff.Every(ctx, othersInterval, &s.WaitGroup, func() {
		if guard.Verdict().HasSingleActiveConsumer() { // other consumers only stand by
			return
		}

		hasOthers, err := q.askForOtherConsumers(ctx, s)
		if err != nil {
			return // the session reports what is wrong
		}

		if !hasOthers {
			sightings = 0
			guard.LearnOtherConsumers(false)
			return
		}

		sightings++
		if sightings >= checksToReport {
			guard.LearnOtherConsumers(true)
		}
	})
}

// askForOtherConsumers reports whether the broker counts consumers besides those of this process.
func (q *Source) askForOtherConsumers(ctx context.Context, s *Session) (hasOthers bool, err error) {
	_, consumers, err := s.Consumer.Count(ctx)
	return consumers > q.Keeper.OwnConsumers(), err
}
