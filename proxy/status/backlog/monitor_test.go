package backlog

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"rabbitonce/proxy/broker"
)

func TestASlowComparisonDelaysNoRound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rounds = 10

		replicas := &slowReplicas{}
		var monitor Monitor
		monitor.Add(newTestWatch(replicas, &Activity{}))

		end := time.Now().Add(rounds * RoundInterval)
		for time.Now().Before(end) {
			next := monitor.Round(t.Context(), func(context.Context, []string) broker.QueueCounts { return nil })
			time.Sleep(time.Until(next))
		}

		if replicas.shares != rounds {
			t.Errorf("the work was shared %d times, want %d", replicas.shares, rounds)
		}
	})
}
