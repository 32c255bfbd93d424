// Package longwork lets the service accept a message as a job and report later. It is a handler around the plain attempt.
//
//  1. A POST needs a job slot and carries Delivery-Report (attempt.go).
//  2. After "accepted", or without an answer, the claim is left to the service's reports (package jobs).
//  3. The delivery follows the record until the message is done, dead or due again (follow.go).
//  4. If that takes longer than RETRY_HOLD, a copy in {queue}.work follows in its place (workqueue.go).
//  5. Copies that miss a dead record before it is deleted find its memo (lastword.go).
package longwork

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus/promauto"

	"rabbitonce/dedup"
	"rabbitonce/dedup/id"
	"rabbitonce/forward"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/internal/failure"
	"rabbitonce/proxy/jobs"
	"rabbitonce/proxy/pipeline/internal/consumer"
	"rabbitonce/proxy/pipeline/internal/delivery"
	"rabbitonce/proxy/pipeline/internal/message"
	"rabbitonce/proxy/pipeline/internal/retry"
	"rabbitonce/proxy/pipeline/internal/service"
	"rabbitonce/proxy/pipeline/internal/telemetry"
	"rabbitonce/proxy/status"
)

// Options connect a Handler to its queue.
type Options struct {
	Cfg       *config.Queue
	Log       *slog.Logger
	Store     *dedup.Store
	Service   *service.Service
	Telemetry *telemetry.Telemetry
	Limiter   *flow.Limiter
	Waits     *retry.Waits
	Completer *delivery.Completer
	Queue     *WorkQueue
	Source    *consumer.Source
	Holder    dedup.Holder
}

// Handler is the delivery.Handler of a queue with FORWARD_WORK_MAX.
type Handler struct {
	Options
	Jobs       *jobs.Tracker
	ReportBase string // Delivery-Report without the attempt; set before Run
	memos      dedup.Memos
	retrying   atomic.Int64 // followers whose record waits for a retry
}

// New registers the metrics of jobs.
func New(opts Options, metrics promauto.Factory) *Handler {
	h := &Handler{Options: opts, memos: dedup.NewMemos(opts.Store, id.MemoBase(opts.Cfg.Dedup.Prefix, opts.Cfg.Dedup.Consumer))}
	tracker := jobs.Options{
		Queue: h.Cfg, Store: h.Store, Service: h.Service.Gate, Metrics: metrics, Log: h.Log, Holder: h.Holder, CanStart: h.canStart,
		Deadline: delivery.Deadline(h.Cfg), Decide: h.decideReport, Ended: h.noteJobEnded,
		Silent: func(j status.Job) {
			h.Telemetry.JobEnded(&message.Message{ID: id.ID{Value: j.ID}}, j.Attempt, forward.Unknown)
		},
	}
	if h.Cfg.Forward.OnUnknown == forward.UnknownLookup {
		tracker.Lookup = h.Service.Lookup
	}
	h.Jobs = jobs.New(tracker)
	return h
}

// Run tracks jobs and consumes the work queue until drainCtx ends.
func (h *Handler) Run(abortCtx, drainCtx context.Context) {
	var tracking sync.WaitGroup
	defer tracking.Wait()
	tracking.Go(func() { h.Jobs.Run(drainCtx) })
	h.Queue.run(abortCtx, drainCtx)
}

// AddStatus adds the jobs' part of /status.
func (h *Handler) AddStatus(s *status.Queue) {
	s.Jobs = h.Jobs.Status()
	s.Jobs.Consumer = h.Queue.State.Status()
}

func (h *Handler) decideReport(res forward.Result, rec dedup.Record, now time.Time) dedup.Retry {
	d := delivery.DecideReport(h.Cfg, res, rec, now)
	return dedup.Retry{Delay: d.Delay.Jittered(), Class: d.Delay.Class, Reason: d.Reason}
}

// canStart is false for every replica of a queue with a single active consumer: its standbys are not meant to start work.
func (h *Handler) canStart() bool {
	return !h.Queue.Loop.Idle() && h.Limiter.Brake() == nil && h.Queue.State.Status().Up && h.Source.State.Status().Up &&
		h.Source.Keeper.Declaration().Arguments["x-single-active-consumer"] != true
}

// noteJobEnded passes a job's outcome on: to the journal of the replica that got the report, and to the brake of the job's owner.
func (h *Handler) noteJobEnded(e jobs.Ending) {
	m, outcome := &message.Message{Key: e.Key, ID: id.ID{Value: e.ID}}, e.Result.Outcome
	if !e.Inferred {
		h.Telemetry.JobEnded(m, e.Attempt, outcome)
	}
	switch {
	case e.Foreign && outcome == forward.Done:
		h.Telemetry.Failures.Forget(e.Key)
	case outcome == forward.Done:
		h.Completer.CountSuccess(e.Key)
	case !e.Foreign && outcome != forward.Defer: // a service that stops defers all its jobs, as it would answer 503
		h.Limiter.RecordFailure(flow.Failure{Outcome: outcome, Began: e.Since, OfJob: true})
	}
	if e.RetryIn > 0 {
		why := failure.Failure{Kind: failure.Job, Outcome: outcome}
		h.Telemetry.Failures.Add(m, e.Attempt, why, e.Result.Excerpt, e.RetryIn)
		h.Telemetry.Retrying(m, e.Attempt, why, e.RetryIn)
	}
}
