package options

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/status"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func withAction(status int, action string) world.Reply {
	return world.Reply{Status: status, Header: http.Header{"Delivery-Action": {action}}}
}

func TestEachMessageOfABatchHasItsOutcome(t *testing.T) {
	story.RunBatches(t, "listed", story.BatchOptions(), func(w *world.World, r *world.Replica) {
		story.ListOutcomes(w, "defers=defer", "fails=fail", "rejected=reject", "omitted=", "lost=")
		story.PublishTogether(w, "done", "defers", "fails", "rejected", "omitted", "lost")
		time.Sleep(2 * time.Minute)
		story.WantBatches(w, "done defers fails rejected omitted lost @11s", "defers#2 @11.8s..12s", "fails#2 @11.8s..12s",
			"omitted#2! @72s..73s", "lost#2! @72s..73s")
		w.WantFinished("rejected rejected")
		headers := w.Broker.Messages(world.DeadLetterQueue)[0].Headers
		w.WantText("the dead letter's response", fmt.Sprintf("%s", headers["x-rabbitonce-response"]), `{"key":"rejected","outcome":"reject"}`)
		w.Want("the response", strings.Contains(fmt.Sprintf("%s", headers["x-rabbitonce-response"]), "defers"), false)

		r.WantMetric(`rabbitonce_request_seconds_count`, 7)
		r.WantMetric(story.UnknownOutcomes, 1)
		for outcome, n := range map[string]float64{"done": 7, "defer": 1, "fail": 1, "reject": 1, "unknown": 2, "unreachable": 0} {
			r.WantMetric(`rabbitonce_batch_messages_total{outcome="`+outcome+`"}`, n)
		}
		q := r.Status().Queues[0]
		w.Want("status", *q.Batches, status.Batches{Limit: 10, LoweredTo: 3, Requests: 7, Messages: 12})
		w.Want("counts", []uint64{q.Counts["done"], q.Counts["deferred"], q.Counts["failed"], q.Counts["unknown"]}, []uint64{7, 1, 1, 2})
	})
}

// The service may have done the work of some, so each is repeated alone and flagged, after the deadline.
func TestAnswersThatLeaveABatchUnknown(t *testing.T) {
	for name, reply := range map[string]world.Reply{
		"a bare 200":            {},
		"Delivery-Action: done": withAction(200, "done"),
		"PHP's displayed error": {Body: "<br />\n<b>Fatal error</b>:  Uncaught Exception"},
		"contradictory":         {Body: `[{"key":"a","outcome":"done"},{"key":"a","outcome":"fail"},{"key":"b","outcome":"ok"}]`},
		"over 1 MiB":            {Body: `[{"key":"a","outcome":"done"},` + strings.Repeat(" ", 1<<20) + `{"key":"b","outcome":"done"}]`},
		"500":                   {Status: 500},
		"422":                   {Status: 422},
		"503":                   story.RetryAfter(503, "1"),
		"no answer":             {Drop: true},
		"timeout":               {Hang: true},
	} {
		story.RunBatches(t, name, story.BatchOptions(), func(w *world.World, _ *world.Replica) {
			answerBatches(w, reply)
			story.PublishTogether(w, "a", "b")
			time.Sleep(2 * time.Minute)
			story.WantBatches(w, "a b @11s", "a#2! @72s..73s", "b#2! @72s..73s")
			w.WantFinished()
		})
	}
}

func TestAnAnswerMayHaveAMebibyte(t *testing.T) {
	story.RunBatches(t, "just below", story.BatchOptions(), func(w *world.World, _ *world.Replica) {
		answerBatches(w, world.Reply{Body: `[{"key":"a","outcome":"done"},` + strings.Repeat(" ", 1<<20-100) + `{"key":"b","outcome":"done"}]`})
		story.PublishTogether(w, "a", "b")
		time.Sleep(2 * time.Second)
		story.WantBatches(w, "a b")
		w.WantFinished()
	})
}

// With two attempts, the one that fails alone shows that the batch was not counted.
func TestARefusedBatchIsSentAgainOneByOne(t *testing.T) {
	for name, reply := range map[string]world.Reply{"413": {Status: 413}, "fail": withAction(500, "fail"), "reject": withAction(200, "reject")} {
		story.RunBatches(t, name, story.BatchOptions("RETRY_MAX_ATTEMPTS=2"), func(w *world.World, _ *world.Replica) {
			answerBatches(w, reply, "b#2=fail", "c#2=reject")
			expiring := world.Message("d")
			expiring.Expiration = "60000" // other retries of it go through a wait queue
			story.PublishTogether(w, "a", "b", "c")
			w.PublishTo(world.Queue, expiring)
			time.Sleep(time.Minute)
			story.WantBatches(w, "a b c d @11s", "a#2 @11s", "b#2 @11s", "c#2 @11s", "d#2 @11s", "b#3")
			w.WantFinished("c rejected")
			w.WantLogged(1, "the service refused a batch")
			w.Want("the hint is for 413", strings.Contains(fmt.Sprint(w.Logged("the service refused a batch")), "1 MB"), name == "413")
		})
	}
}

func TestADeferredBatchTravelsTogetherAgain(t *testing.T) {
	story.RunBatches(t, "Delivery-Action: defer", story.BatchOptions(), func(w *world.World, _ *world.Replica) {
		reply := withAction(503, "defer")
		reply.Header.Set("Retry-After", "2")
		answerBatches(w, reply)
		story.PublishTogether(w, "a", "b")
		w.Until(12500 * time.Millisecond)
		story.ListOutcomes(w)
		story.OccupySlot(w)
		time.Sleep(time.Minute)
		w.Want("entries", story.SentEntries(w), []string{"a", "a#2", "b", "b#2"})
		w.Want("sizes", batchSizes(w), []int{2, 2})
		w.WantFinished()
	})
}

func TestALoneMessageKeepsTheMeaningOfStatuses(t *testing.T) {
	story.RunBatches(t, "at once", story.BatchOptions(), func(w *world.World, _ *world.Replica) {
		story.HandleBatches(w, func(entries []story.BatchEntry) world.Reply {
			if status := map[string]int{"a": 500, "a#2": 503, "a#3": 200, "a#4!": 422}[entries[0].String()]; status > 0 {
				return world.Reply{Status: status}
			}
			return story.Listed(entries)
		})
		w.Publish("a")
		time.Sleep(2 * time.Minute)
		story.WantBatches(w, "a @10s", "a#2", "a#3", "a#4!")
		w.WantFinished("a rejected")
		request := w.Requests()[1]
		w.Want("headers", []string{request.Header.Get("Content-Type"), request.Header.Get("RabbitMQ-Queue"), request.ID, request.Header.Get("Delivery-Attempt")},
			[]string{"application/json", "orders", "", ""})
	})
}

func TestAHandlerWithoutBatchesLosesNothing(t *testing.T) {
	world.Run(t, story.BatchOptions("FORWARD_CONCURRENCY=4"), func(_ *testing.T, w *world.World) {
		w.Publish(world.IDs("m", 50)...)
		r := w.Start("first")
		time.Sleep(10 * time.Second)
		if sizes := fmt.Sprint(batchSizes(w)); sizes != "[1 1 1]" && sizes != "[1 1 1 1]" {
			w.Want("sizes", sizes, "three or four lone messages")
		}
		r.WantMetric(`rabbitonce_deliveries_total{outcome="done"}`, 0)
		w.WantText("the page", story.StatusPageOf(r), "unset FORWARD_BATCH")
		r.Stop()
		fixed := w.Start("second", "FORWARD_BATCH=0")
		time.Sleep(3 * time.Minute)
		fixed.WantMetric(`rabbitonce_deliveries_total{outcome="done"}`, 50)
		w.WantFinished()
	})
}

func TestAHandlerThatRejectsListsIsNamed(t *testing.T) {
	world.Run(t, story.BatchOptions(), func(_ *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Status: 422}))
		w.Publish(world.IDs("m", 50)...)
		r := w.Start("first")
		time.Sleep(5 * time.Second)
		r.WantMetric(`rabbitonce_dead_letters_total`, 3)
		w.WantText("the page", story.StatusPageOf(r), "expects single messages, unset FORWARD_BATCH")
	})
}

func TestAPoisonMessageSpoilsOneBatch(t *testing.T) {
	story.RunBatches(t, "500", story.BatchOptions("RETRY_MAX_ATTEMPTS=3", "RETRY_BACKOFF=10s"), func(w *world.World, _ *world.Replica) {
		story.HandleBatches(w, func(entries []story.BatchEntry) world.Reply {
			if strings.Contains(fmt.Sprint(entries), "poison") {
				return world.Reply{Status: 500}
			}
			return story.Listed(entries)
		})
		story.PublishTogether(w, "a", "poison", "b")
		time.Sleep(3 * time.Minute)
		story.WantBatches(w, "a poison b", "a#2!", "b#2!", "poison#2!", "poison#3!")
		w.WantFinished("poison attempts-exhausted")
	})
}

// Through a wait queue, only the record knows that it has failed.
func TestAClaimRevealsThatAMessageMustTravelAlone(t *testing.T) {
	story.RunBatches(t, "failed", story.BatchOptions("RETRY_BACKOFF=10s"), func(w *world.World, _ *world.Replica) {
		story.ListOutcomes(w, "failed=fail")
		w.Publish("failed")
		w.Await("the move", func() bool { return len(story.IDsInQueue(w, "orders.wait.10s")) == 1 })
		time.Sleep(9500 * time.Millisecond)
		story.PublishTogether(w, "a", "b")
		time.Sleep(time.Minute)
		story.WantBatches(w, "failed", "a b", "failed#2")
		w.WantFinished()
	})
}
