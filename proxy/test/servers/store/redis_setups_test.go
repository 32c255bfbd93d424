//go:build e2e

package store

import (
	"fmt"
	"net"
	"os/exec"
	"strings"
	"testing"

	"rabbitonce/dedup/id"
	"rabbitonce/proxy/test/kit/doctest"
	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/testkit"
)

func publishAndSettle(d *fixture.Deployment, ids []string) {
	d.Helper()
	d.Publish(ids...)
	d.Answered(ids...)
	d.Emptied()
}

func TestAnUnreadablePauseIsNamedUntilItIsMended(t *testing.T) {
	t.Parallel()

	for name, c := range map[string]struct {
		says  string
		setUp func(*fixture.Deployment) (settings fixture.Env, mend func())
	}{
		"a foreign key": {"WRONGTYPE", func(d *fixture.Deployment) (fixture.Env, func()) {
			server := redisWithUser(d, testkit.RedisOptions{})
			askRedis(d, server, "RPUSH", pauseKey(d), "foreign")
			return asManualUser(server), func() { askRedis(d, server, "DEL", pauseKey(d)) }
		}},
		"an ACL for records only": {"DEDUP_PREFIX", func(d *fixture.Deployment) (fixture.Env, func()) {
			server := redisWithUser(d, testkit.RedisOptions{})
			records := id.ConsumerBase("rabbitonce", consumerName(d)) + ":*"
			askRedis(d, server, "ACL SETUSER rabbitonce resetkeys ~*probe* ~*%marker* ~"+records)
			return asManualUser(server), func() { askRedis(d, server, manualCommand(d, "ACL SETUSER")) }
		}},
		"a migrating slot without ASKING": {"+asking", func(d *fixture.Deployment) (fixture.Env, func()) {
			nodes := migratingCluster(d)
			askRedis(d, nodes[1], "ACL SETUSER rabbitonce -asking")
			return inCluster(nodes[0]), func() { askRedis(d, nodes[1], "ACL SETUSER rabbitonce +asking") }
		}},
		"its node is unreachable": {"refused", func(d *fixture.Deployment) (fixture.Env, func()) {
			nodes := migratingCluster(d)
			askRedis(d, nodes[0], "CONFIG SET cluster-require-full-coverage no")
			d.Must(nodes[1].Kill())
			return inCluster(nodes[0]), func() {
				askRedis(d, nodes[0], "CLUSTER SETSLOT", askRedis(d, nodes[0], "CLUSTER KEYSLOT", pauseKey(d)), "STABLE")
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := fixture.NewDeployment(t, nil)
			settings, mend := c.setUp(d)

			r := d.Start(settings)
			d.Publish("a")
			r.WaitMissing(c.says)
			r.WaitMissing("registration of queue")
			r.WaitMetric(`rabbitonce_queue_paused{queue="{queue}",why="registration"}`, 1)
			r.WantCommand(nil, 0, "cannot register", "inspect", d.Queue)
			r.WantCommand(d.Settings(settings), 1, "no message is sent, because", "check", "--timeout", "1m")
			r.WantCommand(d.Settings(settings), 1, c.says, "replicas", d.Queue)
			d.Posts("a", 0)

			mend()
			r.WaitConsuming()
			d.Answered("a")
			d.Settled()
		})
	}
}

func TestRiskySettingsOfRedisAreShownWhileTheyLast(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, nil)
	server := d.StartRedis(testkit.RedisOptions{Args: []string{"--maxmemory", "50mb"}})
	askRedis(d, server, "CONFIG SET maxmemory-policy allkeys-lru")
	r := d.Start(fixture.Env{"REDIS_URL": server.URL})

	awaitPage := func(warns bool) {
		d.Until(fmt.Sprint("the page warns: ", warns), func() (bool, error) {
			_, page, err := r.Get(d.Ctx, "/")
			return err == nil && strings.Contains(string(page), "allkeys-lru") == warns, err
		})
	}
	awaitPage(true)
	r.WantCommand(nil, 0, "maxmemory-policy noeviction", "inspect", d.Queue)

	d.Must(server.Stop(d.Ctx)) // it restarts with the default policy
	r.WaitMissing("store: ")
	d.Must(server.Start(d.Ctx))
	awaitPage(false)
}

// failover hands the primary's role to a Redis replica.
type failover func(d *fixture.Deployment, primary, sentinel *testkit.Redis)

func TestAPlannedFailoverAsInTheManualRepeatsNothing(t *testing.T) {
	t.Parallel()

	for name, fail := range map[string]failover{"by hand": failOverByHand, "by the chart's hook": failOverByHook} {
		t.Run(name, func(t *testing.T) { testPlannedFailover(t, fail) })
	}
}

func failOverByHand(d *fixture.Deployment, primary, sentinel *testkit.Redis) {
	askRedis(d, primary, manualCommand(d, "CLIENT PAUSE"))
	awaitRedis(d, sentinel, manualCommand(d, "SENTINEL FAILOVER"), "OK")
}

// failOverByHook runs the manual's hook, with a password. The test then does what the chart's own script does.
func failOverByHook(d *fixture.Deployment, primary, sentinel *testkit.Redis) {
	const chartsScript = "/bin/sh /readonly-config/trigger-failover-if-master.sh"

	section := doctest.Section(d.T, "docs/5-reference/stores.md", "### Planned failovers")
	hook := fixture.Submatch(d.T, section, `(?s)- \|\n(.*)`+chartsScript)

	// The default user still needs no password, so the sentinel and the Redis replicas keep their access.
	askRedis(d, primary, "ACL SETUSER operator on >secret +@all")
	host, port, err := net.SplitHostPort(primary.Addr)
	d.Must(err)

	hook = strings.ReplaceAll(hook, "redis-cli", "redis-cli --user operator -h "+host+" -p "+port)
	output, err := exec.CommandContext(d.Ctx, "/bin/sh", "-c", "AUTH=secret\n"+hook).CombinedOutput()
	if err != nil {
		d.Fatalf("the hook: %v: %s", err, output)
	}

	awaitRedis(d, sentinel, "SENTINEL FAILOVER mymaster", "OK")
}

func testPlannedFailover(t *testing.T, fail failover) {
	t.Parallel()
	d := fixture.NewDeployment(t, nil)

	options := testkit.RedisOptions{Volatile: true, Args: []string{"--repl-diskless-sync-delay", "0"}}
	primary := redisWithUser(d, options)
	for range 2 {
		standby := redisWithUser(d, options)
		askRedis(d, standby, "REPLICAOF", hostAndPort(primary))
		awaitRedis(d, standby, "INFO replication", "master_link_status:up")
	}
	sentinel := d.StartRedis(testkit.RedisOptions{SentinelOf: primary})
	awaitRedis(d, sentinel, "INFO sentinel", "slaves=2")

	d.Start(bySentinel(sentinel), fixture.Env{"DEDUP_WAIT_REPLICAS": "1", "FORWARD_RATE": "50"})
	ids := fixture.IDs("order", 200)
	d.Publish(ids...)
	d.Answered(ids[:50]...)

	fail(d, primary, sentinel)
	d.Answered(ids...)

	publishAndSettle(d, ids)
	for _, messageID := range ids {
		d.Posts(messageID, 1)
	}
}

// Catches: a green page over a Redis that forgets, and a warning for a setup that survives that.
func TestARedisThatForgetsIsANotice(t *testing.T) {
	t.Parallel()
	const headline = "is set up to forget records"
	evicts := []string{"--maxmemory", "50mb", "--maxmemory-policy", "allkeys-lru"}
	managed := []string{"--rename-command", "CONFIG", "hidden"}

	for name, c := range map[string]struct {
		redis    testkit.RedisOptions
		settings fixture.Env
		warns    bool
	}{
		"no persistence":         {testkit.RedisOptions{Volatile: true}, nil, true},
		"eviction at a provider": {testkit.RedisOptions{Volatile: true, Args: append(evicts, managed...)}, nil, true},
		"an inbox":               {testkit.RedisOptions{Volatile: true, Args: evicts}, fixture.RetryPolicy, false},
		"CONFIG is turned off":   {testkit.RedisOptions{Volatile: true, Args: managed}, nil, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := fixture.NewDeployment(t, nil)
			r := d.Start(fixture.Env{"REDIS_URL": d.StartRedis(c.redis).URL}, c.settings)

			r.WaitWarning("appendonly no") // the notice is ready before this line is logged
			_, page, err := r.Get(d.Ctx, "/")
			d.Must(err)
			if strings.Contains(string(page), headline) != c.warns {
				t.Errorf("the page should warn: %t\n%s", c.warns, page)
			}
		})
	}
}
