package request

import (
	"encoding/json"
	"net/http"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/dedup"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// A request's deadline is FORWARD_TIMEOUT and a second after its claim.
func TestRetries(t *testing.T) {
	story.RunCourses(t, []string{world.Fails500}, map[string]story.Course{
		"failures follow the backoff": {
			Posts:    []world.Reply{{Status: 500}, {Status: 500}, {}},
			Requests: []string{"a #1 500 @0s", "a #2 500 +800ms..1s", "a #3 200 +4s..5s"},
		},
		"deferrals use no attempt and follow Retry-After": {
			Settings: []string{"RETRY_MAX_ATTEMPTS=1"},
			Posts:    []world.Reply{story.RetryAfter(503, "2"), story.RetryAfter(503, "3"), {}},
			Requests: []string{"a #1 503", "a #2 503 +2s..2.4s", "a #3 200 +3s..3.6s"},
		},
		"Retry-After may be a date": {
			Posts:    []world.Reply{story.RetryAfter(429, "Sat, 01 Jan 2000 00:00:04 GMT"), {}},
			Requests: []string{"a #1 429", "a #2 200 @4s..4.8s"},
		},
		"attempts are exhausted": {
			Settings: []string{"RETRY_MAX_ATTEMPTS=3"},
			Posts:    []world.Reply{{Status: 500, Body: "out of order"}},
			Requests: []string{"a #1 500", "a #2 500", "a #3 500"},
			Reason:   "attempts-exhausted", Headers: amqp.Table{"response": "out of order", "attempts": int64(3)},
		},
		"a timeout is repeated after its deadline, FORWARD_UNKNOWN_MAX times": {
			Settings: []string{"FORWARD_UNKNOWN_MAX=1", world.RetryUnknown},
			Posts:    []world.Reply{{Hang: true}},
			Requests: []string{"a #1 unanswered", "a #2 flagged unanswered +61s..62s"},
			Reason:   "unknown-outcome",
		},
	})
}

func TestAnAbsurdRetryAfterIsLimited(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Script("a", story.RetryAfter(503, "99999999999"))
		w.Start("first")
		w.Publish("a")
		time.Sleep(time.Minute)
		w.WantRequests("a #1 503")
		w.WantQueue(world.Queue, 0, 0)
		w.WantRecord("a", dedup.StateWaiting)
		w.WantDuration("the pause", w.Record("a").NotBefore.Sub(w.Began), "1h..72m")
		w.WantDeadLetters()
	})
}

func TestAttemptsSurviveARestart(t *testing.T) {
	options := world.Options{Environ: []string{"RETRY_BACKOFF=5s", "RETRY_MAX_ATTEMPTS=2", world.Fails500}}

	world.Run(t, options, func(t *testing.T, w *world.World) {
		w.Script("a", world.Reply{Status: 500})
		first := w.Start("first")
		w.Publish("a")
		time.Sleep(time.Second)
		first.Stop()
		w.Start("second")
		time.Sleep(time.Minute)
		w.WantRequests("a #1 500", "a #2 500 +4s..5.3s")
		w.WantDeadLetters("a attempts-exhausted")
		story.WantAddedHeaders(w, w.Broker.Messages(world.DeadLetterQueue)[0], amqp.Table{"attempts": int64(2), "status": int64(500)})
		w.WantSettled()
	})
}

// An HTTP client may take a used connection that breaks for a stale one, and send the request again by itself.
func TestAConnectionThatBreaksInARequestIsAnUnknownOutcome(t *testing.T) {
	world.Run(t, world.Options{}.With(world.RetryUnknown), func(t *testing.T, w *world.World) {
		w.Script("a", world.Reply{Hang: true}, world.Reply{Drop: true}, world.Reply{})
		w.Start("first", "FORWARD_CONCURRENCY=1")
		w.Publish("warm")
		w.AwaitRequest("warm", 1)

		w.Publish("a")
		time.Sleep(time.Second)
		w.SetDown(world.ServiceAddress, true) // resets the connection
		w.SetDown(world.ServiceAddress, false)
		time.Sleep(5 * time.Minute)
		w.WantRequests("warm #1 200", "a #1 unanswered", "a #2 flagged unanswered +61s..62s", "a #3 flagged 200 +61s..66s")
		w.WantFinished()
	})
}

// The first use of a wait queue takes publish.SettlingTime longer.
func TestARetryComesWhenItWasAnnounced(t *testing.T) {
	world.Run(t, world.Options{}.With(world.Fails500), func(t *testing.T, w *world.World) {
		w.Script("a", world.Reply{Status: http.StatusInternalServerError})
		r := w.Start("first")
		w.Publish("a")

		for attempt, pause := range []string{"30s", "2m0s", "10m0s"} {
			w.AwaitRequest("a", attempt+3)
			time.Sleep(time.Second)

			var listing struct{ Messages []struct{ Next time.Time } }
			must.Succeed(t, json.Unmarshal([]byte(r.Admin("GET /queues/orders/messages").Body), &listing))
			recorded := w.Record("a").NotBefore
			time.Sleep(time.Until(recorded))

			came := w.AwaitRequest("a", attempt+4).At
			w.WantDuration("the lateness by the record", came.Sub(recorded), "0s..2.1s")
			w.WantDuration("the lateness by the listing", came.Sub(listing.Messages[0].Next), "0s..2.1s")
			if attempt > 0 { // the log has one line in ten seconds
				w.WantLogged(1, "an attempt failed and will be retried", "again_in="+pause)
			}
		}
	})
}
