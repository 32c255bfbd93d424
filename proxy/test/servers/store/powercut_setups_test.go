//go:build e2e

package store

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"rabbitonce/dedup/id"
	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// Each change runs one case of each table, on one server. Only the weekly run has the tests whose names begin with TestWeekly.

const oneServer = "one server"

// newHostAs returns a host whose Redis is reached as one server, through Sentinel, or as a cluster.
func newHostAs(t *testing.T, topology string, options testkit.RedisOptions) *host {
	options.Cluster = topology == "cluster"
	h := newHostWith(t, fixture.Shared.Broker, options, earlyTakeover)

	switch topology {
	case "cluster":
		withAllSlots(h.Deployment, h.redis)
		h.Defaults["REDIS_CLUSTER"] = "true"
	case "Sentinel":
		h.Defaults["REDIS_URL"] = h.StartRedis(testkit.RedisOptions{SentinelOf: h.redis}).URL
		h.Defaults["REDIS_SENTINEL_MASTER"] = "mymaster"
	}
	return h
}

// onEachTopology runs each case in parallel, except the one that each change runs.
func onEachTopology[Case any](t *testing.T, cases map[string]Case, except string, run func(*testing.T, string, Case)) {
	t.Parallel()
	for _, topology := range []string{oneServer, "Sentinel", "cluster"} {
		for name, c := range cases {
			if topology != oneServer || name != except {
				t.Run(topology+"/"+name, func(t *testing.T) { run(t, topology, c) })
			}
		}
	}
}

func (h *host) sendersKey() string { return id.SendersKey(h.Queue, consumerName(h.Deployment)) }

// awaitSenders waits until the list of senders has n lines.
func (h *host) awaitSenders(n int) {
	const framing = 2 // the line breaks of a bulk string

	h.Until(fmt.Sprint(n, " senders are listed"), func() (bool, error) {
		reply, err := h.redis.Ask("GET " + h.sendersKey())
		return strings.Count(reply, "\n")-framing == n, err
	})
}

// endFirstDoubt does what three minutes would: it removes the unknown replicas that the first start on a young Redis lists.
func (h *host) endFirstDoubt() {
	first := h.Start()
	first.WaitConsuming()
	first.Terminate()
	askRedis(h.Deployment, h.redis, "DEL", h.sendersKey())
}

// stockCut is a power cut with a Redis that has no append-only file.
type stockCut struct {
	args                []string
	hasSnapshot         bool
	replicas, survivors int
}

var stockCuts = map[string]stockCut{
	"empty":             {replicas: 1},
	"an old snapshot":   {replicas: 1, hasSnapshot: true},
	"beside a survivor": {replicas: 2, survivors: 1},
	"without CONFIG":    {replicas: 1, args: []string{"--rename-command", "CONFIG", "hidden"}},
	"three replicas":    {replicas: 3},
}

// Catches: requests that are sent again as new, because Redis has come back without the list of senders.
func TestAPowerCutRepeatsNothingWithRedisAsItComes(t *testing.T) {
	cutStockRedis(t, oneServer, stockCuts["empty"])
}

func TestWeeklyPowerCutsWithRedisAsItComes(t *testing.T) {
	onEachTopology(t, stockCuts, "empty", cutStockRedis)
}

func cutStockRedis(t *testing.T, topology string, c stockCut) {
	t.Parallel()
	h := newHostAs(t, topology, testkit.RedisOptions{Volatile: true, Args: c.args})
	h.endFirstDoubt()
	if c.hasSnapshot {
		askRedis(h.Deployment, h.redis, "SAVE")
	}

	h.start(c.replicas)
	earlier := len(h.Orders) // Redis forgets their successes
	inFlight := h.HoldRequests(c.replicas)
	if c.survivors > 0 {
		h.awaitHeartbeats()
		inFlight = nil // the survivor's own succeed
	}

	h.Must(h.redis.Kill())
	for _, r := range h.replicas[c.survivors:] {
		r.MustKill()
	}
	h.Must(h.redis.Start(h.Ctx))
	h.Release()
	if c.survivors == 0 {
		h.Start()
	}

	channel, closeChannel := h.OpenChannel()
	h.Until("a dead letter has come", func() (bool, error) {
		letter, found, err := channel.Get(h.Dead, false)
		if found {
			must.Contain(t, fmt.Sprint(letter.Headers["x-rabbitonce-error"]), "stores.md#when-a-replica-dies-with-redis")
		}
		return found || h.hasRepeat(), err
	})
	closeChannel()

	h.wantAtMost((c.replicas-c.survivors)*defaultPrefetch, h.NewBooks().Audit(h.Orders[earlier:], inFlight))
}

// awaitHeartbeats returns once each replica has renewed its line, and so has seen the others.
func (h *host) awaitHeartbeats() {
	before, err := h.redis.Ask("GET " + h.sendersKey())
	h.Must(err)
	lines := strings.Split(strings.Split(before, "\r\n")[1], "\n")

	h.Until("each line is renewed", func() (bool, error) {
		now, err := h.redis.Ask("GET " + h.sendersKey())
		isUnchanged := func(line string) bool { return strings.Count(line, " ") == 2 && strings.Contains(now, line+"\n") }
		return !slices.ContainsFunc(lines, isUnchanged), err
	})
}

func (h *host) hasRepeat() bool {
	return slices.ContainsFunc(h.Service.Journal.Entries(), func(e testkit.Entry) bool { return len(h.Service.Journal.ByKey(e.Key)) > 1 })
}

func (h *host) wantAtMost(most int, dead []string) {
	h.Logf("%d dead letters", len(dead))
	if len(dead) > most {
		h.Errorf("dead letters of %v, want at most %d", dead, most)
	}
}

// ordinaryDay is something that happens to a host with an append-only file. It returns how many dead letters that may cost.
type ordinaryDay func(h *host) (most int)

// claimedAtOnce is how many claims a replica holds: one for each request, and one ahead.
const claimedAtOnce = 5

var ordinaryDays = map[string]ordinaryDay{
	"Redis restarts during a rolling deploy": func(h *host) int {
		old := h.startBusy()
		h.Must(h.redis.Stop(h.Ctx))
		h.Start()
		h.Must(old.Term())
		h.Outage(10 * time.Second)
		h.Must(h.redis.Start(h.Ctx))
		h.Release()
		old.Exits(0)
		return 1 // the release of the claim ahead is tried once
	},
	"a drain while Redis is away": func(h *host) int {
		h.Defaults["SHUTDOWN_GRACE"] = "10s"
		r := h.startBusy()
		h.Must(h.redis.Stop(h.Ctx))
		r.CallAdmin(http.MethodPost, "/queues/"+h.Queue+"/pause")
		h.Outage(2 * time.Second)
		return h.rebootAfterRedis(r, claimedAtOnce)
	},
	"Redis restarts soon after a kill": func(h *host) int {
		h.Defaults["FORWARD_TIMEOUT"] = "" // the survivor's requests must outlast all this
		h.start(2)
		h.HoldRequests(2)
		h.replicas[0].MustKill()
		h.Outage(13 * time.Second)
		h.awaitSenders(1)
		h.restartRedis()
		h.Release()
		return claimedAtOnce
	},
	"a clean stop after a kill and a restart of Redis": func(h *host) int {
		h.start(1)
		h.Emptied()
		h.replicas[0].MustKill()
		h.restartRedis()

		r := h.Start()
		h.Answered(h.PublishOrders(1)...)
		h.fillPrefetch()
		h.deploy(r)
		return 0
	},
	"a reboot stops the broker and Redis first": func(h *host) int {
		network, err := testkit.NewFaultProxy(h.Broker.Addr, testkit.AMQP)
		h.Must(err)
		h.Defaults["RABBITMQ_URL"] = h.Broker.URLVia(network.Addr)
		r := h.startBusy()

		h.Must(h.redis.Stop(h.Ctx))
		h.Must(network.Close())
		delete(h.Defaults, "RABBITMQ_URL")
		return h.rebootAfterRedis(r, defaultPrefetch)
	},
	"Redis stops first for long, and messages expire": func(h *host) int {
		h.letMessagesExpire()
		r := h.startBusy()
		h.Must(h.redis.Stop(h.Ctx))
		return h.rebootAfterRedis(r, defaultPrefetch)
	},
	"Redis stops first briefly, and messages expire": func(h *host) int {
		h.letMessagesExpire()
		r := h.startBusy()
		h.restartRedisDuringStop(r)
		h.Release()
		r.Exits(0)
		h.Start()
		return 1
	},
}

func (h *host) startBusy() *fixture.Replica {
	h.start(1)
	h.fillPrefetch()
	return h.replicas[0]
}

// fillPrefetch returns once the only replica holds all that it can. A quorum queue flags a message that is on its way at a stop.
func (h *host) fillPrefetch() {
	before := len(h.Orders)
	h.HoldRequests(1)

	h.Until("the prefetch is full", func() (bool, error) {
		ready, _, err := h.Client.Depth(h.Queue)
		return ready == len(h.Orders)-before-defaultPrefetch, err
	})
}

func (h *host) letMessagesExpire() {
	h.SetPolicy(h.Queue, map[string]any{"message-ttl": time.Hour.Milliseconds()})
	h.Defaults = h.Defaults.With(h.WithPolicies())
}

func (h *host) restartRedis() {
	h.Must(h.redis.Stop(h.Ctx))
	h.Must(h.redis.Start(h.Ctx))
}

// deploy replaces a busy replica.
func (h *host) deploy(r *fixture.Replica) {
	h.Must(r.Term())
	r.WaitLog("draining")
	h.Release()
	r.Exits(0)
	h.Start()
}

// rebootAfterRedis stops a busy replica while Redis is away, and starts both again. It returns most.
func (h *host) rebootAfterRedis(r *fixture.Replica, most int) int {
	h.Must(r.Term())
	r.WaitLog("draining")
	h.Release()
	r.Exits(0)

	h.Must(h.redis.Start(h.Ctx))
	h.Start()
	return most
}

const cleanStop = "a clean stop after a kill and a restart of Redis"

// Catches: dead letters of messages that a living replica has handed back.
func TestACleanStopRaisesNoDoubtBesideADeadReplica(t *testing.T) {
	spendDay(t, oneServer, ordinaryDays[cleanStop])
}

func TestWeeklyRestartsRaiseLittleDoubt(t *testing.T) {
	onEachTopology(t, ordinaryDays, cleanStop, spendDay)
}

func spendDay(t *testing.T, topology string, day ordinaryDay) {
	t.Parallel()
	h := newHostAs(t, topology, testkit.RedisOptions{Args: testkit.SyncsEverySecond()})

	most := day(h)

	h.wantAtMost(most, h.Audit())
}

// Catches: a deploy that makes dead letters in the first minutes of a Redis without an append-only file.
func TestADeployRaisesNoDoubtWithRedisAsItComes(t *testing.T) {
	t.Parallel()
	h := newHostAs(t, oneServer, testkit.RedisOptions{Volatile: true})

	h.deploy(h.startBusy())

	h.WantAllDoneOnce()
}

// Catches: a wait for Redis that uses up the grace period, which the log would blame on requests.
func TestAStopWithoutRedisEndsWithinAShortGracePeriod(t *testing.T) {
	t.Parallel()
	h := newHost(t, fixture.Shared.Broker, fixture.Env{"SHUTDOWN_GRACE": "10s"})
	h.start(1)
	r := h.replicas[0]

	h.Must(h.redis.Stop(h.Ctx))
	began := time.Now()
	r.Terminate()

	must.Equal(t, "has waited for Redis", true, time.Since(began) >= 5*time.Second)
	must.Equal(t, "reports requests that were cut off", false, strings.Contains(r.Logs.Text(), "SHUTDOWN_GRACE is almost over"))
}

// Catches: a line with or without a counter that the other version cannot read, or removes too soon.
func TestWeeklyThePreviousReleaseSharesTheListOfSenders(t *testing.T) {
	t.Parallel()
	old, current := fixture.BuildCommit(t, testkit.ReleasedCommit), fixture.Shared.Binary

	for name, c := range map[string]struct{ dies, survives *testkit.Binary }{
		"the old one dies": {old, current},
		"the new one dies": {current, old},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newHost(t, fixture.Shared.Broker, earlyTakeover)
			h.Binary = c.dies
			dying := h.StartReplicas(1)[0]
			h.Binary = c.survives
			h.StartReplicas(1)
			h.Emptied()

			h.Outage(45 * time.Second) // two sweeps of the old version
			h.awaitSenders(2)
			cutRedis, err := h.redis.PlanPowerCut()
			h.Must(err)
			h.HoldRequests(2)

			h.Must(cutRedis())
			dying.MustKill()
			h.Must(h.redis.Start(h.Ctx))
			h.Release()

			h.wantAtMost(defaultPrefetch, h.Audit())
		})
	}
}
