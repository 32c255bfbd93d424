//go:build e2e

package rollouts

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/testkit"
)

// withoutLongWork undoes fixture.LongWork, but for its timeout and retries.
var withoutLongWork = fixture.Env{"FORWARD_WORK_MAX": "", "FORWARD_SILENCE": "", "SIDECAR_ADDR": ""}

// jobsBesideReleased wants one job for each message, although a replica without long work gets each first, and then a duplicate.
func jobsBesideReleased(t *testing.T, released *testkit.Binary) {
	d := fixture.NewDeployment(t, fixture.AcceptJobs)
	settings := fixture.Env{"RETRY_BACKOFF": "300ms"} // longer than RETRY_HOLD, so a deferred message can change replicas
	old := d.StartBinary(released, fixture.LongWork, withoutLongWork, settings)
	all := fixture.IDs("job", 6)
	d.Publish(all...)
	d.PostsBegun(len(all))
	r := d.Start(fixture.LongWork, settings)
	r.WaitMetric(fixture.JobsRunning, float64(len(all)))
	posts := d.Service.Journal.Count()

	r.PauseQueue()
	d.Publish(all...)
	old.WaitMetric(`rabbitonce_duplicates_total{kind="busy",queue="{queue}"}`, float64(len(all)))
	r.ResumeQueue()
	for _, id := range all {
		d.Report(d.Job(id, len(d.Service.Journal.ByKey(id))), "done", 204)
	}
	r.WaitSettled("done", len(all))
	if more := d.Service.Journal.Count() - posts; more > 0 {
		t.Errorf("%d requests after every message had its job", more)
	}
	d.NoDeadLetters()
}

// rollBackWithJobs leaves the work queue without a consumer. Its messages must return and end as their records say.
func rollBackWithJobs(t *testing.T, released *testkit.Binary) {
	d := fixture.NewDeployment(t, fixture.AcceptFirstJob)
	d.Defaults = fixture.RetryPolicy // a silent job is sent again
	shortenWorkQueueTTL(d, 3*time.Second)
	r := startJobsAndPause(d)
	for _, word := range fixture.ReportWords {
		d.Report(d.Job(word, 1), word, 204)
	}
	r.Terminate()

	old := d.StartBinary(released, fixture.LongWork, withoutLongWork)
	old.WaitSettled("done", 3)
	old.WaitSettled("duplicate", 1)
	d.DeadLetter("reject", "rejected")
	d.JobsSettled(old)
	d.Flagged(d.Posts("working", 2)[1], 2)
	for id, n := range map[string]int{"done": 1, "reject": 1, "fail": 2, "defer": 2} {
		d.Unflagged(id, n)
	}
}

// startJobsAndPause starts a job for each word, and pauses before they fall silent, so that no claim takes over. A pause before
// their messages are in the work queue could return them to the source queue, where they would count as duplicates.
func startJobsAndPause(d *fixture.Deployment) *fixture.Replica {
	d.Helper()
	r := d.Start(fixture.LongWork, fixture.SoonSilent, fixture.Env{"FORWARD_SILENCE": "10s"})
	d.Publish(fixture.ReportWords...)
	r.WaitSettled("parked", len(fixture.ReportWords))
	r.PauseQueue()
	return r
}

// shortenWorkQueueTTL uses a policy, because the lower of a policy's and the queue's own TTL applies.
func shortenWorkQueueTTL(d *fixture.Deployment, ttl time.Duration) {
	d.Helper()
	pattern := "^" + regexp.QuoteMeta(d.Queue+".work") + "$"
	d.Ctl("set_policy", "--apply-to", "queues", d.Queue, pattern, fmt.Sprintf(`{"message-ttl":%d}`, ttl.Milliseconds()))
}
