//go:build e2e

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"rabbitonce/dedup/id"
	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

func TestTheFirstVersionWithASharedPauseSharesRedis(t *testing.T) {
	t.Parallel()
	released, err := testkit.BuildCommit(t.Context(), "514b47b571c28828469312ae2e84a4b5db4bca33")
	must.Succeed(t, err)
	t.Cleanup(func() { _ = released.Remove() })

	setups := redisSetups()
	setups["one shard"] = func(s *stand) env { return inCluster(s.oneShard()) } // that version needs REDIS_CLUSTER
	shareRedisSetups(t, released, setups)
}

// shareRedisSetups runs a released version, then both versions, and then this one, with the same settings.
func shareRedisSetups(t *testing.T, released *testkit.Binary, setups map[string]redisSetup) {
	for name, setUp := range setups {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newStand(t, nil)
			settings := setUp(s)
			all := slices.Concat(fixture.IDs("early", 5), fixture.IDs("late", 45))

			// Released versions put concurrent operations into one call, which one shard refuses.
			old := s.startBinary(released, settings, env{"FORWARD_CONCURRENCY": "1", "PREFETCH": "1"})
			s.publishAndSettle(all[:5])

			s.start(settings).WaitConsuming()
			s.publishAndSettle(all[:10])

			old.Terminate()
			s.publishAndSettle(all)
			s.Once(all...)
		})
	}
}

func (s *stand) publishAndSettle(ids []string) {
	s.Helper()
	s.Publish(ids...)
	s.Answered(ids...)
	s.Emptied()
}

func TestAnUnreadablePauseIsNamedUntilItIsMended(t *testing.T) {
	t.Parallel()

	for name, c := range map[string]struct {
		says  string
		setUp func(*stand) (settings env, mend func())
	}{
		"a foreign key": {"WRONGTYPE", func(s *stand) (env, func()) {
			server := s.redisWithUser(testkit.RedisOptions{})
			s.askRedis(server, "RPUSH", s.pauseKey(), "foreign")
			return asManualUser(server), func() { s.askRedis(server, "DEL", s.pauseKey()) }
		}},
		"an ACL for records only": {"DEDUP_PREFIX", func(s *stand) (env, func()) {
			server := s.redisWithUser(testkit.RedisOptions{})
			records := id.ConsumerBase("rabbitonce", s.consumerName()) + ":*"
			s.askRedis(server, "ACL SETUSER rabbitonce resetkeys ~*probe* ~*%marker* ~"+records)
			return asManualUser(server), func() { s.askRedis(server, s.manualCommand("ACL SETUSER")) }
		}},
		"a migrating slot without ASKING": {"+asking", func(s *stand) (env, func()) {
			nodes := s.migratingCluster()
			s.askRedis(nodes[1], "ACL SETUSER rabbitonce -asking")
			return inCluster(nodes[0]), func() { s.askRedis(nodes[1], "ACL SETUSER rabbitonce +asking") }
		}},
		"its node is unreachable": {"refused", func(s *stand) (env, func()) {
			nodes := s.migratingCluster()
			s.askRedis(nodes[0], "CONFIG SET cluster-require-full-coverage no")
			s.Must(nodes[1].Kill())
			return inCluster(nodes[0]), func() {
				s.askRedis(nodes[0], "CLUSTER SETSLOT", s.askRedis(nodes[0], "CLUSTER KEYSLOT", s.pauseKey()), "STABLE")
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newStand(t, nil)
			settings, mend := c.setUp(s)

			r := s.start(settings)
			s.Publish("a")
			r.WaitMissing(c.says)
			r.WaitMissing("registration of queue")
			r.WaitMetric(`rabbitonce_queue_paused{queue="{queue}",why="registration"}`, 1)
			r.wants(nil, 0, "cannot register", "inspect", s.Queue)
			r.wants(s.Settings(settings), 1, "no message is sent, because", "check", "--timeout", "1m")
			r.wants(s.Settings(settings), 1, c.says, "replicas", s.Queue)
			s.Posts("a", 0)

			mend()
			r.WaitConsuming()
			s.Answered("a")
			s.Settled()
		})
	}
}

func TestRiskySettingsOfRedisAreShownWhileTheyLast(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	server := s.StartRedis(testkit.RedisOptions{})
	s.askRedis(server, "CONFIG SET maxmemory-policy allkeys-lru")
	r := s.start(env{"REDIS_URL": server.URL})

	awaitPage := func(warns bool) {
		s.Until(fmt.Sprint("the page warns: ", warns), func() (bool, error) {
			_, page, err := r.Get(s.Ctx, "/")
			return err == nil && strings.Contains(string(page), "allkeys-lru") == warns, err
		})
	}
	awaitPage(true)
	r.wants(nil, 0, "maxmemory-policy noeviction", "inspect", s.Queue)

	s.Must(server.Stop(s.Ctx)) // it restarts with the default policy
	r.WaitMissing("store: ")
	s.Must(server.Start(s.Ctx))
	awaitPage(false)
}

func TestAPlannedFailoverAsInTheManualRepeatsNothing(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)

	options := testkit.RedisOptions{Volatile: true, Args: []string{"--repl-diskless-sync-delay", "0"}}
	primary := s.redisWithUser(options)
	for range 2 {
		standby := s.redisWithUser(options)
		s.askRedis(standby, "REPLICAOF", hostAndPort(primary))
		s.awaitRedis(standby, "INFO replication", "master_link_status:up")
	}
	sentinel := s.StartRedis(testkit.RedisOptions{SentinelOf: primary})
	s.awaitRedis(sentinel, "INFO sentinel", "slaves=2")

	s.start(bySentinel(sentinel), env{"DEDUP_WAIT_REPLICAS": "1", "FORWARD_RATE": "50"})
	ids := fixture.IDs("order", 200)
	s.Publish(ids...)
	s.Answered(ids[:50]...)

	s.askRedis(primary, s.manualCommand("CLIENT PAUSE"))
	s.awaitRedis(sentinel, s.manualCommand("SENTINEL FAILOVER"), "OK")
	s.Answered(ids...)

	s.publishAndSettle(ids)
	for _, messageID := range ids {
		s.Posts(messageID, 1)
	}
}
