//go:build e2e

package e2e

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// jobsBesideReleased wants one job for each message, although a replica without long work gets each first, and then a duplicate.
func jobsBesideReleased(t *testing.T, released *testkit.Binary) {
	s := newStand(t, acceptJobs)
	settings := env{"RETRY_BACKOFF": "300ms"} // longer than RETRY_HOLD, so a deferred message can change replicas
	old := s.startBinary(released, longWork, settings)
	all := fixture.IDs("job", 6)
	s.Publish(all...)
	s.PostsBegun(len(all))
	r := s.start(longWork, settings)
	r.WaitMetric(jobsRunning, float64(len(all)))
	posts := s.Service.Journal.Count()

	r.pauseAndWait()
	s.Publish(all...)
	old.WaitMetric(`rabbitonce_duplicates_total{kind="busy",queue="{queue}"}`, float64(len(all)))
	r.resume()
	for _, id := range all {
		s.report(s.job(id, len(s.Service.Journal.ByKey(id))), "done", 204)
	}
	r.waitSettled("done", len(all))
	if more := s.Service.Journal.Count() - posts; more > 0 {
		t.Errorf("%d requests after every message had its job", more)
	}
	s.NoDeadLetters()
}

// rollBackWithJobs leaves the work queue without a consumer. Its messages must return and end as their records say.
func rollBackWithJobs(t *testing.T, released *testkit.Binary) {
	s := newStand(t, acceptFirst)
	s.shortenWorkQueueTTL(3 * time.Second)
	r := s.startJobsAndPause()
	for _, word := range reportWords {
		s.report(s.job(word, 1), word, 204)
	}
	r.Terminate()

	old := s.startBinary(released, longWork)
	old.waitSettled("done", 3)
	old.waitSettled("duplicate", 1)
	s.DeadLetter("reject", "rejected")
	s.jobsSettled(old)
	s.Flagged(s.Posts("working", 2)[1], 2)
	for id, n := range map[string]int{"done": 1, "reject": 1, "fail": 2, "defer": 2} {
		s.unflagged(id, n)
	}
}

// startJobsAndPause starts a job for each word, and pauses before they fall silent, so that no claim takes over. A pause before
// their messages are in the work queue could return them to the source queue, where they would count as duplicates.
func (s *stand) startJobsAndPause() *replica {
	s.Helper()
	r := s.start(longWork, soonSilent, env{"FORWARD_SILENCE": "10s"})
	s.Publish(reportWords...)
	r.waitSettled("parked", len(reportWords))
	r.pauseAndWait()
	return r
}

// shortenWorkQueueTTL uses a policy, because the lower of a policy's and the queue's own TTL applies.
func (s *stand) shortenWorkQueueTTL(ttl time.Duration) {
	s.Helper()
	pattern := "^" + regexp.QuoteMeta(s.Queue+".work") + "$"
	s.ctl("set_policy", "--apply-to", "queues", s.Queue, pattern, fmt.Sprintf(`{"message-ttl":%d}`, ttl.Milliseconds()))
}
