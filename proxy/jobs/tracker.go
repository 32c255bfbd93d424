package jobs

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus/promauto"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/status"
)

// Options connect a [Tracker] to its queue.
type Options struct {
	Queue   *config.Queue
	Store   *dedup.Store
	Service *flow.Gate
	Metrics promauto.Factory
	// Deadline is that of the queue's claims.
	Deadline time.Duration
	// Decide says what follows a reported failure or deferral.
	Decide func(res forward.Result, rec dedup.Record, now time.Time) dedup.Retry
	// Lookup asks the service about a message. It is nil unless FORWARD_ON_UNKNOWN is lookup.
	Lookup func(ctx context.Context, id string) (forward.Finding, error)
	// Ended is called for outcomes that are reported to this process, and when one of its jobs is found done or silent.
	Ended func(Ending)
}

// Ending describes how a job ended.
type Ending struct {
	status.Job
	Key     string
	Result  forward.Result // the outcome is Unknown after silence
	RetryIn time.Duration  // 0 unless the report led to a retry
}

// Tracker holds the jobs of one queue in this process. It is safe for concurrent use.
type Tracker struct {
	opts    Options
	metrics *metrics
	notes   notes
	running flow.InFlight // the accepted jobs
	wake    chan struct{} // stale is not empty

	mu         sync.Mutex
	jobs       map[dedup.Attempt]*job
	reserved   int       // slots that have no job yet
	waiters    []*waiter // in the order in which they get a slot
	watches    map[*Watch]bool
	stale      map[string]bool // keys to read at once
	lastReport time.Time
}

// job exists from the start of its request, because a report may arrive before the answer.
type job struct {
	status.Job
	claimed    dedup.Record
	accepted   bool
	unanswered bool      // its request has been counted as an unknown outcome
	askAt      time.Time // when to look it up; zero unless it is silent
}

// New returns a tracker without jobs, and registers its metrics.
func New(opts Options) *Tracker {
	return &Tracker{
		opts: opts, metrics: newMetrics(opts.Metrics, opts.Queue.Name), wake: make(chan struct{}, 1),
		jobs: map[dedup.Attempt]*job{}, watches: map[*Watch]bool{}, stale: map[string]bool{},
	}
}

// Run follows the records of jobs and watches until ctx ends.
func (t *Tracker) Run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { t.endOnOutages(ctx) })
	if t.opts.Lookup != nil {
		running.Go(func() { t.askAboutSilent(ctx) })
	}
	t.poll(ctx)
}

// Idle returns a channel that is closed once no job is running.
func (t *Tracker) Idle() <-chan struct{} { return t.running.Empty() }

// List returns the running jobs, oldest first.
func (t *Tracker) List() (all []status.Job) {
	for _, j := range t.accepted() {
		all = append(all, j.Job)
	}
	slices.SortFunc(all, func(a, b status.Job) int { return a.Since.Compare(b.Since) })
	return all
}

// Status summarises the jobs.
func (t *Tracker) Status() *status.Jobs {
	all := t.List()
	s := &status.Jobs{Running: len(all), Limit: t.opts.Queue.Forward.WorkConcurrency}
	if len(all) > 0 {
		s.Oldest = &all[0].Since
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.lastReport.IsZero() {
		s.LastReport = new(t.lastReport)
	}
	return s
}

// endOnOutages frees the slots whenever the service is unreachable, since its jobs have probably stopped with it.
func (t *Tracker) endOnOutages(ctx context.Context) {
	for t.opts.Service.Wait(ctx) == nil && t.opts.Service.WaitOutage(ctx, 0) == nil {
		for attempt := range t.accepted() {
			t.end(attempt, outcomeLost)
		}
	}
}

// accepted returns copies of the running jobs.
func (t *Tracker) accepted() map[dedup.Attempt]job {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := make(map[dedup.Attempt]job, len(t.jobs))
	for attempt, j := range t.jobs {
		if j.accepted {
			all[attempt] = *j
		}
	}
	return all
}

func (t *Tracker) acceptLocked(j *job) {
	if !j.accepted {
		j.accepted = true
		t.running.Enter()
		t.metrics.running.Inc()
	}
}

// end measures a job and frees its slot. It does nothing if the job is not tracked.
func (t *Tracker) end(attempt dedup.Attempt, o outcome) {
	t.update(attempt, func(j *job) {
		t.metrics.seconds.WithLabelValues(string(o)).Observe(time.Since(j.Since).Seconds())
		t.removeLocked(attempt)
	})
}

func (t *Tracker) removeLocked(attempt dedup.Attempt) {
	if t.jobs[attempt].accepted {
		t.metrics.running.Dec()
		t.running.Leave()
	}
	delete(t.jobs, attempt)
	t.grantLocked()
}
