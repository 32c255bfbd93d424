package e2e

import (
	"fmt"
	"net/http"
	"path"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/internal/kit/testkit"
)

// In these tests each message is named after the report that its first job sends.

// reportEachTwice wants each word recorded once. No delivery may act on a record meanwhile.
func (s *stand) reportEachTwice() {
	s.t.Helper()
	for word, again := range map[string]int{"working": 204, "done": 204, "reject": 204, "fail": 410, "defer": 410} {
		s.report(s.job(word, 1), word, 204)
		s.report(s.job(word, 1), word, again)
	}
	s.report(s.job("done", 1), "working", 409)
	s.report(s.job("working", 1), "done", 204)
}

// endsAsReported wants the effect of each word.
func (s *stand) endsAsReported(r *replica) {
	s.t.Helper()
	r.waitSettled("done", 4)
	note := fmt.Sprint(s.letter("reject", "rejected").Headers["x-rabbitonce-response"])
	if !strings.HasPrefix(note, "note for") || strings.Contains(note, path.Base(s.job("reject", 1))) {
		s.t.Errorf("the dead letter has the response %q, want the report's body without its secret", note)
	}
	r.hasMetrics(map[string]float64{
		jobsRunning: 0, "rabbitonce_lease_lost_total": 0,
		`rabbitonce_reports_total{queue="{queue}",report="fail",status="204"}`: 1,
		`rabbitonce_duplicates_total{kind="dead",queue="{queue}"}`:             0,
	})
	s.jobsSettled(r)
	for id, n := range map[string]int{"working": 1, "done": 1, "reject": 1, "fail": 2, "defer": 2} {
		s.unflagged(id, n)
	}
}

func TestJobsReport(t *testing.T) {
	t.Parallel()
	s := newStand(t, acceptFirst)
	r := s.start(longWork, env{"FORWARD_SILENCE": "5m"})
	s.publish(reportWords...)
	r.waitSettled("parked", 5)
	r.hasMetrics(map[string]float64{jobsRunning: 5})
	for _, word := range reportWords {
		s.report(s.job(word, 1), word, 204)
	}
	s.report(s.job("working", 1), "done", 204)
	s.endsAsReported(r)
}

// Catches: a renewal that cuts off the request whose own report has settled the claim, and a slot kept for a finished job.
func TestJobsReportBeforeTheAnswer(t *testing.T) {
	t.Parallel()
	release := make(chan struct{})
	s := newStand(t, answerAfter(release, acceptFirst))
	r := s.start(longWork, env{"DEDUP_LEASE": "6s"})
	s.publish(reportWords...)
	s.reportEachTwice()
	s.outage(2500 * time.Millisecond) // a renewal is due
	r.hasMetrics(map[string]float64{`rabbitonce_posts_in_flight{queue="{queue}"}`: 5})
	close(release)
	s.endsAsReported(r)
}

// startJobsAndPause starts a job for each word, and pauses before they fall silent, so that no claim takes over. A pause before
// their messages are in the work queue could return them to the source queue, where they would count as duplicates.
func (s *stand) startJobsAndPause() *replica {
	s.t.Helper()
	r := s.start(longWork, soonSilent, env{"FORWARD_SILENCE": "10s"})
	s.publish(reportWords...)
	r.waitSettled("parked", len(reportWords))
	r.pauseAndWait()
	return r
}

func TestJobsReportAfterSilence(t *testing.T) {
	t.Parallel()
	s := newStand(t, acceptFirst)
	r := s.startJobsAndPause()
	r.waitMetric(jobsSilent, 5)
	s.reportEachTwice()
	r.resume()
	s.endsAsReported(r)
}

// Catches: a report of the silent attempt that ends the claim of its repeat.
func TestJobsReportAfterATakeover(t *testing.T) {
	t.Parallel()
	s := newStand(t, acceptJobs)
	first := s.start(longWork, soonSilent)
	s.publish("a")
	silent := s.job("a", 1)
	first.term()
	r := s.start(longWork)
	repeat := s.job("a", 2)
	for _, word := range []string{"working", "fail", "reject", "defer"} {
		s.report(r.via(silent), word, 409)
		s.report(repeat, "working", 204)
	}
	s.report(r.via(silent), "done", 204)
	s.report(repeat, "working", 409)
	r.waitSettled("done", 1)
	s.jobsSettled(r)
	s.flagged(s.posts("a", 2)[1], 2)
	s.noLetters()
}

// Catches: a redrive that repeats a job which reported its success late.
func TestJobsReportAfterTheDeadLetter(t *testing.T) {
	t.Parallel()
	for name, settings := range map[string]env{
		"by policy":    {"FORWARD_ON_UNKNOWN": "deadletter"},
		"too old":      {"FORWARD_WORK_MAX": "2s", "RETRY_MAX_AGE": "3s"},
		"last attempt": {"RETRY_MAX_ATTEMPTS": "1"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newStand(t, acceptJobs)
			r := s.start(longWork, soonSilent, settings)
			s.publish("a")
			redriven := message("a")
			redriven.Headers = amqp.Table{"x-rabbitonce-dead-id": s.letter("a", "unknown-outcome").Headers["x-rabbitonce-dead-id"]}
			for _, word := range []string{"working", "fail", "reject", "defer"} {
				s.report(s.job("a", 1), word, 410)
			}
			s.report(s.job("a", 1), "done", 204)
			s.must(s.client.PublishTo(s.ctx, s.queue, redriven))
			r.waitSettled("duplicate", 1)
			s.jobsSettled(r)
			s.once("a")
		})
	}
}

func TestJobsCountFailuresButNotDeferrals(t *testing.T) {
	t.Parallel()
	s := newStand(t, func(testkit.Received) testkit.Action { return testkit.Action{Status: http.StatusAccepted} })
	r := s.start(longWork, env{"FORWARD_STATUS_ACCEPTED": "202", "RETRY_MAX_ATTEMPTS": "2"})
	s.publish("a")
	first, deferred := s.job("a", 1), time.Now()
	s.tryReport(first, "defer", http.Header{"Retry-After": {"1"}})
	s.report(s.job("a", 2), "fail", 204)
	s.report(s.job("a", 3), "fail", 204)
	s.letter("a", "attempts-exhausted")
	s.jobsSettled(r)
	s.unflagged("a", 3)
	if waited := s.posts("a", 3)[1].Began.Sub(deferred); waited < time.Second {
		t.Errorf("the retry came after %v, despite Retry-After: 1", waited)
	}
}

// Catches: reports that do not outlast the claim's deadline, and a job that never ends.
func TestJobsEndAtWorkMax(t *testing.T) {
	t.Parallel()
	s := newStand(t, acceptFirst)
	r := s.start(longWork, soonSilent, env{"FORWARD_SILENCE": "3s", "FORWARD_WORK_MAX": "5s"})
	published := time.Now()
	s.publish("a")
	s.eventually("working is refused", func() (bool, error) { return s.tryReport(s.job("a", 1), "working", nil) == http.StatusGone, nil })
	if worked := time.Since(published); worked < 7*time.Second { // the claim's deadline is 6 s
		t.Errorf("working was refused after %v, before FORWARD_TIMEOUT + FORWARD_WORK_MAX", worked)
	}
	s.posts("a", 1)
	r.waitSettled("done", 1)
	s.flagged(s.posts("a", 2)[1], 2)
}

// Catches: a message that is acked although nothing will ever report on its job.
func TestJobsAreAcceptedOnlyWhereOffered(t *testing.T) {
	t.Parallel()
	s := newStand(t, func(testkit.Received) testkit.Action { return testkit.Action{Status: http.StatusAccepted} })
	s.start(longWork, env{"FORWARD_STATUS_ACCEPTED": "202", "DEDUP_ON_MISSING_ID": "forward", "FORWARD_ON_UNKNOWN": "deadletter"})
	s.publish("")
	s.letter("", "unknown-outcome")
	if s.job("", 1) != "" {
		t.Error("a request without a claim has Delivery-Report")
	}
}
