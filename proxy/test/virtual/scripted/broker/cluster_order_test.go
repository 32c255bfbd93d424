package broker

import (
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

const (
	waitIsOver   = "the broker's timeout for a lost consumer has passed"
	keepsLost    = "the broker keeps the messages of a lost consumer"
	withAPI      = "RABBITMQ_MANAGEMENT_URL=http://" + world.ManagementAddress
	timeoutKey   = "consumer-disconnected-timeout"
	lostPrefetch = "PREFETCH=4"
)

// onCluster is withHosts on RabbitMQ 4.3, with queues that have no delivery limit.
func onCluster(hosts int, settings ...string) world.Options {
	options := withHosts(hosts, settings...)
	options.Broker.Version = "4.3.6"
	options.Arguments = amqp.Table{"x-delivery-limit": int64(-1)}
	return options
}

func killFirstNode(w *world.World, nodes []*fakebroker.Node) {
	w.Net.Refuse(nodeAddresses[0], true)
	nodes[0].Kill()
}

// beginBacklog publishes n messages that take a second each, and returns during the first request.
func beginBacklog(w *world.World, n int) []string {
	w.Handle(world.Always(world.Reply{Delay: time.Second, Status: http.StatusOK}))
	ids := world.IDs("order", n)
	w.Publish(ids...)

	time.Sleep(500 * time.Millisecond)
	return ids
}

// wantResumedInOrder waits for the messages, and wants their order, and the time from now until the second one.
func wantResumedInOrder(w *world.World, ids []string, after string) {
	began := time.Now()
	w.Await("the second request", func() bool { return len(w.Requests(ids...)) >= 2 })
	w.WantDuration("the wait", time.Since(began), after)

	time.Sleep(time.Minute)
	var want []string
	for _, id := range ids {
		want = append(want, id+" #1 200")
	}
	w.WantRequests(want...)
	w.WantFinished()
}

func TestOrderHoldsWhenTheNodeIsLost(t *testing.T) {
	for name, c := range map[string]struct {
		version      string
		singleActive bool
		policy       bool
		wait         string
	}{
		"default timeout":          {version: "4.3.6", wait: "60s..67s"},
		"timeout by policy":        {version: "4.3.6", policy: true, wait: "35s..37s"},
		"single active consumer":   {version: "4.3.6", singleActive: true, wait: "59s..61s"},
		"a broker without timeout": {version: "3.10.8", wait: "35s..37s"},
	} {
		options := onCluster(3, "ORDERING=queue", world.RetryUnknown, lostPrefetch, withAPI)
		options.Broker.Version = c.version
		options.Arguments = amqp.Table{"x-single-active-consumer": c.singleActive}

		world.RunCase(t, name, options, func(t *testing.T, w *world.World) {
			if c.policy {
				w.Broker.SetPolicy(fakebroker.Policy{Name: "short", Pattern: "^orders$", Definition: map[string]any{timeoutKey: int64(5000)}})
			}
			nodes := serveNodes(w)
			r := startOnFirstNode(w)
			ids := beginBacklog(w, 10)

			killFirstNode(w, nodes)
			wantResumedInOrder(w, ids, c.wait)
			r.WantState("consuming")
		})
	}
}

func TestOrderHoldsWhenOnlyTheClientsSideIsReset(t *testing.T) {
	for name, c := range map[string]struct{ version, queueType, ordering string }{
		"3.10":         {"3.10.8", "quorum", "queue"},
		"3.10, by key": {"3.10.8", "quorum", "key:header:customer"},
		"4.3, classic": {"4.3.6", "classic", "queue"},
		"4.3, quorum":  {"4.3.6", "quorum", "queue"},
	} {
		options := onCluster(1, "ORDERING="+c.ordering, world.RetryUnknown, lostPrefetch, withAPI)
		options.Broker.Version = c.version
		options.Arguments = amqp.Table{"x-queue-type": c.queueType}

		world.RunCase(t, name, options, func(t *testing.T, w *world.World) {
			w.Broker.SetPolicy(fakebroker.Policy{Name: "short", Pattern: "^orders$", Definition: map[string]any{timeoutKey: int64(5000)}})
			serveNodes(w)
			r := startOnFirstNode(w)
			ids := beginBacklog(w, 10)

			for _, leg := range w.Net.Legs(r.Name, nodeAddresses[0]) {
				leg.ResetClient()
			}
			time.Sleep(3 * time.Second)
			w.WantText("the notice", story.StatusPageOf(r), "keeps the messages", "only the connection")

			wantResumedInOrder(w, ids, "13s..18s") // the fake broker gives a connection up 20 seconds after its last frame
			w.WantLogged(0, waitIsOver)
			w.Want("notices afterwards", story.NoticesText(r), "")
		})
	}
}

func TestTheStatusShowsThatTheBrokerKeepsMessages(t *testing.T) {
	for name, c := range map[string]struct {
		ordering     string
		singleActive bool
		hosts        int
	}{
		"ordered":                          {"queue", false, 3},
		"single active":                    {"queue", true, 3},
		"single active behind one address": {"queue", true, 1},
		"unordered":                        {"none", false, 3},
	} {
		options := onCluster(c.hosts, "ORDERING="+c.ordering, world.RetryUnknown, lostPrefetch)
		options.Arguments["x-single-active-consumer"] = c.singleActive

		world.RunCase(t, name, options, func(t *testing.T, w *world.World) {
			nodes := serveNodes(w)
			r := startOnFirstNode(w)
			beginBacklog(w, 10)

			if c.hosts == 1 {
				w.Net.Serve(nodeAddresses[0], nodes[1].Serve)
				nodes[0].Kill()
			} else {
				killFirstNode(w, nodes)
			}

			time.Sleep(3 * time.Second)
			w.Want("notices", len(story.NoticesOnThePage(r)), 1)
			w.WantText("the notice", story.NoticesText(r), keepsLost, timeoutKey)
			w.WantText("check", r.Command("check").Stdout, keepsLost, "clusters.md#a-lost-node")

			time.Sleep(80 * time.Second)
			w.Want("notices afterwards", story.NoticesText(r), "")
		})
	}
}

func TestTheWaitForALostConsumerEndsWhenItsNodeIsBack(t *testing.T) {
	world.Run(t, onCluster(3, "ORDERING=queue", world.RetryUnknown, lostPrefetch), func(t *testing.T, w *world.World) {
		nodes := serveNodes(w)
		startOnFirstNode(w)
		ids := beginBacklog(w, 10)

		killFirstNode(w, nodes)
		time.AfterFunc(20*time.Second, nodes[0].Start)
		wantResumedInOrder(w, ids, "20s..21s")
		w.WantLogged(0, waitIsOver)
	})
}

// A queue without a leader counts like an empty one without consumers.
func TestOrderHoldsWhenTheLeaderIsLostWithTheNode(t *testing.T) {
	for _, election := range []time.Duration{3 * time.Second, 30 * time.Second} {
		world.RunCase(t, election.String(), onCluster(3, "ORDERING=queue", world.RetryUnknown, lostPrefetch), func(t *testing.T, w *world.World) {
			nodes := serveNodes(w)
			startOnFirstNode(w)
			ids := beginBacklog(w, 10)

			w.Broker.SetMembers(world.Queue, threeMembers("", "b", "c"))
			killFirstNode(w, nodes)
			time.Sleep(election)
			w.Broker.SetMembers(world.Queue, threeMembers("b", "b", "c"))

			wantResumedInOrder(w, ids, "60s..68s")
		})
	}
}

func TestTheWaitForALostConsumerEndsBesideALivingOne(t *testing.T) {
	world.Run(t, onCluster(3, "ORDERING=queue", world.RetryUnknown), func(t *testing.T, w *world.World) {
		nodes := serveNodes(w)
		r := startOnFirstNode(w)
		w.Start("other", "DEDUP_PREFIX=other", "RABBITMQ_URL=amqp://guest:guest@"+nodeAddresses[1]+"/") // is not listed as a replica
		time.Sleep(time.Second)

		killFirstNode(w, nodes)
		time.Sleep(time.Minute)
		r.WantMetric(`rabbitonce_queue_paused{why="lost-consumer"}`, 1)

		time.Sleep(7 * time.Second)
		r.WantState("consuming")
		w.WantLogged(1, waitIsOver, "level=WARN")
	})
}

func TestALostConsumerIsNotBlamedForBreakingTheOrder(t *testing.T) {
	world.Run(t, onCluster(3, "ORDERING=queue", world.RetryUnknown), func(t *testing.T, w *world.World) {
		nodes := serveNodes(w)
		r := startOnFirstNode(w)
		warnings := func() string { return strings.Join(r.Status().Queues[0].Warnings, "\n") }

		killFirstNode(w, nodes)
		time.Sleep(2 * time.Minute)
		w.WantText("warnings", warnings(), "the one that this replica lost", "if a node of the cluster is lost, bring it back")

		nodes[0].Start()
		time.Sleep(11 * time.Second)
		w.Want("warnings afterwards", warnings(), "")
	})
}

func TestALostConnectionToASoundBrokerCausesNoWait(t *testing.T) {
	for name, c := range map[string]struct {
		hosts, backlog, replicas int
		ordering                 string
		singleActive             bool
	}{
		"one node":                 {hosts: 1, backlog: 10, replicas: 1, ordering: "queue"},
		"one node, an empty queue": {hosts: 1, replicas: 1, ordering: "queue"},
		"one node, a standby":      {hosts: 1, backlog: 30, replicas: 2, ordering: "queue", singleActive: true},
		"one node, two replicas":   {hosts: 1, backlog: 10, replicas: 2, ordering: "queue"},
		"a cluster":                {hosts: 3, backlog: 10, replicas: 1, ordering: "queue"},
		"a cluster, unordered":     {hosts: 3, backlog: 10, replicas: 2, ordering: "none"},
	} {
		options := onCluster(c.hosts, "ORDERING="+c.ordering, world.RetryUnknown, lostPrefetch, withAPI)
		options.Arguments["x-single-active-consumer"] = c.singleActive

		world.RunCase(t, name, options, func(t *testing.T, w *world.World) {
			serveNodes(w)
			r := startOnFirstNode(w)
			if c.replicas > 1 {
				w.Start("second")
				time.Sleep(5 * time.Second)
			}
			beginBacklog(w, c.backlog)

			for _, leg := range w.Net.Legs(r.Name, nodeAddresses[0]) {
				leg.Cut()
			}
			time.Sleep(250 * time.Millisecond) // the first pause after any lost connection, with its jitter
			r.WantState("consuming")

			for range 20 {
				time.Sleep(time.Second)
				must.Omit(t, story.NoticesText(r), keepsLost)
			}
			w.WantLogged(0, waitIsOver)
		})
	}
}

// The consumer starts as soon as there is a leader, and only a count can show that this was too early.
func TestOrderHoldsWhenCountsFailForAWhile(t *testing.T) {
	for name, after := range map[string]time.Duration{"at the start": 0, "while the consumer is parked": 10 * time.Second} {
		world.RunCase(t, name, onCluster(3, "ORDERING=queue", world.RetryUnknown, lostPrefetch), func(t *testing.T, w *world.World) {
			nodes := serveNodes(w)
			startOnFirstNode(w)
			ids := beginBacklog(w, 10)

			w.Broker.SetMembers(world.Queue, threeMembers("", "b", "c"))
			killFirstNode(w, nodes)
			time.Sleep(20 * time.Second)

			w.Broker.FailCounts(world.Queue, after == 0)
			w.Broker.SetMembers(world.Queue, threeMembers("b", "b", "c"))
			time.AfterFunc(after, func() { w.Broker.FailCounts(world.Queue, true) })
			time.AfterFunc(after+8*time.Second, func() { w.Broker.FailCounts(world.Queue, false) })

			wantResumedInOrder(w, ids, "60s..76s")
		})
	}
}

func TestAKilledPredecessorDoesNotEndTheWait(t *testing.T) {
	world.Run(t, onCluster(3, "ORDERING=queue", world.RetryUnknown, lostPrefetch), func(t *testing.T, w *world.World) {
		nodes := serveNodes(w)
		predecessor := w.Start("predecessor")
		time.Sleep(5 * time.Second)
		predecessor.Kill()
		time.Sleep(time.Second)

		startOnFirstNode(w)
		ids := beginBacklog(w, 10)
		killFirstNode(w, nodes)
		wantResumedInOrder(w, ids, "60s..67s")
	})
}

// startBesideAnotherProgram starts a replica on the first node, and after it a consumer that the store does not list.
func startBesideAnotherProgram(w *world.World) *world.Replica {
	r := startOnFirstNode(w)
	w.Start("other", "DEDUP_PREFIX=other", "RABBITMQ_URL=amqp://guest:guest@"+nodeAddresses[1]+"/")
	time.Sleep(30 * time.Second)
	return r
}

func TestTheWaitIsLongerAfterANodeHasFallenSilent(t *testing.T) {
	world.Run(t, onCluster(3, "ORDERING=queue", world.RetryUnknown), func(t *testing.T, w *world.World) {
		serveNodes(w)
		r := startBesideAnotherProgram(w)

		for _, leg := range w.Net.Legs(r.Name, nodeAddresses[0]) {
			leg.Lose()
		}
		w.Await("the wait", func() bool { return r.Metric(`rabbitonce_queue_paused{why="lost-consumer"}`) == 1 })

		time.Sleep(105 * time.Second)
		w.WantLogged(0, waitIsOver)
		time.Sleep(6 * time.Second)
		w.WantLogged(1, waitIsOver)
	})
}

func TestAnotherProgramOnOneNodeCausesNoWait(t *testing.T) {
	for name, singleActive := range map[string]bool{"any consumer": false, "single active": true} {
		options := onCluster(1, "ORDERING=queue", world.RetryUnknown, lostPrefetch, withAPI)
		options.Arguments["x-single-active-consumer"] = singleActive

		world.RunCase(t, name, options, func(t *testing.T, w *world.World) {
			serveNodes(w)
			r := startBesideAnotherProgram(w)
			beginBacklog(w, 30)

			for _, leg := range w.Net.Legs(r.Name, nodeAddresses[0]) {
				leg.Cut()
			}
			time.Sleep(time.Second) // for the request in flight

			for range 10 {
				r.WantState("consuming")
				must.Omit(t, story.NoticesText(r), keepsLost)
				time.Sleep(time.Second)
			}
		})
	}
}

func TestAHostThatAnswersIsNotDialedAgain(t *testing.T) {
	world.Run(t, onCluster(3, lostPrefetch), func(t *testing.T, w *world.World) {
		nodes := serveNodes(w)
		r := startOnFirstNode(w)
		time.Sleep(5 * time.Second)
		beginBacklog(w, 10)

		var connections atomic.Int32
		w.Net.Serve(nodeAddresses[0], func(conn net.Conn) {
			connections.Add(1)
			nodes[0].Serve(conn)
		})

		viaNode(w, 1, func() {
			for _, leg := range w.Net.Legs(r.Name, nodeAddresses[0]) {
				leg.Cut()
			}
		})
		time.Sleep(40 * time.Second)

		const mostCounts = 2 // of the dead letters, which pick a host at random
		if n := connections.Load(); n < 1 || n > 1+mostCounts {
			t.Errorf("the old host got %d connections", n)
		}
	})
}
