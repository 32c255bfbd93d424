package request

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

var (
	maintenancePage = world.Reply{Body: "<!DOCTYPE html><title>Back at noon</title>"}
	outOfStock      = world.Reply{Body: `{"error":"out of stock"}`}
)

// runUnderBothPolicies runs a test under the default policy, and under retry.
func runUnderBothPolicies(t *testing.T, settings []string, test func(*testing.T, *world.World)) {
	t.Helper()
	for name, policy := range map[string][]string{"default": nil, "retry": {world.RetryUnknown}} {
		world.RunCase(t, name, world.Options{Environ: append(policy, settings...)}, test)
	}
}

// deadLetterHeader returns a header of the first dead letter.
func deadLetterHeader(w *world.World, name string) string {
	for _, m := range w.Broker.Messages(world.DeadLetterQueue) {
		return fmt.Sprint(m.Headers["x-rabbitonce-"+name])
	}
	return ""
}

func TestAMaintenancePageLosesNothingOfABacklog(t *testing.T) {
	const longestPause = 5 * time.Minute // of the brake

	for name, c := range map[string]struct {
		hasWorked bool
		length    time.Duration
		mostDead  int
	}{
		"a minute":       {true, time.Minute, 25},
		"ten minutes":    {true, 10 * time.Minute, 30},
		"from the start": {false, 10 * time.Minute, 12},
	} {
		t.Run(name, func(t *testing.T) {
			runUnderBothPolicies(t, nil, func(t *testing.T, w *world.World) {
				r := w.Start("first")
				if c.hasWorked {
					w.Publish("before")
					time.Sleep(time.Second)
				}

				w.Handle(world.Always(maintenancePage))
				ids := world.IDs("order", 516)
				w.Publish(ids...)
				time.Sleep(c.length)

				gotPage := len(w.Requests(ids...))
				w.Want("the brake limits the dead letters", gotPage > 0 && gotPage <= c.mostDead, true)
				w.Want("dead letters", len(w.Broker.Messages(world.DeadLetterQueue)), gotPage)
				r.WantAdmin("GET /queues/orders/messages", http.StatusOK, "the answer is a web page", "Back at noon")

				w.Handle(world.Always(committed))
				pageEnded := time.Now()
				time.Sleep(longestPause + 10*time.Second)

				requests := w.Requests(ids...)
				w.Want("requests", len(requests), len(ids))
				t.Logf("%d dead letters; the queue resumed %v after the page", gotPage, requests[gotPage].At.Sub(pageEnded))

				var dead []string
				for _, request := range requests[:gotPage] {
					dead = append(dead, request.ID+" unknown-outcome")
				}
				w.WantFinished(dead...)
				r.WantState("consuming")
			})
		})
	}
}

func TestAHealthPathHoldsTheQueueThroughAMaintenancePage(t *testing.T) {
	for policy, deadLetters := range map[string][]string{"": {"a unknown-outcome"}, world.RetryUnknown: nil} {
		runWith204(t, policy, strings.Fields(policy+" FORWARD_STATUS_DONE="), func(w *world.World, f *front) {
			r := startProven(w)
			f.showPageToNextPosts(1)
			w.Publish("a")
			time.Sleep(time.Second)

			f.showPage()
			w.Publish("b")
			time.Sleep(10 * time.Minute)
			r.WantState("waiting", "something other than your service answers")

			f.intercept(nil)
			time.Sleep(5 * time.Second)
			w.WantRecord("b", dedup.StateDone)
			w.WantFinished(deadLetters...)
		})
	}
}

func TestAnApplicationThatAnswersWithPagesIsToldWhatToSet(t *testing.T) {
	const advice = "If the service did the work, set FORWARD_DONE_TEXT"

	runUnderBothPolicies(t, nil, func(_ *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Body: "<html><title>Thank you</title></html>"}))
		r := w.Start("first")
		w.Publish("a")
		time.Sleep(5 * time.Second)

		w.WantText("the dead letter's cause", deadLetterHeader(w, "error"), "the answer is a web page", advice)
		r.WantAdmin("GET /queues/orders/messages", http.StatusOK, "answered 200, but the answer is a web page", advice)

		r.Stop()
		w.Start("second", "FORWARD_DONE_TEXT=Thank")
		done := w.Command("dead-letters", "done", world.Queue, "--id", "a", "--reason", "unknown-outcome", "--yes")
		w.Want("the exit code after "+done.Stderr, done.Code, 0)

		w.Publish("a", "b")
		time.Sleep(5 * time.Minute)
		w.WantOnce("a", "b")
		w.WantFinished()
	})
}

func TestAFalseSuccessIsSentOnce(t *testing.T) {
	for name, settings := range map[string][]string{
		"with a claim":    nil,
		"without a claim": {"DEDUP_ID_FROM=header:none", "DEDUP_ON_MISSING_ID=forward"},
		"as long work":    {world.LongWork, "FORWARD_WORK_CONCURRENCY=1"},
	} {
		t.Run(name, func(t *testing.T) {
			runUnderBothPolicies(t, settings, func(_ *testing.T, w *world.World) {
				w.Handle(world.Always(outOfStock))
				w.Start("first")
				w.Publish("a", "b")
				time.Sleep(5 * time.Second)

				w.WantFinished("a unknown-outcome", "b unknown-outcome")
				w.WantText("the cause", deadLetterHeader(w, "error"), "the body of the answer reports an error")
				w.WantText("the response", deadLetterHeader(w, "response"), "out of stock")

				time.Sleep(10 * time.Minute)
				w.Want("requests", len(w.Requests()), 2)
			})
		})
	}
}

func TestAJobBehindEarlyOutputIsFollowed(t *testing.T) {
	runUnderBothPolicies(t, []string{world.LongWork}, func(_ *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Body: "\n"}))
		w.Start("first")
		w.Publish("a")
		time.Sleep(time.Minute)
		w.WantRecord("a", dedup.StateProcessing)

		w.Job("a", 1).WantReport("done", http.StatusNoContent)
		time.Sleep(5 * time.Minute)
		w.WantOnce("a")
		w.WantFinished()
	})
}

func TestALookupDecidesAboutAFalseSuccess(t *testing.T) {
	settings := []string{"FORWARD_ON_UNKNOWN=lookup", "FORWARD_LOOKUP_URL=http://" + world.ServiceAddress + "/lookup/{id}"}

	world.Run(t, world.Options{Environ: settings}, func(_ *testing.T, w *world.World) {
		w.Script("saved", maintenancePage)
		w.ScriptLookup("saved", committed)
		w.Script("missing", maintenancePage, committed)
		w.ScriptLookup("missing", world.Reply{Status: http.StatusNotFound})
		w.Start("first")
		w.Publish("saved", "missing")
		time.Sleep(5 * time.Minute)

		w.Want("requests for saved work", len(w.Requests("saved")), 1)
		w.Want("requests for missing work", len(w.Requests("missing")), 2)
		w.WantFinished()
	})
}

func TestAnErrorIsAValidReply(t *testing.T) {
	runUnderBothPolicies(t, []string{"REPLY_TO=replies.*"}, func(_ *testing.T, w *world.World) {
		story.StartReplying(w)
		w.Handle(world.Always(outOfStock))
		w.Script("call with a page", maintenancePage)

		story.CallWith(w, story.ReplyQueue, "call", "call with a page")
		w.Publish("no call")
		time.Sleep(10 * time.Minute)

		w.Want("answered calls", story.AnsweredCalls(w), []string{"call"})
		w.Want("the reply", string(w.Broker.Messages(story.ReplyQueue)[0].Body), outOfStock.Body)
		w.Want("requests", len(w.Requests()), 3)
		w.WantDeadLetters("call with a page unknown-outcome", "no call unknown-outcome")
	})
}

func TestSourceCodeReachesNoOperator(t *testing.T) {
	const password = "hunter2"

	for name, settings := range map[string][]string{
		"by default":         nil,
		"if only 204 counts": {"FORWARD_STATUS_DONE=204"},
		"with batches":       {"FORWARD_BATCH=10", world.RetryUnknown},
	} {
		world.RunCase(t, name, world.Options{Environ: append(settings, "LOG_LEVEL=debug")}, func(_ *testing.T, w *world.World) {
			w.Handle(world.Always(world.Reply{Body: `<?php connect("` + password + `");`}))
			r := w.Start("first")
			w.Publish("a")
			time.Sleep(10 * time.Minute)

			w.WantFinished("a unknown-outcome")
			w.WantText("the response", deadLetterHeader(w, "response"), "PHP source code")

			shown := []string{fmt.Sprint(w.Logs()), r.Admin("GET /queues/orders/messages").Body, deadLetterHeader(w, "response")}
			w.Want("shows the password", slices.ContainsFunc(shown, func(text string) bool { return strings.Contains(text, password) }), false)
		})
	}
}
