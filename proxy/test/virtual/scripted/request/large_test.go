package request

import (
	"fmt"
	"slices"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func runCaseSerially(t *testing.T, name string, options world.Options, test func(*testing.T, *world.World)) {
	t.Helper()
	t.Run(name, func(t *testing.T) { world.RunSerially(t, options, test) })
}

var (
	limitOfThree  = amqp.Table{"x-delivery-limit": int64(3)}
	steadyService = world.Always(world.Reply{Delay: 200 * time.Millisecond})
)

func TestLargeBodiesUseAllSlotsThatFit(t *testing.T) {
	world.RunSerially(t, world.Options{Arguments: limitOfThree}, func(t *testing.T, w *world.World) {
		w.Handle(steadyService)
		r := story.StartWithRoom(w, 28, "PREFETCH=6")
		story.PublishSized(w, world.Queue, 15*story.Block, world.IDs("largest", 3)...)
		w.Until(10 * time.Second)
		story.PublishSized(w, world.Queue, 3*story.Block, world.IDs("large", 7)...)
		w.Until(20 * time.Second)
		w.Handle(world.Always(world.Reply{Delay: 10 * time.Second}))
		story.PublishSized(w, world.Queue, 3*story.Block, world.IDs("together", 4)...)
		w.Until(25 * time.Second)
		r.WantMetric(`rabbitonce_posts_in_flight`, 4)
		w.Until(31 * time.Second)
		w.Want("requests", len(w.Requests()), 14)
		w.WantSettled()
	})
}

func TestLargeBodiesOfTwoQueuesTakeTurns(t *testing.T) {
	world.RunSerially(t, world.Options{Arguments: limitOfThree, Environ: []string{"QUEUES=orders,other"}}, func(t *testing.T, w *world.World) {
		w.Handle(steadyService)
		a, b := world.IDs("a", 3), world.IDs("b", 3)
		story.PublishSized(w, world.Queue, 9*story.Block, a...)
		story.PublishSized(w, "other", 9*story.Block, b...)
		story.StartWithRoom(w, 16)
		w.Until(30 * time.Second)
		story.WantWholeBodies(w, 9*story.Block, slices.Concat(a, b)...)
		w.WantSettled()
	})
}

func TestBodyThatNeverFitsIsSetAside(t *testing.T) {
	for _, prefetch := range []string{"1", "16"} {
		runCaseSerially(t, "prefetch "+prefetch, world.Options{}, func(t *testing.T, w *world.World) {
			small := world.IDs("small", 40)
			story.PublishSized(w, world.Queue, 13*story.Block, "huge")
			w.Publish(small...)
			r := story.StartWithRoom(w, 12, "PREFETCH="+prefetch, "FORWARD_CONCURRENCY="+prefetch)
			w.Until(10 * time.Second)
			w.WantOnce(small...)
			r.WantMetric(`rabbitonce_set_aside`, 1)
			r.Terminate()
			w.Start("larger")
			w.Until(20 * time.Second)
			story.WantWholeBodies(w, 13*story.Block, "huge")
			w.WantSettled()
		})
	}
}

// A session that is blocked by a body that never fits must not be taken for a consumer that the broker has forgotten.
func TestLargeBodiesKeepTheirOrder(t *testing.T) {
	for name, arguments := range map[string]amqp.Table{"one consumer": nil, "single active": story.SingleActive} {
		runCaseSerially(t, name, story.OrderedBy("queue", arguments), func(t *testing.T, w *world.World) {
			w.Handle(steadyService)
			all := world.IDs("m", 20)
			for i, size := range []int{7 * story.Block, 100, 7 * story.Block, 100, 7 * story.Block, 100, 13 * story.Block} {
				story.PublishSized(w, world.Queue, size, all[i])
			}
			w.Publish(all[7:]...)
			r := story.StartWithRoom(w, 12)
			w.Until(time.Minute)
			w.WantDone(all[:6]...)
			r.WantMetric(`rabbitonce_set_aside`, 1)
			w.WantLogged(0, "waiting", "part=consumer")
			r.Stop()
			w.Start("larger")
			time.Sleep(10 * time.Second)
			story.WantInOrder(w, all)
		})
	}
}

// Each body that does not fit yet is fetched again by a new session, which returns all messages.
func TestOrderedLargeBodiesLoseNoMessageToNewSessions(t *testing.T) {
	for _, danger := range []string{"auto-delete", "delivery limit"} {
		runCaseSerially(t, danger, story.OrderedBy("queue", amqp.Table{"x-delivery-limit": int64(4)}), func(t *testing.T, w *world.World) {
			if w.Handle(steadyService); danger == "auto-delete" {
				story.DeclareAutoDelete(t, w, nil, world.Queue)
			}
			large := world.IDs("large", 8)
			story.PublishSized(w, world.Queue, 7*story.Block, large...)
			r := story.StartWithRoom(w, 12)
			if w.Until(time.Minute); danger == "delivery limit" {
				r.WantState("waiting", "stopped before the delivery limit of 4")
				r.Terminate()
				w.Start("larger")
				time.Sleep(10 * time.Second)
				story.WantInOrder(w, large)
			}
			story.WantWholeBodies(w, 7*story.Block, large...)
			w.WantSettled()
		})
	}
}

// crowdOut starts a replica with room for 6 blocks, of which deferred messages take 5. After 2 s, another queue gets 2 more.
func crowdOut(w *world.World, ordering string, held []string) *world.Replica {
	w.Declare("other", nil)
	for _, id := range held {
		w.Script(id, world.Reply{Status: 503, Header: map[string][]string{"Retry-After": {"1"}}})
	}
	story.PublishSized(w, world.Queue, 5*story.Block/len(held), held...)
	r := story.StartWithRoom(w, 6, "QUEUES=orders,other", "RETRY_HOLD=2s", "FORWARD_BRAKE_AFTER=0",
		"QUEUE_ORDERS_ORDERING="+ordering, "QUEUE_ORDERS_"+world.RetryUnknown)
	time.Sleep(2 * time.Second)
	story.PublishSized(w, "other", 2*story.Block, "large")
	return r
}

func finishCrowd(w *world.World, ordering string, held []string) {
	for _, id := range held {
		w.Script(id, world.Reply{})
	}
	time.Sleep(20 * time.Second)
	story.WantWholeBodies(w, 2*story.Block, "large")
	if story.WantWholeBodies(w, 5*story.Block/len(held), held...); ordering == "queue" {
		story.WantInOrder(w, held)
	}
	w.WantFinished()
}

func TestLargeMessagesThatWaitMakeRoom(t *testing.T) {
	for name, c := range map[string]struct {
		ordering string
		messages int
		want     string // when the other queue's message is sent
	}{
		"behind a deferred one": {"queue", 4, "4s..5s"},
		"first of their keys":   {"key:message-id", 2, "6s..7s"},
		"paused":                {"queue", 1, "4s..5s"},
		"unordered":             {"none", 2, "4s..8s"},
	} {
		runCaseSerially(t, name, world.Options{}, func(t *testing.T, w *world.World) {
			held := world.IDs("held", c.messages)
			r := crowdOut(w, c.ordering, held)
			if name == "paused" {
				r.WantAdmin("POST /queues/orders/pause", 200)
			}
			if w.Until(9 * time.Second); len(w.Requests("large")) == 0 {
				t.Fatal("the other queue's message still waits")
			}
			w.WantDuration("the other queue's request", w.Requests("large")[0].At.Sub(w.Began), c.want)
			r.SetPaused(false)
			finishCrowd(w, c.ordering, held)
			returns := r.Metric(`rabbitonce_deliveries_total{outcome="returned",queue="orders"}`)
			w.Want(fmt.Sprint(returns, " returns are at most one each"), int(returns) <= c.messages, true)
		})
	}
}

// The held messages have no return left, so they cannot make room.
func TestSmallMessagesPassOneThatWaitsForMemory(t *testing.T) {
	world.RunSerially(t, world.Options{Environ: []string{"RABBITMQ_MANAGEMENT_URL=http://" + world.ManagementAddress}}, func(t *testing.T, w *world.World) {
		w.Broker.SetPolicy(fakebroker.Policy{Name: "p", Pattern: "^orders$", Definition: map[string]any{"delivery-limit": 0}})
		held, small := world.IDs("held", 2), world.IDs("small", 40)
		r := crowdOut(w, "queue", held)
		w.Until(10 * time.Second)
		const holder = "orders holds 0.6 MiB"
		r.WantState("waiting", "memory of queue other: no room for 0.2 MiB of the 0.8 MiB for large messages, "+holder)
		w.WantText("the page", story.StatusPageOf(r), "large message waits for memory", holder)
		w.WantLogged(1, "waiting", "queue=other", "part=memory")
		story.PublishSized(w, "other", 100, small...)
		w.Until(20 * time.Second)
		story.WantWholeBodies(w, 100, small...)
		w.Want("requests of the large message", len(w.Requests("large")), 0)
		finishCrowd(w, "queue", held)
		w.WantLogged(1, "up", "queue=other", "part=memory")
	})
}

func TestBatchesPrefetchNoMoreThanTheMemoryHolds(t *testing.T) {
	const chartsRoom = (57 << 20) / 2 / story.Block

	for settings, want := range map[string]int{"FORWARD_BATCH=1000": 1216, "FORWARD_BATCH=100": 800} {
		runCaseSerially(t, settings, world.Options{}.With(world.RetryUnknown), func(t *testing.T, w *world.World) {
			r := story.StartWithRoom(w, chartsRoom, settings)
			time.Sleep(time.Second)

			w.Want("the prefetch", r.Status().Queues[0].Prefetch, want)
		})
	}
}
