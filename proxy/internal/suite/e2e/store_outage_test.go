package e2e

import (
	"testing"
	"time"

	"rabbitonce/proxy/internal/kit/testkit"
)

// Catches: an error of Redis taken for a verdict, a success forgotten because it could not be recorded at once, and an operation in a
// dead socket that is never given up.
func TestStoreDownUnderLoad(t *testing.T) {
	t.Parallel()
	for name, outage := range map[string]struct{ down, up func(s *stand, l legs) }{
		"killed":  {func(s *stand, _ legs) { s.must(s.redis.Kill()) }, func(s *stand, _ legs) { s.must(s.redis.Start(s.ctx)) }},
		"stalled": {func(_ *stand, l legs) { l.store.Stall() }, func(_ *stand, l legs) { l.store.Unstall() }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			redis, err := testkit.StartRedis(t.Context(), testkit.RedisOptions{})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() {
				if err := redis.Close(); err != nil {
					t.Error(err)
				}
			})
			s := newStandOn(t, shared.Broker, redis, func(testkit.Received) testkit.Action { return testkit.Action{Delay: 30 * time.Millisecond} })
			l, orders := s.newLegs(), ids("order", 150)
			r := s.start(l.env, env{"DEDUP_LEASE": patience.String()})
			s.publish(orders[:100]...)
			s.underWay(30)
			outage.down(s, l)
			s.publish(orders[100:]...)
			r.waitMissing("store")
			outage.up(s, l)
			s.answered(orders...)
			s.publish(orders[:100]...)
			s.settled()
			s.once(orders...)
			s.noLetters()
		})
	}
}

// left is how many messages the queue still has.
func (s *stand) left() int {
	s.t.Helper()
	ready, unacknowledged, err := s.counts()
	s.must(err)
	return ready + unacknowledged
}
