package request

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

const unlisted2xx = `rabbitonce_unlisted_2xx_total`

var committed = world.Reply{Status: http.StatusNoContent}

// runWith204 runs a test in which handler and health path answer 204, and only that counts.
func runWith204(t *testing.T, name string, settings []string, test func(*world.World, *front)) {
	t.Helper()
	options := world.Options{Environ: append([]string{"FORWARD_STATUS_DONE=204", frontHealth, "FORWARD_HEALTH_STATUS=204"}, settings...)}
	if slices.Contains(settings, "ORDERING=queue") {
		options.Arguments = map[string]any{"x-single-active-consumer": true}
	}

	runBehind(t, name, likeNginx, options, func(w *world.World, f *front) {
		w.Handle(world.Always(committed))
		w.HandleGet(func(r world.Request) world.Reply {
			if r.ID != "" { // a lookup
				return world.Reply{Status: http.StatusNotFound}
			}
			return committed
		})
		test(w, f)
	})
}

func (f *front) showPage() {
	f.intercept(func(*http.Request) *world.Reply { return &story.SignInPage })
}

// showPageToNextPosts shows the page for ten seconds, beginning with each of the next POSTs. No probe can see it coming.
func (f *front) showPageToNextPosts(posts int) {
	var until time.Time
	f.intercept(func(r *http.Request) *world.Reply {
		f.mu.Lock()
		defer f.mu.Unlock()

		if r.Method == http.MethodPost && posts > 0 {
			posts--
			until = time.Now().Add(10 * time.Second)
		}
		if time.Now().Before(until) {
			return &story.SignInPage
		}
		return nil
	})
}

func TestAStrangersPageHoldsTheQueueUntilItEnds(t *testing.T) {
	for _, replicas := range []int{1, 3} {
		for _, length := range []time.Duration{3 * time.Second, time.Minute, 20 * time.Minute} {
			runWith204(t, fmt.Sprint(replicas, " replicas, ", length), []string{world.RetryUnknown}, func(w *world.World, f *front) {
				w.Handle(world.Always(world.Reply{Status: http.StatusNoContent, Delay: 100 * time.Millisecond}))
				for _, name := range world.IDs("other", replicas-1) {
					w.Start(name)
				}
				r := startProven(w)
				ids := world.IDs("order", 300)
				w.Publish(ids...)
				time.Sleep(1050 * time.Millisecond)

				f.showPage()
				time.Sleep(length)
				r.WantMetric(serviceUp, 0)
				w.Want("the brake is off", r.Status().Queues[0].Brake == nil, true)
				sent := len(w.Requests())
				misled := len(f.times("POST")) - sent
				w.Want("only requests in flight got the page", misled > 0 && misled <= 4*replicas, true)

				f.intercept(nil)
				time.Sleep(5 * time.Second)
				r.WantState("consuming")
				w.Want("the queue flows", len(w.Requests()) >= sent+20, true)

				time.Sleep(3 * time.Minute)
				flagged := slices.DeleteFunc(w.Requests(), func(r world.Request) bool { return !r.Flagged })
				w.Want("flagged requests", len(flagged), misled)
				wantEachDoneOnce(w, ids)
				w.WantFinished()
			})
		}
	}
}

func TestAStrangersPageIsNeverTheLastAttempt(t *testing.T) {
	const once = "RETRY_MAX_ATTEMPTS=1"
	for name, settings := range map[string][]string{
		"six attempts":    nil,
		"one attempt":     {once},
		"one repeat":      {"FORWARD_UNKNOWN_MAX=1"},
		"lookup":          {once, "FORWARD_ON_UNKNOWN=lookup", "FORWARD_LOOKUP_URL=http://" + frontAddress + "/lookup/{id}"},
		"long work":       {once, world.LongWork, "FORWARD_SILENCE=30s"},
		"without a claim": {once, "DEDUP_ID_FROM=header:none", "DEDUP_ON_MISSING_ID=forward"},
	} {
		settings = append([]string{"RETRY_BACKOFF=1s", world.RetryUnknown}, settings...)

		runWith204(t, name, settings, func(w *world.World, f *front) {
			r := startProven(w)
			f.showPageToNextPosts(8)
			w.Publish("a")
			time.Sleep(20 * time.Minute)

			r.WantMetric(unlisted2xx, 8)
			r.WantMetric(story.DoneDeliveries, 2)
			w.Want("flagged", w.Requests()[len(w.Requests())-1].Flagged, name != "lookup")
			w.WantFinished()
		})
	}
}

func TestTheAttemptAfterAStrangersPageOutlastsARestartAndIsTheLast(t *testing.T) {
	runWith204(t, "restart", []string{"RETRY_MAX_ATTEMPTS=1", world.RetryUnknown}, func(w *world.World, f *front) {
		w.Script("a", world.Reply{Status: 500})
		r := startProven(w)
		f.showPageToNextPosts(1)
		w.Publish("a")
		time.Sleep(time.Second)

		r.Stop()
		w.Start("second")
		time.Sleep(5 * time.Minute)

		w.WantRequests("before #1 204", "a #2 flagged 500 @70s..200s")
		w.WantFinished("a attempts-exhausted")
	})
}

func TestTheAttemptAfterAStrangersPageOutlastsAStoreOutage(t *testing.T) {
	runWith204(t, "the store fails with the answer", []string{"RETRY_MAX_ATTEMPTS=1", world.RetryUnknown}, func(w *world.World, f *front) {
		startProven(w)
		f.intercept(func(r *http.Request) *world.Reply {
			if r.Method != http.MethodPost {
				return nil
			}
			w.SetStore(world.StoreDown)
			f.showPage()
			return &story.SignInPage
		})
		w.Publish("a")
		time.Sleep(10 * time.Second)

		w.SetStore(world.StoreUp)
		f.intercept(nil)
		time.Sleep(5 * time.Minute)
		w.WantRequests("before #1 204", "a #2 flagged 204")
		w.WantFinished()
	})
}

func TestAStrangersPageStaysAnUnknownOutcome(t *testing.T) {
	for setting, posts := range map[string]int{"FORWARD_ON_UNKNOWN=deadletter": 1, "FORWARD_UNKNOWN_MAX=0": 1, "RETRY_MAX_AGE=100s": 3} {
		runWith204(t, setting, []string{world.RetryUnknown, setting, "RETRY_BACKOFF=1s"}, func(w *world.World, f *front) {
			r := startProven(w)
			f.showPageToNextPosts(100)
			w.Publish("a")
			time.Sleep(5 * time.Minute)

			r.WantMetric(unlisted2xx, float64(posts))
			times := f.times("POST")[1:]
			for i := 1; i < len(times); i++ {
				w.Want("the repeat waits for the deadline", times[i]-times[i-1] >= time.Minute, true)
			}
			w.WantFinished("a unknown-outcome")
		})
	}
}

func TestAnUnlisted2xxCountsUnlessTheHealthPathFails(t *testing.T) {
	for name, settings := range map[string][]string{"healthy": nil, "no health path": {"FORWARD_HEALTH_PATH="}} {
		settings = append(settings, "RETRY_BACKOFF=1s", "FORWARD_BRAKE_AFTER=4", world.RetryUnknown)

		runWith204(t, name, settings, func(w *world.World, _ *front) {
			w.Script("a", world.Reply{Body: "Deprecated: strlen()"})
			r := startProven(w)
			w.Publish("a")
			time.Sleep(5 * time.Minute)

			w.WantRequests("before #1 204", "a #1 200", "a #2 flagged 200", "a #3 flagged 200", "a #4 flagged 200")
			w.WantDeadLetters("a unknown-outcome")
			r.WantMetric(unlisted2xx, 4)
			r.WantAdmin("GET /queues/orders/messages", http.StatusOK, "your handler answered 200, but only 204 counts")
			w.WantText("the brake's hint", fmt.Sprint(w.Logged("", "notice=brake")), "Earlier messages have succeeded")

			time.Sleep(15 * time.Minute)
			w.Want("the notice has ended", r.Status().Queues[0].Unlisted == nil, true)
		})
	}
}

func TestThePageSaysThatAStrangerAnswers(t *testing.T) {
	runWith204(t, "running and starting", []string{world.RetryUnknown}, func(w *world.World, f *front) {
		running := startProven(w)
		f.showPage()
		w.Publish("a")
		starting := w.Start("second")
		time.Sleep(10 * time.Second)

		for _, r := range []*world.Replica{running, starting} {
			r.WantState("waiting", "something other than your service answers")
			r.WantAdmin("GET /queues/orders/messages", http.StatusOK, "200 (text/html), want 204 (FORWARD_HEALTH_STATUS); since 00:00:10 UTC")
			w.Want("the handler is not blamed", r.Status().Queues[0].Unlisted == nil, true)
		}
		running.WantAdmin("GET /queues/orders/messages", http.StatusOK, "UTC; response: Sign in")
		w.Want("the page's text is logged", containsSecret(w, "Sign in"), false)
	})
}

func TestAnOrderedQueueKeepsItsOrderThroughAStrangersPage(t *testing.T) {
	runWith204(t, "two replicas", []string{"ORDERING=queue", world.RetryUnknown}, func(w *world.World, f *front) {
		startProven(w)
		w.Start("standby")
		f.showPage()
		w.Publish("a", "b", "c")
		time.Sleep(10 * time.Minute)

		f.intercept(nil)
		time.Sleep(5 * time.Second)
		w.WantRequests("before #1 204", "a #2 flagged 204", "b #1 204", "c #1 204")
		w.WantFinished()
	})
}

func TestBatchesWaitOutAStrangersPage(t *testing.T) {
	for _, done := range []string{"FORWARD_STATUS_DONE=204", "FORWARD_STATUS_DONE="} {
		runWith204(t, done, []string{done, "FORWARD_BATCH=20", "FORWARD_BRAKE_AFTER=1", world.RetryUnknown}, func(w *world.World, f *front) {
			story.ListOutcomes(w)
			r := startProven(w)
			w.Publish(world.IDs("filler", 600)...)
			time.Sleep(3500 * time.Millisecond)

			f.showPage()
			time.Sleep(10 * time.Second)
			r.WantState("waiting", "something other than your service answers")
			unknown := r.Metric(`rabbitonce_batch_messages_total{outcome="unknown"}`)
			w.Want("whole batches got the page", unknown > r.Metric(unlisted2xx), true)
			sent := len(w.Requests())

			f.intercept(nil)
			time.Sleep(5 * time.Second)
			w.Want("the queue flows", len(w.Requests()) > sent, true)

			time.Sleep(5 * time.Minute)
			r.WantMetric(story.DoneDeliveries, 601)
			w.WantFinished()
		})
	}
}

func TestJobsWaitOutAStrangersPage(t *testing.T) {
	runWith204(t, "accepted with 202", []string{world.LongWork, "FORWARD_SILENCE=30s", world.RetryUnknown}, func(w *world.World, f *front) {
		r := startProven(w)
		w.Handle(world.Always(world.Accept))
		f.showPage()
		w.Publish("a")
		time.Sleep(10 * time.Minute)
		r.WantMetric(unlisted2xx, 1)

		f.intercept(nil)
		time.Sleep(5 * time.Second)
		w.WantRequests("before #1 204", "a #2 flagged 202")
		w.Job("a", 1).WantReport("done", http.StatusNoContent)
		time.Sleep(10 * time.Second)
		w.WantFinished()
	})
}
