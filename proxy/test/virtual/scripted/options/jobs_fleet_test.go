package options

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/testseed"
	"rabbitonce/proxy/test/kit/world"
)

const (
	fleetLimit = 2
	// fleetPatience is a poll of the records, which shows an end that was reported elsewhere, and a few passes between replicas.
	fleetPatience = 18 * time.Second
)

// jobFleet is three machines, each with a replica and its service. Reports go to any replica that runs. One goroutine moves it
// a second at a time.
type jobFleet struct {
	t        *testing.T
	w        *world.World
	draw     *rand.Rand
	machines []*jobMachine
	waiting  int // published and not started
	seen     int // requests
	killedAt time.Time

	pausesRemain atomic.Bool // the run must not end yet
	paused       atomic.Bool // from the command that pauses all replicas to the resume
	drained      atomic.Bool // from the success of that command's --wait to the resume
}

type jobMachine struct {
	replica   *world.Replica // nil until it joins
	downUntil time.Time      // zero while the replica runs
	jobs      []*fleetJob
	busyAt    time.Time // when it last had no room, or no work was waiting
	drain     func() world.Response
	drainBy   time.Time
}

type fleetJob struct {
	world.Job
	reportAt, endAt time.Time
}

var fleetRuns = flag.Uint64("scripted.fleets", 0, "how many random runs of long work each test makes; 0: a small sample")

// fleetSeeds returns the seeds that a test tries. inLongRun is their number with the build tag long.
func fleetSeeds(t *testing.T, inLongRun uint64) []uint64 {
	count := uint64(2)
	switch {
	case *fleetRuns > 0:
		count = *fleetRuns
	case isLongRun:
		count = inLongRun
	}

	first := testseed.Get(t)
	var seeds []uint64
	for i := range count {
		seeds = append(seeds, first+i)
	}
	return seeds
}

// The delivery limit leaves room for the returns that the restarts themselves cause.
func TestThreeReplicasShareLongWork(t *testing.T) {
	options := world.Options{
		Environ:   []string{world.LongWork, fmt.Sprint("FORWARD_WORK_CONCURRENCY=", fleetLimit)},
		Arguments: amqp.Table{"x-delivery-limit": int64(3)},
	}
	for _, seed := range fleetSeeds(t, 10) {
		world.RunCase(t, fmt.Sprint("seed ", seed), options, func(t *testing.T, w *world.World) {
			newJobFleet(t, w, seed).run()
		})
	}
}

func newJobFleet(t *testing.T, w *world.World, seed uint64) *jobFleet {
	return &jobFleet{
		t:        t,
		w:        w,
		draw:     rand.New(rand.NewPCG(seed, 0)),
		machines: []*jobMachine{{}, {}, {}},
	}
}

// run publishes jobs under faults for ten minutes, lets the jobs end, and wants each to have started once.
func (f *jobFleet) run() {
	const faultySeconds = 600
	w := f.w
	w.Handle(world.Always(world.Accept))

	joinAt := []int{0, 0, 60 + f.draw.IntN(200)}
	published := 0
	for second := 0; !f.t.Failed() && (second < faultySeconds || f.isBusy()); second++ {
		for i, m := range f.machines {
			if second == joinAt[i] {
				m.replica = w.Start(fmt.Sprint("replica-", i))
				m.busyAt = time.Now()
			}
		}

		if second%150 == 1 && second < faultySeconds {
			all := world.IDs(fmt.Sprint("job-", second), 1+f.draw.IntN(14))
			w.Publish(all...)
			f.waiting += len(all)
			published += len(all)
		}

		f.step(second < faultySeconds)
		time.Sleep(time.Second)
	}

	time.Sleep(time.Minute)
	w.Want("requests", len(w.Requests()), published)
	for _, request := range w.Requests() {
		w.Want("the request", request.String(), request.ID+" #1 202")
	}
	story.WantJobsSettled(w)
}

func (f *jobFleet) isBusy() bool {
	if f.pausesRemain.Load() {
		return true
	}
	return f.waiting > 0 || slices.ContainsFunc(f.machines, func(m *jobMachine) bool { return len(m.jobs) > 0 || !m.downUntil.IsZero() || m.drain != nil })
}

func (f *jobFleet) step(withFaults bool) {
	for _, r := range f.w.Requests()[f.seen:] {
		m := f.machines[strings.TrimPrefix(r.Replica, "replica-")[0]-'0']
		length := time.Duration(5+f.draw.IntN(60)) * time.Second
		if f.draw.IntN(6) == 0 {
			length *= 10
		}
		m.jobs = append(m.jobs, &fleetJob{Job: f.w.JobOf(r), reportAt: r.At, endAt: r.At.Add(length)})
		f.seen, f.waiting = f.seen+1, f.waiting-1
	}
	for _, m := range f.machines {
		if m.replica != nil {
			f.check(m)
			f.disturb(m, withFaults)
		}
	}
	for _, m := range f.machines {
		m.jobs = slices.DeleteFunc(m.jobs, f.report)
	}
}

func (f *jobFleet) check(m *jobMachine) {
	name, now := m.replica.Name, time.Now()
	if len(m.jobs) > fleetLimit {
		f.t.Errorf("the service of %s runs %d jobs at %v", name, len(m.jobs), f.w.Elapsed())
	}
	if len(m.jobs) > 0 && f.drained.Load() {
		f.t.Errorf("the service of %s runs a job at %v, after --wait has succeeded", name, f.w.Elapsed())
	}
	// A message that was returned twice passes a wait queue, where no replica can get it.
	waiting := f.waiting - len(f.w.Broker.Messages("orders.wait.30s"))
	if len(m.jobs) >= fleetLimit || waiting <= 0 || m.drain != nil || !m.downUntil.IsZero() || f.paused.Load() {
		m.busyAt = now
	} else if now.Sub(m.busyAt) > fleetPatience {
		f.t.Errorf("%s has had room for %v at %v, and %d jobs wait", name, now.Sub(m.busyAt), f.w.Elapsed(), waiting)
	}
	switch {
	case m.drain == nil:
	case m.drain().Status != 0:
		f.w.Want("the drain of "+name+" and its jobs", []int{m.drain().Status, len(m.jobs)}, []int{200, 0})
		m.replica.WantAdmin("DELETE /drain", 200)
		m.drain = nil
	case len(m.jobs) > 0:
		m.drainBy = now.Add(fleetPatience)
	case now.After(m.drainBy):
		f.t.Errorf("the drain of %s waits at %v, although it has no job", name, f.w.Elapsed())
	}
}

// disturb restarts or drains a replica now and then. A kill waits until no claim is without its request: that one would count as
// a job until it fell silent.
func (f *jobFleet) disturb(m *jobMachine, withFaults bool) {
	switch fault := f.draw.IntN(400); {
	case !m.downUntil.IsZero():
		if time.Now().After(m.downUntil) {
			m.replica, m.downUntil = m.replica.StartAgain(), time.Time{}
		}
	case !withFaults || m.drain != nil || fault > 3:
	case fault == 0:
		m.drain, m.drainBy = m.replica.AdminAsync("POST /drain"), time.Now().Add(fleetPatience)
	case time.Since(f.killedAt) < 3*time.Second: // a delivery limit of 3 leaves room for one crash, until a copy is made
	default:
		f.killedAt = time.Now()
		if fault == 1 {
			m.replica.Stop()
		}
		time.Sleep(100 * time.Millisecond)
		m.replica.Kill()
		m.downUntil = time.Now().Add(time.Duration(f.draw.IntN(15)) * time.Second)
	}
}

// report sends what is due, and reports whether the job has ended.
func (f *jobFleet) report(j *fleetJob) (ended bool) {
	to := f.machines[f.draw.IntN(len(f.machines))]
	switch now := time.Now(); {
	case to.replica == nil || !to.downUntil.IsZero():
	case now.After(j.endAt):
		j.Via(to.replica).WantReport("done", 204)
		return true
	case now.After(j.reportAt):
		j.Via(to.replica).WantReport("working", 204)
		j.reportAt = now.Add(30 * time.Second)
	}
	return false
}
