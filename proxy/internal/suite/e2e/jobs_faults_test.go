package e2e

import (
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"rabbitonce/proxy/internal/kit/testkit"
)

// Catches: a second job beside the first, and an ack before the copy.
func TestJobsSurviveAKill(t *testing.T) {
	t.Parallel()
	for name, kill := range map[string]func(*stand, legs, *replica){
		"before the answer": func(s *stand, _ legs, r *replica) {
			s.service.Behave(func(r testkit.Received) testkit.Action { return testkit.Action{Hang: r.Number == 1} })
			s.publish("a")
			s.begun("a", 1)
			r.kill()
		},
		"before the copy": func(s *stand, l legs, r *replica) {
			copying := l.amqp.Barrier(testkit.ToServer, testkit.BasicPublish(s.queue+".work"))
			s.publish("a")
			r.killAt(copying)
		},
		"before the ack": func(s *stand, l legs, r *replica) {
			ack := l.amqp.Barrier(testkit.ToServer, testkit.BasicAck())
			s.publish("a")
			r.killAt(ack)
		},
		"with the copy": func(s *stand, _ legs, r *replica) {
			s.publish("a")
			r.waitSettled("parked", 1)
			r.kill()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newStand(t, acceptFirst)
			l := s.newLegs()
			kill(s, l, s.start(longWork, l.env, soonSilent, env{"FORWARD_SILENCE": "5m"}))
			r := s.start(longWork)
			job := r.via(s.job("a", 1))
			s.outage(4 * time.Second) // the lease and FORWARD_TIMEOUT pass
			s.report(job, "working", 204)
			r.hasMetrics(map[string]float64{jobsRunning: 1})
			s.posts("a", 1)
			s.report(job, "fail", 204) // the retry shows that the message still exists
			r.waitSettled("done", 1)
			s.unflagged("a", 2)
		})
	}
}

func TestJobsReportToAnotherReplica(t *testing.T) {
	t.Parallel()
	s := newStand(t, acceptJobs)
	other := s.start(longWork)
	other.pauseAndWait()
	r := s.start(longWork, env{"FORWARD_WORK_CONCURRENCY": "1", "SIDECAR_URL": other.via("/")})
	s.publish("a")
	s.report(s.job("a", 1), "done", 204)
	s.publish("b") // needs the slot of a
	s.report(s.job("b", 1), "done", 204)
	r.waitSettled("done", 2)
	other.hasMetrics(map[string]float64{`rabbitonce_reports_total{queue="{queue}",report="done",status="204"}`: 2})
	s.jobsSettled(r, other)
	s.once("a", "b")
}

func TestJobsSurviveALostAnswer(t *testing.T) {
	t.Parallel()
	answers := map[string]testkit.Action{"closed": {Close: true}, "timeout": {Hang: true}, "502": {Status: 502}, "504": {Status: 504}}
	s := newStand(t, func(r testkit.Received) testkit.Action { return answers[r.Key] })
	r := s.start(longWork, soonSilent, env{"FORWARD_SILENCE": "5m", "FORWARD_ON_UNKNOWN": "deadletter"})
	s.publish("closed", "timeout", "502", "504")
	r.waitSettled("parked", 4)
	r.hasMetrics(map[string]float64{jobsRunning: 4})
	for id := range answers {
		s.report(s.job(id, 1), "working", 204)
		s.report(s.job(id, 1), "done", 204)
		s.posts(id, 1)
	}
	r.waitSettled("done", 4)
	s.jobsSettled(r)
	s.noLetters()
}

func TestJobsSurviveAStoreRestart(t *testing.T) {
	t.Parallel()
	for name, volatile := range map[string]bool{"with its data": false, "without its data": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			redis, err := testkit.StartRedis(t.Context(), testkit.RedisOptions{Volatile: volatile})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = redis.Close() })
			s := newStandOn(t, shared.Broker, redis, acceptFirst)
			var silence env
			if volatile {
				silence = soonSilent
			}
			r := s.start(longWork, silence)
			s.publish("a")
			r.waitSettled("parked", 1)
			s.must(redis.Stop(s.ctx))
			if got := s.tryReport(s.job("a", 1), "done", nil); got != http.StatusServiceUnavailable {
				t.Errorf("a report without the store was answered %d, want 503", got)
			}
			s.must(redis.Start(s.ctx))
			posts := 2 // without its record, the job counts as silent
			if !volatile {
				posts = 1
				s.report(s.job("a", 1), "done", 204)
			}
			r.waitSettled("done", 1)
			s.jobsSettled(r)
			if got := s.posts("a", posts); volatile {
				s.flagged(got[1], 2)
			}
		})
	}
}

func TestJobsOfAKilledServiceAreRepeated(t *testing.T) {
	t.Parallel()
	s := newStand(t, acceptFirst)
	r := s.start(longWork, soonSilent, env{"FORWARD_SILENCE": "3s"})
	published := time.Now()
	s.publish("a")
	r.waitMetric(jobsRunning, 1)
	s.service.Stop()
	s.publish("b") // finds the service unreachable, which frees the slots
	r.waitMetric(`rabbitonce_job_seconds_count{outcome="lost",queue="{queue}"}`, 1)
	s.service.Behave(nil)
	s.must(s.service.Start())
	r.waitSettled("done", 2)
	s.jobsSettled(r)
	repeat := s.posts("a", 2)[1]
	s.flagged(repeat, 2)
	if waited := repeat.Began.Sub(published); waited < 5*time.Second {
		t.Errorf("the repeat came after %v, before FORWARD_TIMEOUT + FORWARD_SILENCE", waited)
	}
}

// Catches: a lookup that waits for the slot of the job it asks about, and a slot freed while the service says 409.
func TestJobsAreLookedUp(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ last, posts int }{"done": {200, 1}, "gone": {404, 2}, "reported": {409, 1}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newStand(t, acceptJobs)
			var answer, asked atomic.Int64
			answer.Store(http.StatusConflict)
			lookups := s.lookupsAnswer(func(string) int { asked.Add(1); return int(answer.Load()) })
			r := s.start(longWork, soonSilent, lookups, env{"FORWARD_WORK_CONCURRENCY": "1"})
			s.publish("a")
			r.waitMetric(jobsRunning, 1)
			s.service.Behave(nil)
			s.publish("b")
			r.waitLog("looked up", "finding", "working")
			s.eventually("lookups are repeated", func() (bool, error) { return asked.Load() > 6, nil })
			s.posts("b", 0)
			if answer.Store(int64(c.last)); c.last == http.StatusConflict {
				s.report(s.job("a", 1), "working", 204)
				s.report(s.job("a", 1), "done", 204)
			}
			s.answeredBy("a", c.posts)
			s.answered("b")
			_, err := r.Logs.Wait(s.ctx, func(l testkit.LogLine) bool {
				return l.Fields["id"] == "a" && (l.Fields["fate"] == "done" || l.Fields["fate"] == "duplicate")
			})
			s.must(err)
			s.jobsSettled(r)
			s.unflagged("a", c.posts)
		})
	}
}

func TestJobsReportDuringTheLastLookup(t *testing.T) {
	t.Parallel()
	s := newStand(t, acceptJobs)
	first := s.start(longWork, soonSilent)
	s.publish("a")
	job := s.job("a", 1)
	first.term()
	var asked atomic.Bool
	release := make(chan struct{})
	lookups := s.lookupsAnswer(func(string) int {
		asked.Store(true)
		select {
		case <-release:
		case <-s.ctx.Done():
		}
		return http.StatusConflict
	})
	r := s.start(longWork, lookups, env{"FORWARD_WORK_MAX": "2s", "RETRY_MAX_AGE": "3s"})
	s.eventually("a lookup is in flight", func() (bool, error) { return asked.Load(), nil })
	if got := s.tryReport(r.via(job), "fail", nil); got != http.StatusServiceUnavailable {
		t.Errorf("a report during a lookup was answered %d, want 503", got)
	}
	close(release)
	s.letter("a", "unknown-outcome")
	s.report(r.via(job), "done", 204)
}
