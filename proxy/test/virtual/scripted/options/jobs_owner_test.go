package options

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/config"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/deadletters/redrive"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

const (
	jobsRunning = `rabbitonce_jobs`
	jobsSilent  = `rabbitonce_job_seconds_count{outcome="silent"}`
	fellSilent  = "a job fell silent"
)

func TestOnlyTheOwnerCountsAJob(t *testing.T) {
	world.Run(t, story.WithJobs, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Accept))
		owner := w.Start("owner", "FORWARD_WORK_CONCURRENCY=1")
		w.Publish("a")
		w.Until(time.Minute)
		other := w.Start("other", "FORWARD_WORK_CONCURRENCY=1")
		w.Job("a", 1).Via(other).WantReport("working", 204)
		owner.WantMetric(jobsRunning, 1)
		other.WantMetric(jobsRunning, 0)
		w.Until(2 * time.Minute)
		owner.SetPaused(true)
		time.Sleep(time.Second)
		w.Publish("b")
		w.Job("b", 1).Via(owner).WantReport("working", 204)
		w.Job("b", 1).Via(other).WantReport("done", 204)
		other.WantAdmin("POST /drain", 200)
		w.WantRequests("a #1 202", "b #1 202 @2m1s")
		w.WantDuration("the end of the drain", w.Elapsed(), "2m1s..2m2s")
	})
}

func TestFailedJobsBrakeOnlyTheirOwner(t *testing.T) {
	world.Run(t, story.WithJobs, func(t *testing.T, w *world.World) {
		const braked = `rabbitonce_queue_paused{why="brake"}`
		w.Handle(world.Always(world.Accept))
		owner := w.Start("owner", "FORWARD_BRAKE_AFTER=3")
		all := world.IDs("job", 4)
		w.Publish(all...)
		w.Until(time.Minute)
		other := w.Start("other", "FORWARD_BRAKE_AFTER=3")
		for _, id := range all {
			w.Job(id, 1).Via(other).WantReport("reject", 204)
		}
		time.Sleep(11 * time.Second)
		owner.WantMetric(braked, 1)
		other.WantMetric(braked, 0)
	})
}

// The jobs' messages are with another replica, so only the store can tell the new process of them.
func TestLimitAndDrainHoldAcrossRestarts(t *testing.T) {
	for name, c := range map[string]struct {
		reply world.Reply
		end   func(*world.Replica)
	}{
		"killed":                   {world.Accept, (*world.Replica).Kill},
		"stopped":                  {world.Accept, func(r *world.Replica) { r.Stop() }},
		"killed before the answer": {world.Reply{Hang: true}, (*world.Replica).Kill},
	} {
		world.RunCase(t, name, story.WithJobs, func(t *testing.T, w *world.World) {
			w.Handle(world.Always(c.reply))
			r := w.Start("first", "FORWARD_WORK_CONCURRENCY=2")
			w.Publish(world.IDs("job", 6)...)
			for _, limit := range []string{"2", "1"} {
				time.Sleep(20 * time.Second)
				c.end(r)
				r = r.StartAgain("FORWARD_WORK_CONCURRENCY=" + limit)
			}
			w.Until(2 * time.Minute)
			started := w.Requests()
			w.Want("jobs", len(started), 2)
			r.WantMetric(jobsRunning, 2)
			r.Kill()
			r = r.StartAgain()
			r.SetPaused(true)
			drain := r.AdminAsync("POST /drain")
			for i, request := range started {
				w.Until(time.Duration(3+i) * time.Minute)
				w.Want("the status of the drain", drain().Status, 0)
				w.JobOf(request).WantReport("done", 204)
			}
			time.Sleep(time.Second)
			w.Want("the status of the drain", drain().Status, 200)
		})
	}
}

func TestNoJobStartsBeforeTheEarlierOnesAreKnown(t *testing.T) {
	world.Run(t, story.WithOneJobSlot, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Accept))
		r := w.Start("first")
		w.Publish("a", "b")
		w.Until(time.Minute)
		r.Kill()
		w.SetStoreDown(true)
		r = r.StartAgain()
		r.WantAdmin("POST /drain", http.StatusBadGateway, "cannot tell whether jobs are running")
		r.WantAdmin("DELETE /drain", 200)
		w.SetStoreDown(false)
		w.Until(5 * time.Minute)
		w.Want("jobs", len(w.Requests()), 1)
	})
}

// As after a reboot. The dead jobs say nothing about the service that runs now, so they do not turn the brake on.
func TestJobsThatDiedWithTheirSidecarFreeTheirSlotsAfterTheSilence(t *testing.T) {
	world.Run(t, story.WithJobs.With(world.RetryUnknown), func(t *testing.T, w *world.World) {
		settings := []string{"FORWARD_WORK_CONCURRENCY=4", "FORWARD_BRAKE_AFTER=3"}
		w.Handle(world.Always(world.Accept))
		r := w.Start("first", settings...)
		w.Publish(world.IDs("job", 4)...)
		w.Until(time.Minute)
		r.Kill()
		r = r.StartAgain(settings...)
		w.Until(silentAt + time.Second)
		w.Want("requests", len(w.Requests()), 8)
		r.WantMetric(jobsRunning, 4)
		r.WantMetric(jobsSilent, 4)
		w.WantLogged(4, fellSilent)
	})
}

// As when a container is created anew, or a replica is removed while the service goes on.
func TestOneReplicaStandsInForAnOwnerThatIsGone(t *testing.T) {
	world.Run(t, story.WithJobs, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Accept))
		owner := w.Start("owner")
		w.Publish("a")
		w.Until(time.Minute)
		owner.Kill()
		second, third := w.Start("second"), w.Start("third")
		wantCounted := func(bySecond float64) {
			t.Helper()
			for _, r := range []*world.Replica{second, third} {
				w.Job("a", 1).Via(r).WantReport("working", 204)
			}
			second.WantMetric(jobsRunning, bySecond)
			third.WantMetric(jobsRunning, 0)
		}
		w.Until(time.Minute + 15*time.Second)
		wantCounted(0)
		w.Until(2 * time.Minute)
		wantCounted(1)
		w.Until(3 * time.Minute)
		second.Kill()
		second = second.StartAgain()
		time.Sleep(time.Second)
		second.WantMetric(jobsRunning, 1)
		w.Until(4 * time.Minute)
		owner = owner.StartAgain()
		time.Sleep(11 * time.Second)
		wantCounted(0)
		owner.WantMetric(jobsRunning, 1)
	})
}

func TestReplicasWithOneNameAreWarnedOf(t *testing.T) {
	world.Run(t, story.WithOneJobSlot, func(t *testing.T, w *world.World) {
		const warning = "another replica has the same host name and SIDECAR_ADDR"
		w.Handle(world.Always(world.Accept))
		onHost := func(cfg *config.Config) { cfg.Hostname = "host" }
		first := w.StartAdjusted("first", onHost)
		w.StartAdjusted("other port", onHost, "SIDECAR_ADDR=127.0.0.1:9087")
		w.Until(time.Minute)
		w.WantLogged(0, warning)
		twin := w.StartAdjusted("twin", onHost)
		w.Publish("a", "b", "c")
		w.Until(5 * time.Minute)
		w.WantLogged(1, warning, "by=twin")
		w.Want("jobs", len(w.Requests()), 3)

		standing := func() int { return strings.Count(twin.Admin("GET /queues/orders/messages").Body, warning) }
		w.Want("standing warnings", standing(), 1)

		first.Kill()
		w.Until(11 * time.Minute)
		w.Want("standing warnings without the other replica", standing(), 0)
	})
}

func TestASilentJobIsAnnouncedOnce(t *testing.T) {
	for name, c := range map[string]struct {
		settings []string
		killed   bool
	}{
		"died with its owner":            {nil, true},
		"dead-lettered":                  {[]string{"FORWARD_ON_UNKNOWN=deadletter"}, true},
		"looked up":                      {[]string{"FORWARD_ON_UNKNOWN=lookup", "FORWARD_LOOKUP_URL=" + world.LookupURL}, true},
		"taken from an owner that lives": {nil, false},
	} {
		world.RunCase(t, name, story.WithJobs.With(world.RetryUnknown), func(t *testing.T, w *world.World) {
			w.Handle(world.AcceptFirst)
			owner := w.Start("owner", c.settings...)
			w.Publish("a")
			w.Until(time.Minute)
			if owner.SetPaused(true); c.killed {
				owner.Kill()
			}
			other := w.Start("other", c.settings...)
			w.Until(20 * time.Minute)
			w.WantLogged(1, fellSilent, "id=a", "attempt=1")
			w.Want("silent jobs", owner.Metric(jobsSilent)+other.Metric(jobsSilent), 1.0)
			w.WantSettled()
		})
	}
}

// Each replica reads the record every ten seconds, and the other's dead letter is settled long before.
func TestARejectedJobIsNotStartedAgainByACopy(t *testing.T) {
	world.Run(t, story.WithJobs, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Accept))
		w.Start("first")
		w.Start("second")
		w.Until(time.Second)
		w.Publish("a", "a", "a", "a")
		w.Until(time.Minute + 2*time.Second)
		w.Job("a", 1).WantReport("reject", 204)
		w.Until(20 * time.Minute)
		w.WantRequests("a #1 202")
		story.WantJobsSettled(w, "a rejected", "a rejected", "a rejected", "a rejected")
	})
}

func TestARejectedJobRunsAgainWhenAsked(t *testing.T) {
	world.Run(t, story.WithOneJobSlot, func(t *testing.T, w *world.World) {
		w.Handle(world.AcceptFirst)
		w.Start("first")
		for _, id := range []string{"redriven", "repeated", "corrected"} {
			w.Publish(id)
			w.Job(id, 1).WantReport("reject", 204)
			time.Sleep(5 * time.Second)
		}
		w.Publish("long") // the others wait for its slot
		long := w.Job("long", 1)
		story.WantPutBack(w, 1, redrive.Options{Selector: letter.Selector{IDs: []string{"redriven"}}})
		corrected := world.Message("corrected")
		corrected.Body = []byte("another body")
		w.PublishTo(world.Queue, world.Message("repeated"), corrected)
		time.Sleep(time.Minute)
		long.WantReport("done", 204)
		time.Sleep(time.Minute)
		w.WantRequests("redriven #1 202", "redriven #1 200", "repeated #1 202", "repeated #1 200", "corrected #1 202", "corrected #1 200", "long #1 202")
	})
}
