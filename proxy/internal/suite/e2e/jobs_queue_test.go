package e2e

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/internal/kit/testkit"
)

// shortenWorkQueueTTL uses a policy, because the lower of a policy's and the queue's own TTL applies.
func (s *stand) shortenWorkQueueTTL(ttl time.Duration) {
	s.t.Helper()
	pattern := "^" + regexp.QuoteMeta(s.queue+".work") + "$"
	s.ctl("set_policy", "--apply-to", "queues", s.queue, pattern, fmt.Sprintf(`{"message-ttl":%d}`, ttl.Milliseconds()))
}

// The broker's 30 minutes are 8 seconds here, and the 10 minutes after which a copy moves are 2.
func TestJobsOutlastTheConsumerTimeout(t *testing.T) {
	t.Parallel()
	broker := ownBroker(t, testkit.BrokerOptions{Config: []string{"consumer_timeout = 8000"}, Args: []string{"-rabbit", "channel_tick_interval", "500"}})
	s := newStandOn(t, broker, shared.Redis, acceptJobs)
	r := s.start(longWork, env{"FORWARD_SILENCE": "200ms"})
	s.publish("a")
	r.waitSettled("parked", 6)
	s.report(s.job("a", 1), "done", 204)
	r.waitSettled("done", 1)
	r.hasMetrics(map[string]float64{`rabbitonce_deliveries_total{outcome="returned",queue="{queue}"}`: 0})
	s.jobsSettled(r)
	s.once("a")
}

func TestJobsByTheThousand(t *testing.T) {
	t.Parallel()
	s := newStand(t, acceptJobs)
	r := s.start(longWork, env{"FORWARD_WORK_CONCURRENCY": "1000", "FORWARD_SILENCE": "5m", "RETRY_HOLD": "5s", "LOG_LEVEL": "info"})
	all := ids("job", 1000)
	s.publish(all...)
	r.waitMetric(jobsRunning, 1000)
	s.publish("one more")
	r.waitSettled("parked", 1000)
	s.posts("one more", 0)
	all = append(all, "one more")
	for _, id := range all {
		s.report(s.job(id, 1), "done", 204)
	}
	r.waitSettled("done", len(all))
	s.jobsSettled(r)
	s.once(all...)
}

// Catches: a job's message or its duplicate that waits for a slot or behind the backlog, until the record of the success has expired.
func TestJobsDoNotQueueBehindTheBacklog(t *testing.T) {
	t.Parallel()
	const retention = 27 * time.Second // bounds the timeouts, which no request of the backlog may reach
	s := newStand(t, acceptJobs)
	r := s.start(longWork, env{
		"FORWARD_WORK_CONCURRENCY": "1", "PREFETCH": "2", "FORWARD_TIMEOUT": "12s", "FORWARD_SILENCE": "7s", "DEDUP_LEASE": "10s",
		"FORWARD_WORK_MAX": "15s", "RETRY_MAX_AGE": "16s", "DEDUP_RETENTION": retention.String(),
	})
	r.waitConsuming()
	s.publish("a")
	job := s.job("a", 1)
	s.service.Behave(func(testkit.Received) testkit.Action { return testkit.Action{Delay: retention / 18} })
	backlog := ids("backlog", 20)
	s.publish(append([]string{"a"}, backlog...)...)
	r.waitSettled("parked", 2)
	s.report(job, "done", 204)
	r.waitSettled("duplicate", 1)
	r.waitSettled("done", 1+len(backlog))
	s.jobsSettled(r)
	s.once(append(backlog, "a")...)
}

func TestJobsHoldUpADrainButNotAPause(t *testing.T) {
	t.Parallel()
	s := newStand(t, acceptJobs)
	r := s.start(longWork, env{"HEALTH_DRAIN": "true"})
	s.publish("a")
	r.waitMetric(jobsRunning, 1)
	r.pauseAndWait()
	undone := r.drained(http.MethodPost, "http://"+r.adminAddr()+"/drain")
	r.waitLog("the drain waits for running jobs")
	r.resume()
	s.answeredWith(undone, "409")

	drain, preStop := r.drained(http.MethodPost, "http://"+r.adminAddr()+"/drain"), r.drained(http.MethodGet, r.HealthURL+"/drain")
	s.eventually("both drains wait", func() (bool, error) { return strings.Count(r.Logs.Text(), "the drain waits") == 3, nil })
	s.report(s.job("a", 1), "working", 204)
	s.unanswered(drain)
	s.unanswered(preStop)
	s.report(s.job("a", 1), "done", 204)
	s.answeredWith(drain, "200")
	s.answeredWith(preStop, "200")
}

// A pod is removed: SIGTERM waits only for the request, reports are served meanwhile, and a deferred job moves to another replica.
func TestJobsOfARemovedPod(t *testing.T) {
	t.Parallel()
	s := newStand(t, acceptJobs)
	removed := s.start(longWork, env{"RETRY_HOLD": "5m", "RETRY_MAX_ATTEMPTS": "1"})
	s.publish("deferred", "running")
	removed.waitMetric(jobsRunning, 2)
	release := make(chan struct{})
	s.service.Behave(func(testkit.Received) testkit.Action { return testkit.Action{Wait: release} })
	s.publish("request")
	s.begun("request", 1)
	s.must(removed.Term())
	removed.waitSettled("parked", 2) // not requeued behind a backlog
	s.report(s.job("deferred", 1), "defer", 204)
	close(release)
	_, err := removed.Wait(s.ctx)
	s.must(err)

	r := s.start(longWork, env{"RETRY_MAX_ATTEMPTS": "1"})
	s.report(r.via(s.job("running", 1)), "done", 204)
	r.waitSettled("done", 2)
	s.jobsSettled(r)
	s.unflagged("deferred", 2)
	s.unflagged("running", 1)
}

func TestJobsCountTowardsTheBrake(t *testing.T) {
	t.Parallel()
	const braked = `rabbitonce_queue_paused{queue="{queue}",why="brake"}`
	s := newStand(t, acceptJobs)
	r := s.start(longWork, env{"FORWARD_BRAKE_AFTER": "3"})
	all := ids("job", 6)
	s.publish(all...)
	r.waitMetric(jobsRunning, 6)
	r.hasMetrics(map[string]float64{braked: 0})
	for _, id := range all[1:] {
		s.report(s.job(id, 1), "reject", 204)
	}
	s.letters(5)
	r.wants(nil, 0, "reports that its jobs do not succeed", "inspect", s.queue)
	s.report(s.job(all[0], 1), "done", 204)
	r.hasMetrics(map[string]float64{braked: 0})
}

func TestJobsAreShownToTheOperator(t *testing.T) {
	t.Parallel()
	s := newStand(t, acceptJobs)
	s.must(s.client.DeclareQuorum(s.queue+".work", nil)) // without the arguments of a wait queue
	r := s.start(longWork)
	same := env{
		"RABBITMQ_URL": s.broker.URL, "REDIS_URL": s.redis.URL, "QUEUES": s.queue, "DEDUP_PREFIX": s.queue, "FORWARD_URL": s.service.URL,
		"FORWARD_WORK_MAX": "1h",
	}
	s.publish("a")
	r.waitMetric(jobsRunning, 1)
	r.waitLog("waiting", "part", "work queue")
	r.wants(nil, 0, "work queue is not consumed", "inspect", s.queue)
	r.wants(same, 1, ".work was declared differently", "check")
	s.must(s.client.Delete(s.queue + ".work"))
	r.waitConsuming()

	s.report(s.job("a", 1), "working", 204)
	r.wants(same, 0, "as a service with long work should", "check", "--dry-request", "{}")
	r.wants(same, 0, "Running jobs", "inspect", s.queue)
	r.wants(same, 0, "accepted it as a job", "inspect", s.queue, "a")
	r.wants(same, 1, "--force", "forget", s.queue, "a")
	for path, want := range map[string]string{
		"/status": `"running": ?1,\s*"limit": ?8,\s*"oldest": ?"[^"]+",\s*"last_report"`, "/": `1 of 8 at once .* last report`,
	} {
		if _, body, err := r.Get(s.ctx, path); err != nil || !regexp.MustCompile(want).Match(body) {
			t.Errorf("%s does not match %s: %v\n%s", path, want, err, body)
		}
	}
}
