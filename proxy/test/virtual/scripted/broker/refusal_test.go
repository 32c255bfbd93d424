package broker

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/dedup"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

var unbraked = world.Options{Environ: []string{"FORWARD_BRAKE_AFTER=0"}}

// runWithRefusedDeadLetters has a service that rejects every message, and a dead-letter queue that is full.
func runWithRefusedDeadLetters(t *testing.T, test func(w *world.World, makeRoom func())) {
	t.Helper()
	world.Run(t, unbraked, func(_ *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Status: 422, Body: "no\xff"}))
		test(w, story.BlockDeadLetterQueue(w))
	})
}

func TestRefusedDeadLettersLeaveHalfThePrefetchFree(t *testing.T) {
	runWithRefusedDeadLetters(t, func(w *world.World, makeRoom func()) {
		w.Publish(world.IDs("m", 16)...)
		r := w.Start("first", "PREFETCH=16")
		w.Until(4 * time.Second)
		w.Want("queues within RETRY_HOLD", w.Broker.Queues(), []string{world.Queue, world.DeadLetterQueue})
		r.WantState("waiting", "at its length limit")
		w.Until(20 * time.Second)
		w.WantQueue("orders.wait.30s", 8, 0)
		w.Publish("late")
		time.Sleep(100 * time.Millisecond)
		w.WantQueue("orders.wait.30s", 9, 0)
		w.Want("the late one stays", slices.Contains(story.IDsInQueue(w, world.Queue), "late"), true)
		makeRoom()
		w.Until(2 * time.Minute)
		w.WantQueue(world.DeadLetterQueue, 17, 0)
		w.Want("requests", len(w.Requests()), 17)
		w.WantSettled()
	})
}

// The copy may return to another replica, and this one then has no dead letter that could succeed.
func TestARefusedDeadLetterLeavesBeforeTheConsumerTimeoutAndIsNotReportedForEver(t *testing.T) {
	runWithRefusedDeadLetters(t, func(w *world.World, _ func()) {
		w.Publish("a")
		r := w.Start("first")
		w.Until(5*time.Minute - time.Second)
		w.WantQueue(world.Queue, 0, 1)
		w.Until(6 * time.Minute)
		w.WantQueue("orders.wait.2m", 1, 0)
		r.SetPaused(true)
		w.Until(7 * time.Minute)
		r.WantMetric("rabbitonce_dead_letter_publishing_up", 0)
		w.Until(8 * time.Minute)
		r.WantMetric("rabbitonce_dead_letter_publishing_up", 1)
	})
}

func TestARefusedDeadLetterThatAnotherReplicaPublishesIsNotReportedForEver(t *testing.T) {
	runWithRefusedDeadLetters(t, func(w *world.World, makeRoom func()) {
		w.Publish("a")
		first := w.Start("first")
		w.Until(4 * time.Second)
		first.WantMetric("rabbitonce_dead_letter_publishing_up", 0)

		first.SetPaused(true) // requeues the message, as a lost connection does
		w.Until(10 * time.Second)
		makeRoom()
		w.Start("second")
		w.Until(15 * time.Second)
		w.WantQueue(world.DeadLetterQueue, 1, 0)

		first.SetPaused(false)
		w.Until(time.Minute)
		first.WantMetric("rabbitonce_dead_letter_publishing_up", 1)
	})
}

func TestARefusedDeadLetterThatComesBackIsStillReported(t *testing.T) {
	runWithRefusedDeadLetters(t, func(w *world.World, _ func()) {
		w.Publish("a")
		r := w.Start("first")
		w.Until(4 * time.Second)

		r.SetPaused(true)
		w.Until(10 * time.Second)
		r.SetPaused(false)

		for range 60 {
			time.Sleep(time.Second)
			r.WantMetric("rabbitonce_dead_letter_publishing_up", 0)
		}
	})
}

// refusalCase is a reason for a dead letter.
type refusalCase struct {
	id, setting string
	status      int
}

// deadLetterAfter returns what is left of a message whose dead letter was refused for so long, with a restart meanwhile, and
// whether a dead record is kept.
func (c refusalCase) deadLetterAfter(t *testing.T, refusal time.Duration, restart ...string) (left []fakebroker.Message, requests int, kept bool) {
	t.Helper()
	options := unbraked
	dead := map[string]bool{}
	options.Written = func(change dedup.Written) {
		dead[change.Key] = change.Record != nil && change.Record.State == dedup.StateDead
	}
	world.RunSerially(t, options, func(_ *testing.T, w *world.World) {
		makeRoom := story.BlockDeadLetterQueue(w)
		w.Script("taken", world.Reply{})
		w.Publish("taken")
		w.Handle(world.Always(world.Reply{Status: c.status, Body: "no\xff"}))
		r := w.Start("first", strings.Fields(c.setting)...)
		w.Until(time.Second)
		w.PublishTo(world.Queue, amqp.Publishing{MessageId: c.id, Body: []byte("body"), Expiration: "1000", Headers: amqp.Table{"a": int32(1)}})
		if refusal > 0 {
			w.Until(25 * time.Second)
			w.WantQueue(world.Queue, 0, 0) // a crash would lose a message that can expire
			r.Stop()
			w.Start("second", append(restart, strings.Fields(c.setting)...)...)
			w.Until(refusal)
		}
		makeRoom()
		time.Sleep(2 * time.Minute)
		w.WantSettled()
		left, requests = w.Broker.Messages(world.DeadLetterQueue), len(w.Requests())
		for _, m := range left {
			delete(m.Headers, "x-rabbitonce-dead-at")
			m.Headers["x-rabbitonce-dead-id"] = m.Headers["x-rabbitonce-dead-id"] != nil
		}
	})
	return left, requests, slices.Contains(slices.Collect(maps.Values(dead)), true)
}

func TestARefusedDeadLetterEndsAsItWouldHaveAtOnce(t *testing.T) {
	for name, c := range map[string]refusalCase{
		"rejected":   {"a", "ORDERING=none", 422},
		"ordered":    {"a", "ORDERING=queue " + world.RetryUnknown, 422},
		"ID by hash": {"", "DEDUP_ON_MISSING_ID=hash", 422},
		"unknown":    {"a", "FORWARD_ON_UNKNOWN=deadletter", 502},
		"conflict":   {"taken", "ORDERING=none", 200},
		"missing ID": {"", "ORDERING=none", 422},
		"unclaimed":  {"", "DEDUP_ON_MISSING_ID=forward", 400},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			want, wantRequests, wantKept := c.deadLetterAfter(t, 0)
			late, requests, kept := c.deadLetterAfter(t, 90*time.Second)
			withoutRecord, moreRequests, _ := c.deadLetterAfter(t, 90*time.Second, "DEDUP_PREFIX=empty")
			must.Equal(t, "dead letters at once", 1, len(want))
			must.Equal(t, "late dead letters", slices.Concat(want, want), slices.Concat(late, withoutRecord))
			must.Equal(t, "requests, and whether the record is kept", []any{wantRequests, wantRequests, wantKept}, []any{requests, moreRequests, kept})
		})
	}
}

func TestADeadLetterThatNoQueueAcceptsKeepsItsRecordAndLetsItsSuccessorStart(t *testing.T) {
	runWithRefusedDeadLetters(t, func(w *world.World, _ func()) {
		remove := story.SpoilWaitQueue(w, "orders.wait.30s")
		w.Script("next", world.Reply{})
		w.Publish("a", "next")
		r := w.Start("first", "ORDERING=queue", world.RetryUnknown, "DEDUP_RETENTION=2m", "RETRY_MAX_AGE=30s", "RETRY_BACKOFF=30s")
		w.Until(6 * time.Minute)
		w.WantRequests("a #1 422", "next #1 200 @5s..15s")
		w.WantRecord("a", dedup.StateDead)
		w.WantQueue(world.Queue, 0, 1)
		r.WantMetric("rabbitonce_dead_letter_publishing_up", 0)
		r.WantMetric("rabbitonce_wait_queue_publishing_up", 0)
		remove()
		w.Await("the move", func() bool { return len(w.Broker.Messages("orders.wait.30s")) > 0 })
	})
}

// An older replica leaves the verdict in the dead letter that it publishes.
func TestAVerdictHoldsOnlyUntilARedrive(t *testing.T) {
	const header = "x-rabbitonce-parked-verdict"
	runWithRefusedDeadLetters(t, func(w *world.World, makeRoom func()) {
		w.Publish("a")
		w.Start("first", "PREFETCH=1", "FORWARD_CONCURRENCY=1")
		w.Until(20 * time.Second)
		verdict := w.Broker.Messages("orders.wait.30s")[0].Headers[header].(string)
		makeRoom()
		w.Handle(nil)
		dead := &broker.Delivery{MessageId: "redriven", Headers: amqp.Table{header: verdict}}
		w.PublishTo(world.Queue, republish.DelayedCopy(dead, time.Now()))
		for id, value := range map[string]any{"shovelled": verdict, "unreadable": "{", "number": int32(1)} {
			w.PublishTo(world.Queue, amqp.Publishing{MessageId: id, Headers: amqp.Table{header: value}})
		}
		w.Until(time.Minute)
		w.WantRequests("a #1 422", "redriven #1 200", "shovelled #1 200", "unreadable #1 200", "number #1 200")
		for _, r := range w.Requests() {
			w.Want("the verdict in a request", r.Header.Get("RabbitMQ-Header-"+header)+r.Header.Get("RabbitMQ-Headers"), "")
		}
	})
}

func TestFullDeadLetterQueueHoldsOnlyItsOwnMessages(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{"FORWARD_BRAKE_AFTER=0"}}, func(t *testing.T, w *world.World) {
		w.Declare(world.DeadLetterQueue, amqp.Table{"x-queue-type": "classic", "x-overflow": "reject-publish"})
		w.Broker.SetPolicy(fakebroker.Policy{Name: "full", Pattern: "dead$", Definition: map[string]any{"max-length": 1}})
		w.Handle(world.Always(world.Reply{Status: 400}))
		w.Script("good", world.Reply{})
		r := w.Start("first")
		w.Publish("a", "b", "c")
		w.Until(time.Minute)
		w.Publish("good")
		time.Sleep(time.Second)
		r.WantState("waiting", "length limit")
		w.WantQueue(world.Queue, 0, 2)
		w.Broker.ClearPolicy("full", false)
		time.Sleep(15 * time.Second)
		r.WantState("consuming")
		w.WantRequests("a #1 400", "b #1 400", "c #1 400", "good #1 200 @1m")
		w.WantFinished("a rejected", "b rejected", "c rejected")
	})
}

// The broker keeps the copy, but the publisher's connection is lost before the confirm.
func TestMessageIsNotAckedWithoutTheConfirmOfItsCopy(t *testing.T) {
	for name, status := range map[string]int{"dead letter": 400, "wait queue": 500} {
		t.Run(name, func(t *testing.T) {
			slow := fakebroker.Options{CommitTime: func() time.Duration { return time.Second }}
			world.Run(t, world.Options{Broker: slow}.With(world.Fails500), func(t *testing.T, w *world.World) {
				w.Script("a", world.Reply{Status: status}, world.Reply{})
				r := w.Start("first", "RETRY_BACKOFF=30s")
				w.Until(time.Second)
				consuming := w.Net.Legs("first", world.BrokerAddress)
				w.PublishTo(world.Queue, world.Message("a"))
				w.Await("a copy is published", func() bool { return w.Broker.Uncommitted() > 0 })
				time.Sleep(time.Second / 2)
				w.WantQueue(world.Queue, 0, 1)
				for _, leg := range w.Net.Legs("first", world.BrokerAddress) {
					if !slices.Contains(consuming, leg) {
						leg.Cut()
					}
				}
				w.Until(2 * time.Minute)
				if w.WantSettled(); status == 500 {
					w.WantRequests("a #1 500", "a #2 200")
					r.WantMetric(`rabbitonce_deliveries_total{outcome="duplicate"}`, 1)
					w.WantDeadLetters()
					return
				}
				w.WantRequests("a #1 400")
				w.WantDeadLetters("a rejected", "a rejected")
				both := w.Broker.Messages(world.DeadLetterQueue)
				w.Want("the second dead-id", both[len(both)-1].Headers["x-rabbitonce-dead-id"], both[0].Headers["x-rabbitonce-dead-id"])
			})
		})
	}
}
