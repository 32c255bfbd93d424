//go:build e2e

package e2e

import (
	"regexp"
	"testing"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// Catches: a report that Redis's scripts or SIDECAR_ADDR treat otherwise than their simulations do.
func TestJobsReport(t *testing.T) {
	t.Parallel()
	s := newStand(t, acceptFirst)
	r := s.start(longWork, env{"FORWARD_SILENCE": "5m"})
	s.Publish(reportWords...)
	r.waitSettled("parked", 5)
	for _, word := range reportWords {
		s.report(s.job(word, 1), word, 204)
	}
	s.report(s.job("working", 1), "done", 204)
	r.waitSettled("done", 4)
	s.DeadLetter("reject", "rejected")
	s.jobsSettled(r)
	for id, n := range map[string]int{"working": 1, "done": 1, "reject": 1, "fail": 2, "defer": 2} {
		s.unflagged(id, n)
	}
}

// Catches: a second job beside the first, and an ack before the copy.
func TestJobsSurviveAKill(t *testing.T) {
	t.Parallel()
	for name, kill := range map[string]func(*stand, fixture.Proxies, *replica){
		"before the answer": func(s *stand, _ fixture.Proxies, r *replica) {
			s.Service.Behave(func(r testkit.Received) testkit.Action { return testkit.Action{Hang: r.Number == 1} })
			s.Publish("a")
			s.Begun("a", 1)
			r.MustKill()
		},
		"before the copy": func(s *stand, l fixture.Proxies, r *replica) {
			copying := l.AMQP.Barrier(testkit.ToServer, testkit.BasicPublish(s.Queue+".work"))
			s.Publish("a")
			r.KillAt(copying)
		},
		"before the ack": func(s *stand, l fixture.Proxies, r *replica) {
			ack := l.AMQP.Barrier(testkit.ToServer, testkit.BasicAck())
			s.Publish("a")
			r.KillAt(ack)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newStand(t, acceptFirst)
			l, address := s.NewProxies(), env{"SIDECAR_ADDR": s.reserveSidecar()}
			kill(s, l, s.start(longWork, address, l.Env, env{"FORWARD_SILENCE": "5m"}))
			r := s.start(longWork, address)
			job := r.via(s.job("a", 1))
			s.report(job, "working", 204)
			r.hasMetrics(map[string]float64{jobsRunning: 1})
			s.Posts("a", 1)
			s.report(job, "fail", 204) // the retry shows that the message still exists
			r.waitSettled("done", 1)
			s.unflagged("a", 2)
		})
	}
}

func TestJobsAreShownToTheOperator(t *testing.T) {
	t.Parallel()
	s := newStand(t, acceptJobs)
	s.Must(s.Client.DeclareQuorum(s.Queue+".work", nil)) // without the arguments of a wait queue
	r := s.start(longWork)
	same := env{
		"RABBITMQ_URL": s.Broker.URL, "REDIS_URL": s.Redis.URL, "QUEUES": s.Queue, "DEDUP_PREFIX": s.Queue, "FORWARD_URL": s.Service.URL,
		"FORWARD_WORK_MAX": "1h",
	}
	s.Publish("a")
	r.WaitMetric(jobsRunning, 1)
	r.WaitLog("waiting", "part", "work queue")
	r.wants(nil, 0, "work queue is not consumed", "inspect", s.Queue)
	r.wants(same, 1, ".work was declared differently", "check")
	s.Must(s.Client.Delete(s.Queue + ".work"))
	r.WaitConsuming()

	s.report(s.job("a", 1), "working", 204)
	r.wants(same, 0, "as a service with long work should", "check", "--dry-request", "{}")
	r.wants(same, 0, "Running jobs", "inspect", s.Queue)
	r.wants(same, 0, "accepted it as a job", "inspect", s.Queue, "a")
	r.wants(same, 1, "--force", "forget", s.Queue, "a")
	for path, want := range map[string]string{
		"/status": `"running": ?1,\s*"limit": ?8,\s*"oldest": ?"[^"]+",\s*"last_report"`, "/": `1 of 8 at once .* last report`,
	} {
		if _, body, err := r.Get(s.Ctx, path); err != nil || !regexp.MustCompile(want).Match(body) {
			t.Errorf("%s does not match %s: %v\n%s", path, want, err, body)
		}
	}
}
