package pipeline

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/jobs"
	"rabbitonce/proxy/status"
)

// longWork is what a queue with FORWARD_WORK_MAX has in addition. The life of a job:
//
//  1. A POST needs a job slot (jobslot.go) and carries Delivery-Report.
//  2. After "accepted", or without an answer, the claim is left to the service's reports (package jobs).
//  3. The delivery follows the record until the message is done, dead or due again (follow.go).
//  4. If that takes longer than RETRY_HOLD, a copy in {queue}.work follows in its place (workqueue.go).
type longWork struct {
	jobs       *jobs.Tracker
	reportBase string         // Delivery-Report without the attempt
	broker     *broker.Broker // of the work queue
	consumer   *flow.Dependency
	retrying   atomic.Int64 // followers whose record waits for a retry

	failed, deferred, silent atomic.Uint64 // jobs, for Queue.Counts
}

func newLongWork(q *Queue, shared *Shared, m *Metrics) *longWork {
	opts := jobs.Options{
		Queue: q.cfg, Store: shared.Store, Service: q.service.gate, Metrics: m.factory,
		Deadline: q.recorder.protectedTime() + claimSlack, Decide: q.decideReport, Ended: q.noteJobEnded,
	}
	if q.cfg.Forward.OnUnknown == forward.UnknownLookup {
		opts.Lookup = q.service.client.Lookup
	}
	up := m.gauge("work_session_up", "1 while the queue's work queue is being consumed.", prometheus.Labels{"queue": q.cfg.Name})
	w := &longWork{jobs: jobs.New(opts), consumer: flow.NewDependency("work queue", q.log, up)}
	w.broker = shared.Pool.Consumer(shared.Cfg, broker.WorkQueue(q.cfg.Name).Queue)
	w.broker.UseMemory(q.deadLetters.oversized.memory)
	w.broker.ReportWaits(q.deadLetters.oversized.waits.report)
	return w
}

// OfferReports tells a queue with long work where the service reaches SIDECAR_ADDR, and returns the receiver of its reports.
// Call it before Run. Without long work it returns nil.
func (q *Queue) OfferReports(baseURL string) *jobs.Tracker {
	if q.work == nil {
		return nil
	}
	q.work.reportBase = baseURL + jobs.ReportPath
	return q.work.jobs
}

// Jobs lists the running jobs of this process, oldest first.
func (q *Queue) Jobs() []status.Job {
	if q.work == nil {
		return nil
	}
	all := q.work.jobs.List()
	for i := range all {
		all[i].ID = ShortID(all[i].ID)
	}
	return all
}

// WaitJobs waits until the paused queue has no running job. The error is flow.ErrResumed or the cause of ctx's end.
func (q *Queue) WaitJobs(ctx context.Context) error {
	running := len(q.Jobs())
	if running == 0 {
		return nil
	}
	q.log.Info("the drain waits for running jobs", "jobs", running)
	select {
	case <-q.work.jobs.Idle():
		return nil
	case <-q.pause.Resumed():
		return flow.ErrResumed
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// decideReport treats a reported failure or deferral like the same answer to a POST.
func (q *Queue) decideReport(res forward.Result, rec dedup.Record, now time.Time) dedup.Retry {
	d := decideOutcome(res, rec, now.Sub(rec.FirstClaimed), rulesOf(q.cfg))
	return dedup.Retry{Delay: d.jittered(), Class: d.class, Reason: d.reason}
}

// noteJobEnded passes a job's outcome on to the brake, the counts and the journal.
func (q *Queue) noteJobEnded(e jobs.Ending) {
	m := &message{key: e.Key}
	m.id.Value = e.ID
	q.log.Debug("job ended", "id", m.logID(), "outcome", e.Result.Outcome.String(), "attempt", e.Attempt)
	switch e.Result.Outcome {
	case forward.Done:
		q.limiter.RecordSuccess()
		q.journal.failures.forget(e.Key)
		return
	case forward.Fail:
		q.work.failed.Add(1)
	case forward.Defer:
		q.work.deferred.Add(1)
	case forward.Unknown:
		q.work.silent.Add(1)
		q.log.Warn("a job fell silent or exceeded FORWARD_WORK_MAX: its outcome is unknown", "id", m.logID(), "attempt", e.Attempt)
	}
	failure := flow.Failure{Outcome: e.Result.Outcome, Began: e.Since, OfJob: true}
	if e.Result.Outcome != forward.Defer { // a service that stops defers all its jobs, as it would answer 503
		q.limiter.RecordFailure(failure)
	}
	if e.RetryIn > 0 {
		q.journal.noteFailure(e.Key, m, e.Attempt, failure.String(), e.Result.Excerpt, e.RetryIn)
		q.journal.logRetry(m, e.Attempt, failure, e.RetryIn)
	}
}

func (w *longWork) status() *status.Jobs {
	if w == nil {
		return nil
	}
	s := w.jobs.Status()
	s.Consumer = w.consumer.Status()
	return s
}

func (w *longWork) addCounts(counts status.Counts) status.Counts {
	if w != nil {
		counts[status.TallyFailed] += w.failed.Load()
		counts[status.TallyDeferred] += w.deferred.Load()
		counts[status.TallyUnknown] += w.silent.Load()
	}
	return counts
}
