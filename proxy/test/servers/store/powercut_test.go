//go:build e2e

package store

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"rabbitonce/dedup/id"
	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/testkit"
)

// defaultPrefetch is the default of PREFETCH.
const defaultPrefetch = 16

// earlyTakeover halves the wait for a dead replica's claims.
var earlyTakeover = fixture.Env{"FORWARD_TIMEOUT": "30s"}

// host is a quorum queue of orders with a Redis of its own, which can lose its last second.
type host struct {
	*fixture.Backlog
	redis    *testkit.Redis
	replicas []*fixture.Replica
}

func newHost(t *testing.T, broker *testkit.Broker, settings fixture.Env) *host {
	return newHostWith(t, broker, testkit.RedisOptions{Args: testkit.SyncsEverySecond()}, settings)
}

func newHostWith(t *testing.T, broker *testkit.Broker, options testkit.RedisOptions, settings fixture.Env) *host {
	redis := fixture.New(t).StartRedis(options)
	d := fixture.NewDeploymentOn(t, broker, redis, nil)
	d.RedeclareAs("quorum")

	h := &host{Backlog: fixture.NewBacklog(d), redis: redis}
	d.Defaults = d.Defaults.With(settings)
	return h
}

// start returns once n replicas work, and Redis has all their records.
func (h *host) start(n int) {
	h.replicas = h.StartReplicas(n)
	h.awaitSuccesses()
}

func (h *host) awaitSuccesses() {
	h.Until("all successes are recorded", func() (bool, error) {
		var done float64
		for _, r := range h.replicas {
			done += r.Counts("rabbitonce_deliveries_total")["done"]
		}
		return int(done) == len(h.Orders), nil
	})
}

// awaitRest waits until the list of senders is empty.
func (h *host) awaitRest() {
	h.Until("the replica rests", func() (bool, error) {
		reply, err := h.redis.Ask("EXISTS " + id.SendersKey(h.Queue, h.Queue))
		return strings.Contains(reply, "0"), err
	})
}

// stopOnceUnlisted stops Redis and then the replica, once that has left the list of senders. Only Redis starts again.
func (h *host) stopOnceUnlisted(r *fixture.Replica) {
	h.awaitRest()

	h.Must(h.redis.Stop(h.Ctx))
	h.Must(r.Term())
	r.Exits(0)
	h.Must(h.redis.Start(h.Ctx))
}

// restartRedisDuringStop stops Redis before the replica, and starts it again while the replica waits for that.
func (h *host) restartRedisDuringStop(r *fixture.Replica) {
	h.Must(h.redis.Stop(h.Ctx))
	h.Must(r.Term())
	r.WaitLog("draining")
	h.Outage(2 * time.Second)
	h.Must(h.redis.Start(h.Ctx))
}

// Catches: the requests in flight are sent again as new, because their claims have died with Redis.
func TestAPowerCutRepeatsNothing(t *testing.T) {
	t.Parallel()
	broker := fixture.StartBroker(t, testkit.BrokerOptions{})

	type victim struct {
		*host
		cutRedis func() error
		inFlight []string
	}
	var victims []victim
	for _, replicas := range []int{1, 2} {
		h := newHost(t, broker, nil)
		h.start(replicas)

		cutRedis, err := h.redis.PlanPowerCut()
		h.Must(err)
		victims = append(victims, victim{h, cutRedis, h.HoldRequests(replicas)})
	}

	test := fixture.New(t)
	for _, v := range victims {
		for _, r := range v.replicas {
			r.MustKill()
		}
		v.Must(v.cutRedis())
		v.Release()
	}
	test.Must(broker.Kill())
	test.Must(broker.Start(test.Ctx))

	for _, v := range victims {
		v.Redial()
		v.Must(v.redis.Start(v.Ctx))
		for range v.replicas {
			v.Start()
		}
	}
	for _, v := range victims {
		dead, most := v.Audit(v.inFlight...), len(v.replicas)*defaultPrefetch
		t.Logf("%d replica(s): %d dead letters, %d of them in flight", len(v.replicas), len(dead), len(v.inFlight))
		if len(dead) > most {
			t.Errorf("%d dead letters, although the replicas held at most %d messages", len(dead), most)
		}
	}
}

// Catches: a replica that sends after a pause without being listed again.
func TestAPowerCutAfterAPauseRepeatsNothing(t *testing.T) {
	t.Parallel()
	h := newHost(t, fixture.Shared.Broker, earlyTakeover)
	h.start(1)
	replica := h.replicas[0]

	replica.PauseQueue()
	h.awaitRest()
	replica.ResumeQueue()
	h.Answered(h.PublishOrders(1)...)
	h.awaitSuccesses()

	cutRedis, err := h.redis.PlanPowerCut()
	h.Must(err)
	inFlight := h.HoldRequests(1)
	replica.MustKill()
	h.Must(cutRedis())
	h.Release()

	h.Must(h.redis.Start(h.Ctx))
	h.Start()
	h.Audit(inFlight...)
}

// Catches: a survivor that takes the redeliveries of the dead replica for new, or gives up its own requests.
func TestASurvivorOfAPowerCutRepeatsNothing(t *testing.T) {
	t.Parallel()
	h := newHost(t, fixture.Shared.Broker, earlyTakeover)
	h.start(2)
	cutRedis, err := h.redis.PlanPowerCut()
	h.Must(err)
	inFlight := h.HoldRequests(2)

	h.Must(cutRedis())
	h.replicas[0].MustKill()
	h.Must(h.redis.Start(h.Ctx))
	h.Release()

	dead := h.Audit()
	survived := slices.DeleteFunc(inFlight, func(id string) bool { return slices.Contains(dead, id) })
	if len(dead) > defaultPrefetch || len(survived) != 4 {
		t.Errorf("dead letters of %v; of the requests in flight, %v are none", dead, survived)
	}
}

// Catches: a retry that is sent again, because its record has lost the claim and shows a retry that is due.
func TestAPowerCutRepeatsNoRetry(t *testing.T) {
	t.Parallel()
	h := newHost(t, fixture.Shared.Broker, earlyTakeover.With(fixture.Env{"RETRY_HOLD": "1s", "RETRY_BACKOFF": "5s"}))
	h.start(1)

	h.Service.Behave(func(r testkit.Received) testkit.Action {
		if r.Number == 1 {
			return testkit.Action{Status: http.StatusServiceUnavailable}
		}
		return testkit.Action{Works: true, Hang: r.Number == 2}
	})
	retried := h.PublishOrders(1)[0]
	h.replicas[0].WaitLog("settled", "id", retried)

	cutRedis, err := h.redis.PlanPowerCut()
	h.Must(err)
	h.Begun(retried, 2)
	h.replicas[0].MustKill()
	h.Must(cutRedis())

	h.Must(h.redis.Start(h.Ctx))
	h.Start()
	h.Audit(retried)
}

// Catches: a lost claim in a batch or of a job that leaves the repeat unflagged.
func TestRepeatsAfterAPowerCutAreFlagged(t *testing.T) {
	t.Parallel()
	quick := fixture.Env{"FORWARD_ON_UNKNOWN": "retry", "FORWARD_TIMEOUT": "10s", "DEDUP_LEASE": "6s"}

	for name, settings := range map[string]fixture.Env{
		"batches":   {"FORWARD_BATCH": "10"},
		"long work": {"FORWARD_WORK_MAX": "1h", "FORWARD_SILENCE": "2s", "SIDECAR_ADDR": "127.0.0.1:0"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newHost(t, fixture.Shared.Broker, quick.With(settings))
			h.start(1)
			cutRedis, err := h.redis.PlanPowerCut()
			h.Must(err)

			h.Service.Behave(fixture.Always(testkit.Action{Works: true, Hang: true}))
			orders := h.PublishOrders(3)
			h.Begun(orders[0], 1)
			h.replicas[0].MustKill()
			h.Must(cutRedis())

			h.Service.Behave(fixture.Always(testkit.Action{Status: http.StatusOK}))
			h.Must(h.redis.Start(h.Ctx))
			h.Start()
			h.Answered(orders...)

			for _, id := range orders {
				for _, repeat := range h.Service.Journal.ByKey(id)[1:] {
					if !repeat.Unknown {
						t.Errorf("%s was sent again without the flag", id)
					}
				}
			}
		})
	}
}

// Catches: a redelivery that is doubted, although no claim can have been lost.
func TestRestartsAloneRaiseNoDoubt(t *testing.T) {
	t.Parallel()

	const backlog = 20 // of HoldRequests

	// Each case begins with a backlog, and returns the requests whose outcomes it leaves unknown.
	for name, restart := range map[string]func(h *host, r *fixture.Replica, inFlight []string) []string{
		"the replica stops first": func(h *host, r *fixture.Replica, _ []string) []string {
			h.Must(r.Term())
			r.WaitLog("draining")
			h.Release()
			r.Exits(0)
			h.Must(h.redis.Stop(h.Ctx))
			h.Must(h.redis.Start(h.Ctx))
			h.Start()
			return nil
		},
		"Redis stops first": func(h *host, r *fixture.Replica, inFlight []string) []string {
			h.Must(h.redis.Stop(h.Ctx))
			h.Must(r.Term())
			r.Exits(0)
			h.Release()
			h.Must(h.redis.Start(h.Ctx))
			h.Start()
			return inFlight
		},
		"Redis stops first, after a pause": func(h *host, r *fixture.Replica, _ []string) []string {
			r.CallAdmin(http.MethodPost, "/queues/"+h.Queue+"/pause")
			h.Release()
			r.PauseQueue() // waits for the answers
			h.stopOnceUnlisted(r)
			h.Start()
			return nil
		},
		"Redis restarts during the stop, after the service": func(h *host, r *fixture.Replica, inFlight []string) []string {
			h.Service.Stop()
			h.Release()
			h.WaitUnconsumed(backlog - len(inFlight)) // the claims of the others are released by then
			h.restartRedisDuringStop(r)
			r.Exits(0)
			h.Must(h.Service.Start())
			h.Start()
			return inFlight
		},
		"only Redis restarts": func(h *host, _ *fixture.Replica, _ []string) []string {
			h.Must(h.redis.Kill())
			h.Must(h.redis.Start(h.Ctx))
			h.Release()
			return nil
		},
		"only the replica is killed": func(h *host, r *fixture.Replica, inFlight []string) []string {
			r.MustKill()
			h.Release()
			h.Start()
			return inFlight
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newHost(t, fixture.Shared.Broker, earlyTakeover.With(fixture.Env{"SHUTDOWN_GRACE": "12s"}))
			h.start(1)

			unknown := restart(h, h.replicas[0], h.HoldRequests(1))

			most := len(unknown)
			if most > 0 {
				most++ // one message is claimed ahead
			}
			if dead := h.Audit(unknown...); len(dead) > most {
				t.Errorf("dead letters of %v, although only %v were in flight", dead, unknown)
			}
		})
	}
}

// Catches: a first start that doubts what another consumer has left behind.
func TestAFirstStartRaisesNoDoubt(t *testing.T) {
	t.Parallel()
	h := newHost(t, fixture.Shared.Broker, nil)

	channel, closeChannel := h.OpenChannel()
	for range h.PublishOrders(10) {
		h.Get(channel)
	}
	closeChannel()

	h.Start()
	h.WantAllDoneOnce()
}
