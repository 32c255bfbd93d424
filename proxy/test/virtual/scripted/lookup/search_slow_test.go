package lookup

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/world"
)

// lastCoveredCommit is just short of the four minutes after a slow request's start that the manual promises.
const lastCoveredCommit = 4*time.Minute - time.Second

// lockOnce lets the first request for the ID "late" end with a reply, and commit so long after its start.
func (a *searchApp) lockOnce(reply world.Reply, commitAfter time.Duration) {
	a.w.Handle(func(r world.Request) world.Reply {
		if r.ID != "late" || r.Earlier > 0 {
			return a.post(r)
		}
		time.AfterFunc(commitAfter, func() { a.store(r) })
		return reply
	})
}

func TestTheLateCommitOfASlowRequestIsNotRepeated(t *testing.T) {
	hangs := world.Reply{Hang: true}
	after := func(delay time.Duration, status int) world.Reply { return world.Reply{Delay: delay, Status: status} }

	endings := map[string]struct {
		reply     world.Reply
		meanwhile func(w *world.World, sender *world.Replica) // runs 15 seconds into the request
	}{
		"timeout":           {reply: hangs},
		"503":               {reply: after(30*time.Second, http.StatusServiceUnavailable)},
		"504":               {reply: after(10*time.Second, http.StatusGatewayTimeout)},
		"524":               {reply: after(59*time.Second, 524)},
		"408":               {reply: after(30*time.Second, http.StatusRequestTimeout)},
		"429":               {reply: after(10*time.Second, http.StatusTooManyRequests)},
		"listed error":      {reply: after(30*time.Second, http.StatusInternalServerError)},
		"connection closed": {reply: world.Reply{Delay: 10 * time.Second, Drop: true}},
		"shutdown":          {hangs, func(_ *world.World, sender *world.Replica) { sender.Stop() }},
		"pause":             {hangs, func(_ *world.World, sender *world.Replica) { pauseFor(sender, time.Minute) }},
		"store down": {hangs, func(w *world.World, _ *world.Replica) {
			w.SetStoreDown(true)
			time.Sleep(40 * time.Second)
			w.SetStoreDown(false)
		}},
		"retry-now": {hangs, func(w *world.World, _ *world.Replica) {
			time.Sleep(time.Minute)
			w.Want("exit code of retry-now", w.Command("retry-now", world.Queue).Code, 0)
		}},
	}

	for name, ending := range endings {
		for _, ordering := range []string{"ORDERING=none", "ORDERING=queue"} {
			runSearch(t, name+", "+ordering, func(w *world.World, app *searchApp) {
				settings := slices.Concat(atDefaultTimes, soap.settings, []string{ordering, "SHUTDOWN_GRACE=10s"})
				replicas := map[string]*world.Replica{"first": app.startWithWitness(settings...)}
				replicas["second"] = w.Start("second", settings...)

				app.lockOnce(ending.reply, lastCoveredCommit)
				w.Publish("late", "late", "late")
				request := w.AwaitRequest("late", 1)

				time.Sleep(15 * time.Second)
				if ending.meanwhile != nil {
					ending.meanwhile(w, replicas[request.Replica])
				}
				time.Sleep(time.Until(request.At.Add(lastCoveredCommit + 30*time.Second)))

				w.Want("requests", len(w.Requests("late")), 1)
				app.wantExact("late")
			})
		}
	}
}

// The other replica reaches the store first, and takes the expired claim over.
func TestAStoreOutageDoesNotShortenTheWaitForALateCommit(t *testing.T) {
	for name, c := range map[string]struct {
		senderLags  time.Duration
		commitAfter time.Duration
		requests    int
	}{
		"the sender returns a moment later": {5 * time.Second, lastCoveredCommit, 1},
		"the sender stays cut off":          {3 * time.Minute, lastCoveredCommit, 1},
		"the work is never saved":           {3 * time.Minute, time.Hour, 2},
	} {
		runSearch(t, name, func(w *world.World, app *searchApp) {
			app.startWithWitness(atDefaultTimes...)
			app.lockOnce(world.Reply{Hang: true}, c.commitAfter)
			w.Publish("late")
			request := w.AwaitRequest("late", 1)
			w.Start("second", atDefaultTimes...)

			time.Sleep(15 * time.Second)
			w.SetStoreDown(true)
			time.Sleep(time.Minute)
			w.SetStore(world.StoreUp, "second")
			w.Publish("late", "late")
			time.Sleep(c.senderLags)
			w.SetStoreDown(false)
			time.Sleep(time.Until(request.At.Add(10 * time.Minute)))

			if c.requests > 1 { // the sender has recorded its slow request, unless a takeover has resent it first
				w.Command("redrive", world.Queue, "--reason", "unknown-outcome")
				time.Sleep(10 * time.Second)
			}

			w.Want("requests", len(w.Requests("late")), c.requests)
			app.wantExact("late")
		})
	}
}

func TestASlowDeferralKeepsItsRightsInAnOrderedQueue(t *testing.T) {
	slow := world.Reply{Status: http.StatusTooManyRequests, Delay: 10 * time.Second}
	saved := world.Reply{Status: http.StatusNoContent}

	runSearch(t, "it does not exhaust the attempts", func(w *world.World, app *searchApp) {
		app.startWithWitness("ORDERING=queue", "FORWARD_TIMEOUT=11s", "RETRY_MAX_ATTEMPTS=1")
		w.Script("a", slow, slow, slow, saved)
		w.Publish("a")
		time.Sleep(3 * time.Minute)

		w.Want("requests", len(w.Requests("a")), 4)
		w.WantFinished()
	})

	runSearch(t, "its Retry-After is obeyed", func(w *world.World, app *searchApp) {
		app.startWithWitness("ORDERING=queue", "FORWARD_TIMEOUT=11s")
		asksForTime := slow
		asksForTime.Header = http.Header{"Retry-After": {"100"}}
		w.Script("a", asksForTime, saved)
		w.Publish("a")
		time.Sleep(2 * time.Minute)

		w.WantDuration("the resend", w.AwaitRequest("a", 2).At.Sub(w.Requests("a")[0].At), "110s..115s")
	})
}

func TestWorkThatTheEarlySearchFindsIsRecordedBeforeTheAck(t *testing.T) {
	runSearch(t, "the store fails during the search", func(w *world.World, app *searchApp) {
		app.startWithWitness("ORDERING=queue")
		app.lockOnce(world.Reply{Hang: true}, time.Second)
		w.Publish("late")
		mark := w.AwaitRequest("late", 1).Header.Get("X-Ref")

		app.set(searchFaults{replace: func(query string) *world.Reply {
			if query == mark {
				w.SetStoreDown(true)
			}
			return nil
		}})
		time.Sleep(10 * time.Second)
		w.WantQueue(world.Queue, 0, 1)

		app.set(searchFaults{})
		w.SetStoreDown(false)
		time.Sleep(10 * time.Second)
		app.wantExact("late")
	})
}

func TestAMessageThatExpiresOutlivesTheWaitForALateCommit(t *testing.T) {
	runSearch(t, "the work is never saved", func(w *world.World, app *searchApp) {
		app.startWithWitness(atDefaultTimes...)
		app.lockOnce(world.Reply{Hang: true}, time.Hour)
		w.PublishTo(world.Queue, amqp.Publishing{MessageId: "late", Body: []byte("order"), Expiration: "5000"})
		time.Sleep(5 * time.Minute)

		w.WantFinished("late unknown-outcome")

		retryOnlyDeadLetter(w)
		app.wantExact("late")
	})
}

func pauseFor(r *world.Replica, duration time.Duration) {
	r.SetPaused(true)
	time.Sleep(duration)
	r.SetPaused(false)
}

// The manual states these times. No resend comes before the request's deadline.
func TestHowLongAnUnknownOutcomeHoldsAnOrderedQueue(t *testing.T) {
	const never = time.Hour
	hangs := world.Reply{Hang: true}

	for name, c := range map[string]struct {
		reply       world.Reply
		commitAfter time.Duration
		settings    []string
		requests    int
		held        string
	}{
		"slow, and saved by the deadline": {hangs, 55 * time.Second, nil, 1, "61s..63s"},
		"slow, and saved later":           {hangs, 90 * time.Second, nil, 1, "241s..243s"},
		"slow, and never saved":           {hangs, never, nil, 2, "241s..243s"},
		"a prompt error":                  {world.Reply{Status: 504, Delay: 9 * time.Second}, never, nil, 2, "61s..63s"},
		"a prompt error, and saved later": {world.Reply{Status: 502, Delay: 5 * time.Second}, 59 * time.Second, nil, 1, "61s..63s"},
		"a short timeout":                 {hangs, never, []string{"FORWARD_TIMEOUT=5s"}, 2, "21s..23s"},
		"a long timeout":                  {hangs, never, []string{"FORWARD_TIMEOUT=2m"}, 2, "301s..303s"},
		"a longer backoff":                {hangs, never, []string{"RETRY_BACKOFF=5m"}, 2, "300s..361s"},
	} {
		runSearch(t, name, func(w *world.World, app *searchApp) {
			app.startWithWitness(slices.Concat(atDefaultTimes, c.settings, []string{"ORDERING=queue"})...)
			app.lockOnce(c.reply, c.commitAfter)
			w.Publish("late", "good")
			time.Sleep(365 * time.Second)

			w.WantDuration("the wait of the next message", w.AwaitRequest("good", 1).At.Sub(w.Requests("late")[0].At), c.held)
			w.Want("requests", len(w.Requests("late")), c.requests)
			app.wantExact("late", "good")
		})
	}
}

func TestASlowRequestWhoseWorkIsSavedEndsAtItsDeadline(t *testing.T) {
	for name, settings := range map[string][]string{"through a wait queue": nil, "at a rate": {"FORWARD_RATE=2"}} {
		runSearch(t, name, func(w *world.World, app *searchApp) {
			r := app.startWithWitness(slices.Concat(atDefaultTimes, settings)...)
			app.lockOnce(world.Reply{Status: http.StatusGatewayTimeout, Delay: 12 * time.Second}, 50*time.Second)
			w.Publish("late")
			time.Sleep(70 * time.Second)

			app.wantExact("late")
			r.WantMetric(`rabbitonce_duplicates_total`, 0)
		})
	}
}

func TestANodeThatAnswers504MakesDeadLettersOnlyIfItIsSlow(t *testing.T) {
	for delay, endsWithin := range map[time.Duration]time.Duration{0: 80 * time.Second, 30 * time.Second: 6 * time.Minute} {
		runSearch(t, "after "+delay.String(), func(w *world.World, app *searchApp) {
			app.startWithWitness(slices.Concat(atDefaultTimes, soap.settings)...)
			w.Handle(func(r world.Request) world.Reply {
				if r.Earlier == 0 && strings.HasPrefix(r.ID, "unlucky") {
					return world.Reply{Status: http.StatusGatewayTimeout, Delay: delay}
				}
				return app.post(r)
			})

			var ids []string
			for i := range 10 {
				ids = append(ids, fmt.Sprint("unlucky-", i), fmt.Sprint("lucky-", i))
			}
			w.Publish(ids...)
			time.Sleep(endsWithin)

			if delay > 0 {
				w.WantQueue(world.DeadLetterQueue, 10, 0)
				retryUnknownOutcomes(w)
				time.Sleep(10 * time.Second)
			}
			app.wantExact(ids...)
		})
	}
}

func TestOnlyASearchLengthensTheWaitAfterASlowRequest(t *testing.T) {
	world.Run(t, world.Options{}.With(world.RetryUnknown), func(_ *testing.T, w *world.World) {
		w.Script("a", world.Reply{Hang: true}, world.Reply{Status: http.StatusNoContent})
		w.Start("first")
		w.Publish("a")
		time.Sleep(70 * time.Second)

		w.WantRequests("a #1 unanswered", "a #2 flagged 204 +61s..63s")
	})
}
