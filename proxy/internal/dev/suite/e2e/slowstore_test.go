package e2e

import (
	"testing"
	"time"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// delayed returns an address at which the server answers after roundTrip.
func delayed(t *testing.T, server string, roundTrip time.Duration) string {
	t.Helper()
	proxy, err := testkit.NewDelayProxy(server, roundTrip)
	must.Succeed(t, err)
	t.Cleanup(func() { _ = proxy.Close() })
	return proxy.Addr
}

// Catches: a timeout of the Redis client that takes a slow server for one that is down.
func TestMessagesAreDoneOnADistantRedis(t *testing.T) {
	t.Parallel()
	redis := fixture.New(t).StartRedis(testkit.RedisOptions{})
	s := newStandOn(t, shared.Broker, redis, fixture.Always(testkit.Action{}))
	orders := fixture.IDs("order", 60)
	s.Publish(orders...)
	distant := env{"REDIS_URL": "redis://" + delayed(t, redis.Addr, 1100*time.Millisecond), "FORWARD_CONCURRENCY": "32"}

	s.start(distant)
	report := s.run(distant, "check", "--timeout", "1m")
	must.Contain(t, report.out, "x FORWARD_CONCURRENCY requests a second", "raise FORWARD_CONCURRENCY")

	s.Answered(orders...)
	s.Settled()
	s.Once(orders...)
	s.NoDeadLetters()
}

// Catches: claims that are always too old, because their two statements take more than a second.
func TestMessagesAreDoneOnADistantDatabase(t *testing.T) {
	t.Parallel()
	s := newSQLStoreStand(t, testkit.PostgreSQL, fixture.Always(testkit.Action{}))
	s.commandSays(s.env, 0, "", "create-store")
	orders := fixture.IDs("order", 60)
	s.Publish(orders...)

	url := s.inbox.ReaderURL(delayed(t, s.inbox.Addr, 510*time.Millisecond))
	s.start(s.env, env{"DEDUP_URL": url, "FORWARD_CONCURRENCY": "32"})
	s.Answered(orders...)
	s.Settled()
	s.Once(orders...)
	s.NoDeadLetters()
}
