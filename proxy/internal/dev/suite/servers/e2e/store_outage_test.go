//go:build e2e

package e2e

import (
	"testing"
	"time"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// Catches: an error of Redis taken for a verdict, a success forgotten because it could not be recorded at once, and an operation in a
// dead socket that is never given up.
func TestStoreDownUnderLoad(t *testing.T) {
	t.Parallel()
	for name, outage := range map[string]struct {
		down, up func(s *stand, l fixture.Proxies)
	}{
		"killed":  {func(s *stand, _ fixture.Proxies) { s.Must(s.Redis.Kill()) }, func(s *stand, _ fixture.Proxies) { s.Must(s.Redis.Start(s.Ctx)) }},
		"stalled": {func(_ *stand, l fixture.Proxies) { l.Store.Stall() }, func(_ *stand, l fixture.Proxies) { l.Store.Unstall() }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			redis := fixture.New(t).StartRedis(testkit.RedisOptions{})
			s := newStandOn(t, shared.Broker, redis, fixture.Always(testkit.Action{Delay: 30 * time.Millisecond}))
			l, orders := s.NewProxies(), fixture.IDs("order", 150)
			r := s.start(l.Env, env{"DEDUP_LEASE": "5m"})
			s.Publish(orders[:100]...)
			s.PostsBegun(30)
			outage.down(s, l)
			s.Publish(orders[100:]...)
			r.WaitMissing("store")
			outage.up(s, l)
			s.Answered(orders...)
			s.Publish(orders[:100]...)
			s.Settled()
			s.Once(orders...)
			s.NoDeadLetters()
		})
	}
}
