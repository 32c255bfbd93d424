//go:build e2e

package e2e

import (
	"sync"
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

	distant := env{"DEDUP_STORE": "sql", "DEDUP_URL": url, "REDIS_URL": ""}
	s.commandSays(distant, 1, "run check again with --timeout 2m", "check", "--timeout", "2s")
	must.Contain(t, s.run(distant, "check", "--timeout", "2m").out, "accepts claims", "a round trip takes")

	s.Answered(orders...)
	s.Settled()
	s.Once(orders...)
	s.NoDeadLetters()
}

// Catches: a result that times out before its statement does, so that the outage is logged without cause or remedy.
func TestALockedTableIsReportedWithItsRemedy(t *testing.T) {
	t.Parallel()
	for dialect, lock := range map[testkit.Dialect]string{
		testkit.PostgreSQL: "BEGIN; LOCK TABLE rabbitonce_claims",
		testkit.MariaDB:    "LOCK TABLES rabbitonce_claims WRITE",
	} {
		t.Run(string(dialect), func(t *testing.T) {
			t.Parallel()
			locked := make(chan struct{})
			s := newSQLStoreStand(t, dialect, fixture.Always(testkit.Action{Wait: locked}))
			s.Must(s.inbox.CreateClaims(s.Ctx))
			r := s.start(s.env)
			s.Publish("in-flight")
			s.Begun("in-flight", 1)

			session, err := testkit.OpenSQL(s.Ctx, s.inbox.OwnerURL())
			s.Must(err)
			unlock := sync.OnceFunc(session.Close)
			defer unlock()
			s.Must(session.Exec(s.Ctx, lock))
			close(locked)

			r.WaitMetric(`rabbitonce_store_operations_total{operation="succeed",result="error"}`, 1)
			r.WaitMissing("store")
			unlock()

			s.Publish("in-flight", "later")
			s.Answered("later")
			s.Settled()
			s.Once("in-flight", "later")
			must.Contain(t, r.Logs.Text(), "the database did not answer within 3s", "locked", "pool")
			must.Omit(t, r.Logs.Text(), "context deadline exceeded")
		})
	}
}
