// Package telemetry reports what happens to messages: in the log, the metrics, the spans and the list of recent failures.
package telemetry

import (
	"context"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/internal/failure"
	"rabbitonce/proxy/pipeline/internal/message"
)

// Telemetry is that of one queue. It is safe for concurrent use.
type Telemetry struct {
	Failures Failures

	log          *slog.Logger
	metrics      *queueMetrics
	nextAttempt  func(due time.Time) time.Time
	retryLines   Throttle
	missingIDs   missingIDs
	placeholders sync.Map                                          // those that were logged; package id knows only a few
	warnOf202    atomic.Bool                                       // set with long work, until the warning is logged
	warnOfRebus  atomic.Bool                                       // set unless the ID tells deferrals apart, until the warning is logged
	others       struct{ failed, deferred, unknown atomic.Uint64 } // outcomes that no request stands for: of jobs, and within batches
}

// New registers the queue's counters. nextAttempt delays a due time by the brake's wait.
func New(cfg *config.Queue, log *slog.Logger, r *Registry, nextAttempt func(due time.Time) time.Time) *Telemetry {
	j := &Telemetry{log: log, metrics: r.queue(cfg.Name, cfg.Forward.LongWork()), nextAttempt: nextAttempt}
	j.missingIDs.cfg = &cfg.Dedup
	j.warnOf202.Store(cfg.Forward.LongWork())
	j.warnOfRebus.Store(!strings.Contains(cfg.Dedup.IDFrom.String(), rebusDeferrals))
	return j
}

// Posted reports the outcome of a claimed POST, and the step that follows.
func (j *Telemetry) Posted(m *message.Message, attempt int, res forward.Result, next string) {
	if res.Status == http.StatusAccepted && res.Outcome == forward.Done && j.warnOf202.Swap(false) {
		j.log.Warn("a 202 counted as done, not as a job", "id", m.LogID(),
			"hint", "if the work continues after the answer, send Delivery-Action: accepted, or set FORWARD_STATUS_ACCEPTED=202")
	}
	level, text := slog.LevelDebug, "posted"
	if res.Outcome == forward.Unknown {
		level, text = slog.LevelWarn, "the outcome of a request is unknown: the service may have done the work"
	}
	if j.log.Enabled(context.Background(), level) {
		j.log.Log(context.Background(), level, text, "id", m.LogID(), "outcome", res.Outcome.String(), "status", res.Status,
			"attempt", attempt, "next", next, "error", answer.ErrText(res.Err))
	}
}

// JobEnded reports how a job ended.
func (j *Telemetry) JobEnded(m *message.Message, attempt int, o forward.Outcome) {
	j.log.Debug("job ended", "id", m.LogID(), "outcome", o.String(), "attempt", attempt)
	j.countOther(o)
	if o == forward.Unknown {
		j.log.Warn("a job fell silent or exceeded FORWARD_WORK_MAX: its outcome is unknown", "id", m.LogID(), "attempt", attempt)
	}
}

// Placeholder logs once that a setting found a value like "undefined". It ignores "".
func (j *Telemetry) Placeholder(setting, value string) {
	if value == "" {
		return
	}
	if _, logged := j.placeholders.LoadOrStore(setting+strings.ToLower(value), true); !logged {
		j.log.Warn("a publisher sends a placeholder, which counts as missing", "setting", setting, "value", value)
	}
}

// rebusDeferrals is the header in which Rebus counts how often a handler has sent its message back for later.
const rebusDeferrals = "rbs2-defer-count"

// Settled reports how a delivery left.
func (j *Telemetry) Settled(m *message.Message, o message.Outcome) {
	j.metrics.deliveries[o].Inc()
	if o == message.Done {
		j.metrics.endToEnd.Observe(time.Since(m.Received).Seconds())
	}
	if o == message.Duplicate && m.Headers[rebusDeferrals] != nil && j.warnOfRebus.Swap(false) {
		j.log.Warn("a message that Rebus deferred was skipped as a duplicate: it keeps its ID", "id", m.LogID(),
			"hint", "to process each deferral, wait until the queue is empty and set DEDUP_ID_FROM=message-id+header:"+rebusDeferrals+",message-id")
	}
	if m.Span != nil {
		m.Span.SetAttributes(attribute.String("rabbitonce.outcome", o.String()))
		m.Span.End()
	}
	if j.log.Enabled(context.Background(), slog.LevelDebug) {
		j.log.Debug("settled", "id", m.LogID(), "fate", o.String(), "took", time.Since(m.Received).String())
	}
}

// Busy reports a duplicate that has to wait for its record.
func (j *Telemetry) Busy(m *message.Message, claim dedup.Claim) {
	kind, why := DuplicateBusy, failure.Busy
	if claim.Verdict == dedup.Waiting {
		kind, why = DuplicateWaiting, failure.NotDue
	}
	if j.CountDuplicateOnce(m, kind) {
		j.Failures.Add(m, claim.Record.Attempts, failure.Failure{Kind: why}, nil, claim.Wait)
	}
}

// CountDuplicateOnce counts a duplicate unless the message has been counted.
func (j *Telemetry) CountDuplicateOnce(m *message.Message, kind Duplicate) (counted bool) {
	if m.Counted {
		return false
	}
	m.Counted = true
	j.CountDuplicate(kind)
	return true
}

// DeadLettered reports a dead letter that the broker has accepted.
func (j *Telemetry) DeadLettered(m *message.Message, l message.DeadLetter, deadLetterQueue string) {
	reason := l.Reason.String()
	j.metrics.deadLetters[l.Reason].Inc()
	if m.Span != nil {
		m.Span.SetAttributes(attribute.String("rabbitonce.dead_letter.reason", reason), attribute.String("error.type", reason))
		m.Span.SetStatus(codes.Error, "dead letter: "+reason)
	}
	j.Failures.AddDeadLetter(m, l, failure.DeadLetter)
	j.log.Warn("dead letter", "id", m.LogID(), "reason", reason, "attempts", l.Attempts, "status", l.Status,
		"error", l.Problem, "dead_letter_queue", deadLetterQueue)
}

// Retrying logs that an attempt will be repeated after delay.
func (j *Telemetry) Retrying(m *message.Message, attempt int, f failure.Failure, delay time.Duration) {
	now := time.Now()
	if suppressed, ok := j.retryLines.Admit(now); ok {
		j.log.Info("an attempt failed and will be retried", "id", m.LogID(), "outcome", f.Outcome.String(), "status", f.Status, "attempt", attempt,
			"again_in", j.nextAttempt(now.Add(delay)).Sub(now).Round(time.Millisecond).String(), "others_since_last_line", suppressed)
	}
}

// Throttle allows one log line every ten seconds, so that a service that fails every request cannot flood the log.
type Throttle struct {
	mu         sync.Mutex
	loggedAt   time.Time
	suppressed int // lines since then
}

// Admit reports whether a line may be logged, and how many were not since the last.
func (r *Throttle) Admit(now time.Time) (suppressed int, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if now.Sub(r.loggedAt) < 10*time.Second {
		r.suppressed++
		return 0, false
	}
	suppressed = r.suppressed
	r.loggedAt, r.suppressed = now, 0
	return suppressed, true
}
