package options

import (
	"path"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/deadletters/redrive"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

const silentAt = 6*time.Minute + time.Second // FORWARD_TIMEOUT, FORWARD_SILENCE and the slack of a claim

// Each message is named after the report of its first job. No delivery acts on a record until the reports are sent twice, except
// in the first case.
func TestJobReportsDecide(t *testing.T) {
	for _, when := range []string{"in time", "before the answer", "after the silence"} {
		world.RunCase(t, when, story.WithJobs, func(t *testing.T, w *world.World) {
			again := map[string]int{"working": 204, "done": 204, "reject": 204, "fail": 410, "defer": 410}
			accept := world.Accept
			if when == "before the answer" {
				accept.Delay = 50 * time.Second // leases are renewed meanwhile
			}
			r := w.Start("first")
			for word := range again {
				w.Script(word, accept, world.Reply{})
				w.Publish(word)
			}
			w.Until(6 * time.Second)
			switch when {
			case "in time":
				r.WantMetric(`rabbitonce_jobs`, 5)
				w.WantQueue(story.WorkQueue, 0, 5)
			case "after the silence":
				r.SetPaused(true)
				w.Until(silentAt + 10*time.Second)
				r.WantMetric(`rabbitonce_job_seconds_count{outcome="silent"}`, 5)
			}
			for word, status := range again {
				if w.Job(word, 1).WantReport(word, 204); when != "in time" {
					w.Job(word, 1).WantReport(word, status)
				}
			}
			w.Job("done", 1).WantReport("working", 409)
			w.Job("working", 1).WantReport("done", 204)
			if when == "before the answer" {
				w.Until(49 * time.Second)
				r.WantMetric(`rabbitonce_posts_in_flight`, 5)
			}
			r.SetPaused(false)
			time.Sleep(5 * time.Second)

			w.WantRequests("working #1 202", "done #1 202", "reject #1 202", "fail #1 202", "fail #2 200", "defer #1 202", "defer #2 200")
			r.WantMetric(`rabbitonce_deliveries_total{outcome="done"}`, 4)
			r.WantMetric(`rabbitonce_reports_total{report="fail",status="204"}`, 1)
			for _, zero := range []string{`rabbitonce_jobs`, `rabbitonce_lease_lost_total`, `rabbitonce_duplicates_total{kind="dead"}`} {
				r.WantMetric(zero, 0)
			}
			story.WantJobsSettled(w, "reject rejected")
			url := w.Job("reject", 1).URL
			secret := path.Base(url)
			for _, m := range w.Broker.Messages(world.DeadLetterQueue) {
				w.Want("the response", m.Headers["x-rabbitonce-response"], "note for "+strings.ReplaceAll(url, secret, strings.Repeat("*", len(secret))))
			}
		})
	}
}

func TestJobReportsToAnotherReplica(t *testing.T) {
	world.Run(t, story.WithJobs, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Accept))
		other := w.Start("other")
		other.SetPaused(true)
		r := w.Start("first", "FORWARD_WORK_CONCURRENCY=1", "SIDECAR_URL=http://"+world.SidecarAddress("other"))
		w.Publish("a")
		w.Until(12 * time.Second)
		w.Publish("b") // needs the slot of a
		w.Job("a", 1).WantReport("done", 204)
		w.Job("b", 1).WantReport("done", 204)
		w.Until(31 * time.Second)
		w.WantRequests("a #1 202 @0s", "b #1 202 @13s")
		r.WantMetric(`rabbitonce_deliveries_total{outcome="done"}`, 2)
		other.WantMetric(`rabbitonce_reports_total{report="done",status="204"}`, 2)
		story.WantJobsSettled(w)
	})
}

func TestSilentJobCanReportOnlySuccessBesideItsRepeat(t *testing.T) {
	world.Run(t, story.WithJobs.With(world.RetryUnknown), func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Accept))
		first := w.Start("first")
		w.Publish("a")
		w.Until(time.Minute)
		first.Terminate()
		r := w.Start("second")
		silent, repeat := w.Job("a", 1).Via(r), w.Job("a", 2)
		for _, word := range []string{"working", "fail", "reject", "defer"} {
			silent.WantReport(word, 409)
			repeat.WantReport("working", 204)
		}
		silent.WantReport("done", 204)
		repeat.WantReport("working", 409)
		time.Sleep(time.Second)
		w.WantRequests("a #1 202", "a #2 flagged 202 +6m1s")
		r.WantMetric(`rabbitonce_deliveries_total{outcome="done"}`, 1)
		story.WantJobsSettled(w)
	})
}

func TestLateSuccessOfAJobSparesItsRedrive(t *testing.T) {
	for name, settings := range map[string][]string{
		"by policy":    {"FORWARD_ON_UNKNOWN=deadletter"},
		"too old":      {"FORWARD_WORK_MAX=5m", "RETRY_MAX_AGE=6m"},
		"last attempt": {"RETRY_MAX_ATTEMPTS=1"},
	} {
		world.RunCase(t, name, story.WithJobs.With(world.RetryUnknown), func(t *testing.T, w *world.World) {
			w.Handle(world.Always(world.Accept))
			r := w.Start("first", settings...)
			w.Publish("a")
			w.Until(silentAt - time.Second)
			w.WantDeadLetters()
			w.Until(silentAt + 5*time.Second)
			w.WantDeadLetters("a unknown-outcome")
			for _, word := range []string{"working", "fail", "reject", "defer"} {
				w.Job("a", 1).WantReport(word, 410)
			}
			w.Job("a", 1).WantReport("done", 204)
			story.WantPutBack(w, 1, redrive.Options{})
			time.Sleep(time.Second)
			r.WantMetric(`rabbitonce_deliveries_total{outcome="duplicate"}`, 1)
			w.WantRequests("a #1 202")
			story.WantJobsSettled(w)
		})
	}
}

func TestJobsCountFailuresButNotDeferrals(t *testing.T) {
	world.Run(t, story.WithJobs, func(t *testing.T, w *world.World) {
		w.Script("a", world.Reply{Status: 202})
		w.Start("first", "FORWARD_STATUS_ACCEPTED=202", "RETRY_MAX_ATTEMPTS=2", "RETRY_BACKOFF=30s")
		w.Publish("a")
		deferred := w.Job("a", 1)
		deferred.Header.Set("Retry-After", "100")
		deferred.WantReport("defer", 204)
		w.Job("a", 2).WantReport("fail", 204)
		w.Job("a", 3).WantReport("fail", 204)
		time.Sleep(5 * time.Second)
		w.WantRequests("a #1 202", "a #2 202 +100s..120s", "a #3 202 +24s..30s")
		story.WantJobsSettled(w, "a attempts-exhausted")
	})
}

// The message outlasts the broker's consumer timeout of 30 minutes as well.
func TestJobThatKeepsReportingEndsAtWorkMax(t *testing.T) {
	world.Run(t, story.WithJobs.With(world.RetryUnknown), func(t *testing.T, w *world.World) {
		w.Handle(world.AcceptFirst)
		r := w.Start("first", "FORWARD_WORK_MAX=1h")
		w.Publish("a")
		for at := 2 * time.Minute; at <= time.Hour; at += 2 * time.Minute {
			w.Until(at)
			w.Job("a", 1).WantReport("working", 204)
		}
		w.Until(62 * time.Minute)
		w.Job("a", 1).WantReport("working", 410)
		w.Until(70 * time.Minute)
		w.WantRequests("a #1 202", "a #2 flagged 200 @65m")
		r.WantMetric(`rabbitonce_deliveries_total{outcome="parked"}`, 7)
		r.WantMetric(`rabbitonce_deliveries_total{outcome="returned"}`, 0)
		story.WantJobsSettled(w)
	})
}

// Nothing could ever report on a request without a claim.
func TestJobsAreAcceptedOnlyWhereOffered(t *testing.T) {
	world.Run(t, story.WithJobs, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Status: 202}))
		w.Start("first", "FORWARD_STATUS_ACCEPTED=202", "DEDUP_ON_MISSING_ID=forward")
		w.Publish("")
		w.Until(5 * time.Second)
		w.Want("Delivery-Report", w.Job("", 1).URL, "")
		story.WantJobsSettled(w, "unknown-outcome")
	})
}
