//go:build e2e

package store

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"rabbitonce/dedup/id"
	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/testkit"
)

// Catches: duplicates that are processed again after a loss, also those that wait for the end of the store's outage.
func TestDuplicatesAreSkippedAfterALoss(t *testing.T) {
	t.Parallel()

	// Each case returns the replica's settings, and a function that loses the records, and publishes the duplicates.
	for name, setUp := range map[string]func(*fixture.Deployment) (fixture.Env, func(duplicates []string)){
		"a crash": func(d *fixture.Deployment) (fixture.Env, func([]string)) {
			server := d.StartRedis(testkit.RedisOptions{Volatile: true})

			return fixture.Env{"REDIS_URL": server.URL}, func(duplicates []string) {
				d.Must(server.Kill())
				d.Publish(duplicates...)
				d.Must(server.Start(d.Ctx))
			}
		},

		"an eviction": func(d *fixture.Deployment) (fixture.Env, func([]string)) {
			server := d.StartRedis(testkit.RedisOptions{Volatile: true, Args: []string{"--maxmemory", "8mb", "--maxmemory-policy", "volatile-ttl"}})

			return fixture.Env{"REDIS_URL": server.URL}, func(duplicates []string) {
				for i := range 400 { // they outlive the records, which are therefore evicted first
					askRedis(d, server, fmt.Sprint("SET cached-", i), strings.Repeat("x", 40_000), "EX 9999999")
				}
				askRedis(d, server, "CONFIG SET maxmemory 9mb")
				d.Publish(duplicates...)
			}
		},

		"a failover after the link broke": func(d *fixture.Deployment) (fixture.Env, func([]string)) {
			options := testkit.RedisOptions{Volatile: true, Args: []string{"--repl-diskless-sync-delay", "0"}}
			primary, standby := redisWithUser(d, options), redisWithUser(d, options)
			askRedis(d, standby, "REPLICAOF", hostAndPort(primary))
			awaitRedis(d, standby, "INFO replication", "master_link_status:up")

			sentinel := d.StartRedis(testkit.RedisOptions{SentinelOf: primary})
			awaitRedis(d, sentinel, "INFO sentinel", "slaves=1")
			askRedis(d, primary, "ACL SETUSER default -psync -sync")
			askRedis(d, primary, "CLIENT KILL TYPE replica")

			return bySentinel(sentinel), func(duplicates []string) {
				d.Must(primary.Kill())
				d.Publish(duplicates...)
				awaitRedis(d, sentinel, "SENTINEL FAILOVER mymaster", "OK")
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := fixture.NewDeployment(t, nil)
			settings, lose := setUp(d)
			r := d.Start(settings)
			ids := fixture.IDs("order", 100)
			d.Publish(ids...)
			r.WaitSettled("done", 100)

			lose(ids)

			r.WaitOutcomes(map[string]float64{"done": 100, "duplicate": 100})
			d.Once(ids...)
			r.WaitLog("recent records were missing from the store, and were written again")
		})
	}
}

// Catches: a replay that is skipped, because a replica has written the forgotten record again.
func TestForgetOutlastsACrashOfTheStore(t *testing.T) {
	t.Parallel()
	redis := fixture.New(t).StartRedis(testkit.RedisOptions{Volatile: true})
	d := fixture.NewDeploymentOn(t, fixture.Shared.Broker, redis, nil)
	r := d.Start()
	d.Publish("replayed", "kept")
	r.WaitSettled("done", 2)

	r.WantCommand(d.Settings(), 0, "forgotten", "forget", d.Queue, "replayed", "--done")
	d.Must(redis.Kill())
	d.Must(redis.Start(d.Ctx))
	d.Publish("replayed", "kept")

	r.WaitOutcomes(map[string]float64{"done": 3, "duplicate": 1})
	d.Posts("replayed", 2)

	// A replica that has stopped is not waited for. Its listing would last for five minutes.
	r.Terminate()
	forget := d.Process(d.Settings(), "timeout", "45", fixture.Shared.Binary.Path, "forget", d.Queue, "kept", "--done")
	if output, err := forget.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, output)
	}
}

// Catches: the first replica that is back takes the duplicates of what the others have done, are doing, or may have done.
func TestThreeReplicasRepeatNothingAfterRedisReturnsEmpty(t *testing.T) {
	t.Parallel()
	redis := fixture.New(t).StartRedis(testkit.RedisOptions{Volatile: true})
	d := fixture.NewDeploymentOn(t, fixture.Shared.Broker, redis, nil)
	b := fixture.NewBacklog(d)
	b.StartReplicas(3)
	awaitNextCheckIns(d, redis)
	d.Answered(b.PublishOrders(100)...)

	release := make(chan struct{})
	late := testkit.Action{Works: true, Status: http.StatusGatewayTimeout}
	slow := testkit.Action{Works: true, Wait: release}
	unknown := b.PublishWithFirstAnswers(map[string]testkit.Action{"late-0": late, "late-1": late, "late-2": late})
	d.WaitDepth(d.Dead, len(unknown))
	running := b.PublishWithFirstAnswers(map[string]testkit.Action{"slow-0": slow, "slow-1": slow, "slow-2": slow})
	for _, id := range running {
		d.Begun(id, 1)
	}

	d.Must(redis.Kill())
	d.Publish(slices.Concat(running, unknown, b.Orders)...)
	d.Outage(5 * time.Second)
	d.Must(redis.Start(d.Ctx))

	d.Answered(b.PublishOrders(1)...) // it stands behind all duplicates
	close(release)
	b.Audit(unknown...)
}

// awaitNextCheckIns returns once each replica has checked in again, and so knows of all the others.
func awaitNextCheckIns(d *fixture.Deployment, redis *testkit.Redis) {
	d.Helper()
	read := func() []string {
		list, err := redis.Ask("GET " + id.CheckInKey(id.MarkerKey(d.Queue, 0), 0))
		d.Must(err)
		return regexp.MustCompile(`(?m)^\S+ \d+ \d+ \d+`).FindAllString(list, -1)
	}

	before := read()
	d.Until("each replica has checked in again", func() (bool, error) {
		return !slices.ContainsFunc(read(), func(line string) bool { return slices.Contains(before, line) }), nil
	})
}

// Catches: a list of check-ins or a recall that the other release cannot read.
func TestForgetReachesTheReplicasOfBothReleases(t *testing.T) {
	t.Parallel()
	earlier, present := fixture.BuildCommit(t, testkit.ReleasedCommit), fixture.Shared.Binary

	redis := fixture.New(t).StartRedis(testkit.RedisOptions{Volatile: true})

	// Each replica has a queue of its own, and two successes. The other release forgets one of them.
	var replicas []*fixture.Replica
	for _, binary := range []*testkit.Binary{earlier, present} {
		d := fixture.NewDeploymentOn(t, fixture.Shared.Broker, redis, nil)
		d.Defaults = fixture.Env{"DEDUP_PREFIX": "shared"}

		r := d.StartBinary(binary)
		r.WaitConsuming()
		d.Publish("replayed", "kept")
		r.WaitSettled("done", 2)
		replicas = append(replicas, r)
	}
	for i, binary := range []*testkit.Binary{present, earlier} {
		d := replicas[i].Deployment
		if output, err := d.Process(d.Settings(), binary.Path, "forget", d.Queue, "replayed", "--done").CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, output)
		}
	}

	test := fixture.New(t)
	test.Must(redis.Kill())
	test.Must(redis.Start(test.Ctx))

	for _, r := range replicas {
		r.Deployment.Publish("replayed", "kept")
		r.WaitOutcomes(map[string]float64{"done": 3, "duplicate": 1})
	}
}
