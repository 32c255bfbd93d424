package lookup

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/dedup"
	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

const inconclusiveLookup = "the outcome of a request is unknown, and the lookup was inconclusive"

// A lookup that decides is sent twice. The first copy for a wait queue is published 2 s after the queue's declaration.
func TestALookupDecidesAfterATimeout(t *testing.T) {
	hangOnce := []world.Reply{{Hang: true}, {}}
	story.RunCourses(t, story.WithLookup, map[string]story.Course{
		"done": {
			Posts: hangOnce, Lookup: []world.Reply{{Status: 202}},
			Requests: []string{"a #1 unanswered", "a lookup 202 +61s..62s", "a lookup 202 +0s"},
		},
		"not done": {
			Posts:    hangOnce,
			Requests: []string{"a #1 unanswered", "a lookup 404 +61s..62s", "a lookup 404 +0s", "a #2 200 +0s"},
		},
		"inconclusive, then done": {
			Posts: hangOnce, Lookup: []world.Reply{{Status: 503}, {Status: 204}},
			Requests: []string{"a #1 unanswered", "a lookup 503 +61s..62s", "a lookup 204 +800ms..1.2s", "a lookup 204 +0s"},
		},
		"the backoff grows in the process": {
			Settings: []string{"RETRY_HOLD=1m"},
			Posts:    hangOnce, Lookup: []world.Reply{{Status: 500}, {Status: 302}, {Drop: true}, {Status: 404}},
			Requests: []string{
				"a #1 unanswered", "a lookup 500", "a lookup 302 +800ms..1.2s", "a lookup unanswered +4s..6s",
				"a lookup 404 +24s..36s", "a lookup 404 +0s", "a #2 200 +0s",
			},
		},
		"the backoff grows across wait queues": {
			Settings: []string{"RETRY_BACKOFF=10s,30s,2m"},
			Posts:    hangOnce, Lookup: []world.Reply{{Status: 500}, {Status: 500}, {Status: 500}, {Status: 404}},
			Requests: []string{
				"a #1 unanswered", "a lookup 500", "a lookup 500 +10s..12s", "a lookup 500 +30s..32s",
				"a lookup 404 +120s..122s", "a lookup 404 +0s", "a #2 200 +0s",
			},
		},
		"inconclusive until RETRY_MAX_AGE": {
			Settings: []string{"RETRY_BACKOFF=1s,30s", "RETRY_MAX_AGE=100s"},
			Posts:    hangOnce, Lookup: []world.Reply{{Status: 500}},
			Requests: []string{"a #1 unanswered", "a lookup 500", "a lookup 500", "a lookup 500 +32s", "a lookup 500 +30s"},
			Reason:   "unknown-outcome",
		},
	})
}

func TestALookupThatCannotConnectIsRepeated(t *testing.T) {
	world.Run(t, world.Options{Environ: story.WithLookup}, func(t *testing.T, w *world.World) {
		const address = "lookups:8080"
		w.ServeServiceAt(address)
		w.Script("a", world.Reply{Hang: true})
		w.ScriptLookup("a", world.Reply{})
		w.Start("first", "FORWARD_LOOKUP_URL="+strings.Replace(world.LookupURL, world.ServiceAddress, address, 1))
		w.Publish("a")
		time.Sleep(time.Second)
		w.SetDown(address, true)
		w.Until(64 * time.Second)
		w.WantLogged(2, inconclusiveLookup)
		w.SetDown(address, false)
		time.Sleep(time.Minute)
		w.WantRequests("a #1 unanswered", "a lookup 200", "a lookup 200")
		w.WantFinished()
	})
}

func TestALookupDecidesAfterAKill(t *testing.T) {
	const inPOST, inLookup = 10 * time.Second, 63 * time.Second
	for name, c := range map[string]struct {
		killAt  time.Duration
		lookups []world.Reply
		want    []string
	}{
		"in the POST, done":     {inPOST, []world.Reply{{}}, []string{"a lookup 200 @61s..100s", "a lookup 200"}},
		"in the POST, not done": {inPOST, nil, []string{"a lookup 404 @61s..100s", "a lookup 404", "a #2 200"}},
		"in the lookup, done": {
			inLookup, []world.Reply{{Hang: true}, {}}, []string{"a lookup unanswered", "a lookup 200 +61s..100s", "a lookup 200"},
		},
		"in the lookup, not done": {
			inLookup,
			[]world.Reply{{Hang: true}, {Status: 404}},
			[]string{"a lookup unanswered", "a lookup 404 +61s..100s", "a lookup 404", "a #3 200"}, // the killed claim counts
		},
	} {
		world.RunCase(t, name, world.Options{Environ: story.WithLookup}, func(t *testing.T, w *world.World) {
			w.Script("a", world.Reply{Hang: true}, world.Reply{})
			w.ScriptLookup("a", c.lookups...)
			first := w.Start("first")
			w.Publish("a")
			w.Until(c.killAt)
			first.Kill()
			w.Start("second")
			time.Sleep(5 * time.Minute)
			w.WantRequests(append([]string{"a #1 unanswered"}, c.want...)...)
			w.WantFinished()
		})
	}
}

func TestTheQueueWaitsUntilTheLookupOfAnUnknownIDAnswers404(t *testing.T) {
	for _, status := range []int{200, 500} {
		world.RunCase(t, strconv.Itoa(status), world.Options{Environ: story.WithLookup}, func(t *testing.T, w *world.World) {
			w.HandleGet(world.Always(world.Reply{Status: status}))
			r := w.Start("first")
			w.Publish("a")
			time.Sleep(time.Minute)
			r.WantState("waiting", "service of queue orders: FORWARD_LOOKUP_URL")
			r.WantMetric(`rabbitonce_queue_paused{why="service"}`, 1)
			w.WantRequests()
			w.HandleGet(nil)
			time.Sleep(10 * time.Second)
			r.WantState("consuming")
			w.WantOnce("a")
			w.WantSettled()
		})
	}
}

// Each message is published twice. One lookup takes longer than the lease, which has to be renewed meanwhile.
func TestTwoReplicasTakeTurnsWithLookupsAndPOSTs(t *testing.T) {
	world.Run(t, world.Options{Environ: story.WithLookup}, func(t *testing.T, w *world.World) {
		for _, name := range []string{"first", "second"} {
			w.Start(name, "FORWARD_TIMEOUT=1s", "DEDUP_LEASE=2s", "RETRY_BACKOFF=1s", "FORWARD_BRAKE_AFTER=0", "FORWARD_CONCURRENCY=12")
		}
		time.Sleep(time.Second)
		var want []string
		for i, id := range world.IDs("m", 6) {
			last := []int{200, 404}[i%2]
			w.Script(id, world.Reply{Status: 502}, world.Reply{Drop: true}, world.Reply{})
			slow := world.Reply{Status: 404, Delay: 4 * time.Second}
			w.ScriptLookup(id, world.Reply{Status: 503}, slow, world.Reply{Status: 404}, world.Reply{Status: last})
			w.Publish(id, id)
			want = append(want, id+" #1 502", id+" lookup 503 +2s..3s", id+" lookup 404", id+" lookup 404 +4s", id+" #2 unanswered +0s")
			want = append(want, fmt.Sprint(id, " lookup ", last, " +2s..3s"), fmt.Sprint(id, " lookup ", last))
			if last == 404 {
				want = append(want, id+" #3 200 +0s")
			}
		}
		time.Sleep(time.Minute)
		w.WantRequests(want...)
		w.WantFinished()
	})
}

var askingTheService = world.Options{Environ: append([]string{"FORWARD_BRAKE_AFTER=0", "FORWARD_TIMEOUT=5s"}, story.WithLookup...)}

func TestEachUnknownOutcomeHasItsOwnLookup(t *testing.T) {
	const notDone = "a lookup 404"
	story.RunCourses(t, append([]string{"FORWARD_UNKNOWN_MAX=0"}, askingTheService.Environ...), map[string]story.Course{
		"done after the second": {
			Posts: story.RepliesWith(502, 504), Lookup: story.RepliesWith(404, 404, 204),
			Requests: []string{"a #1 502", notDone, notDone, "a #2 504", "a lookup 204", "a lookup 204"},
		},
		"a failure needs none": {
			Posts:    story.RepliesWith(502, 404, 200),
			Requests: []string{"a #1 502", notDone, notDone, "a #2 404", "a #3 200"},
		},
		"a 500 needs one": {Posts: story.RepliesWith(500, 200), Requests: []string{"a #1 500", notDone, notDone, "a #2 200"}},
		"beyond FORWARD_UNKNOWN_MAX": {
			Posts:    story.RepliesWith(502, 504, 502, 200),
			Requests: []string{"a #1 502", notDone, notDone, "a #2 504", notDone, notDone, "a #3 502", notDone, notDone, "a #4 200"},
		},
		"the count of lookups stays in the wait queue": {
			Settings: []string{"RETRY_BACKOFF=10s,1m"}, Posts: story.RepliesWith(502, 400), Lookup: story.RepliesWith(500, 500, 404),
			Requests: []string{"a #1 502", "a lookup 500", "a lookup 500 +10s..14s", "a lookup 404 +1m..74s", notDone, "a #2 400"},
			Reason:   "rejected", Headers: amqp.Table{strings.TrimPrefix(republish.LookupsHeader, republish.HeaderPrefix): nil},
		},
	})
}

// A claim that was still renewed would keep the message busy for ever.
func TestAStoreOutageDuringALookupLeavesNoClaimBehind(t *testing.T) {
	world.Run(t, askingTheService, func(_ *testing.T, w *world.World) {
		w.Script("a", story.RepliesWith(502, 404, 200)...)
		w.HandleGet(func(r world.Request) world.Reply {
			if r.ID == "a" && r.Earlier == 0 {
				w.SetStoreDown(true)
				w.Publish("b")
				time.Sleep(5 * time.Millisecond)
				w.SetStoreDown(false)
			}
			return world.Reply{Status: 404}
		})
		w.Start("first", "DEDUP_ON_STORE_DOWN=forward")
		w.Publish("a")
		time.Sleep(5 * time.Minute)
		w.WantRequests(
			"a #1 502", "a lookup 404", "a lookup 404", "a #1 flagged 404", "a lookup 404", "a lookup 404", "a #3 200", "b #1 flagged 200",
		)
		w.WantSettled()
	})
}

func TestALookupThatAShutdownCutsOffIsNoAnswer(t *testing.T) {
	world.Run(t, askingTheService, func(_ *testing.T, w *world.World) {
		w.Script("a", world.Reply{Status: 502})
		w.ScriptLookup("a", world.Reply{Hang: true})
		r := w.Start("first", "RETRY_MAX_AGE=1s", "SHUTDOWN_GRACE=3s")
		w.Publish("a")
		w.Await("the lookup", func() bool { return len(w.Gets()) > 1 })
		r.Stop()
		w.WantRecord("a", dedup.StateWaiting)
		w.Want("ever unknown", w.Record("a").EverUnknown, true)
		w.WantQueue(world.Queue, 1, 0)
	})
}
