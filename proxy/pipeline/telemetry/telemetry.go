// Package telemetry reports what happens to messages: in the log, the metrics, the spans and the list of recent
// failures.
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
	"rabbitonce/forward/errorpage"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/output/logging"
	"rabbitonce/proxy/output/warning"
	"rabbitonce/proxy/pipeline/message"
	"rabbitonce/proxy/status"
	"rabbitonce/proxy/status/failure"
	"rabbitonce/proxy/status/symptom"
)

// rebusDeferrals is the header in which Rebus counts how often a handler has sent its message back for later.
const rebusDeferrals = "rbs2-defer-count"

// Telemetry writes the logs, metrics and spans of one queue's messages. It is safe for concurrent use.
type Telemetry struct {
	Failures Failures

	cfg           *config.Queue
	log           *slog.Logger
	metrics       *queueMetrics
	outcomes      outcomeTotals
	refusals      atomic.Uint64 // deferrals that scheduled no task
	slotFailures  atomic.Uint64 // requests that failed, or whose outcome is unknown
	slotTime      atomic.Int64  // their total duration, in nanoseconds
	symptoms      *symptom.Queue
	warnings      *warning.Board
	nextAttempt   func(due time.Time) time.Time
	conflictLog   logging.Throttle // by whether a cure is known
	retryLog      logging.Throttle
	lostRecordLog logging.Throttle
	lastExpired   atomic.Pointer[time.Time]
	lastEmptyBody atomic.Pointer[time.Time]
	expiredLog    logging.Throttle
	missingIDs    missingIDs
	sharedIDs     sharedIDs
	duplicateRun  duplicateRun

	loggedFirstSuccess sync.Once

	lastRepeatAfterTakeover atomic.Pointer[time.Time]
	slowResend              atomic.Pointer[status.SlowResend]
}

// New returns the telemetry of a queue, and creates its series. nextAttempt returns when a retry with a given due
// time can really start, which is later while the brake is on.
func New(
	cfg *config.Queue, log *slog.Logger, warnings *warning.Board, vectors *Vectors, symptoms *symptom.Queue,
	nextAttempt func(due time.Time) time.Time,
) *Telemetry {
	return &Telemetry{
		cfg:         cfg,
		log:         log,
		metrics:     newQueueMetrics(vectors, cfg.Name, cfg.Forward.LongWork()),
		symptoms:    symptoms,
		warnings:    warnings,
		nextAttempt: nextAttempt,
		conflictLog: logging.Throttle{Interval: sharedIDLogInterval},
		missingIDs: missingIDs{
			cfg: &cfg.Dedup,
		},
	}
}

// Posted logs the outcome of a request. next names the step that follows.
func (t *Telemetry) Posted(m *message.Message, attempt int, res forward.Result, next string) {
	if res.Status == http.StatusAccepted && res.Outcome == forward.Done && t.cfg.Forward.LongWork() {
		t.warnings.Warn("a 202 counted as done, not as a job",
			"id", m.LogID(),
			"hint", "if the work continues after the answer, send Delivery-Action: accepted, or set FORWARD_STATUS_ACCEPTED=202")
	}

	level := slog.LevelDebug
	text := "posted"
	if res.Outcome == forward.Unknown {
		level = slog.LevelWarn
		text = "the outcome of a request is unknown: the service may have done the work"
	}
	if !t.log.Enabled(context.Background(), level) {
		return
	}

	t.log.Log(context.Background(), level, text,
		"id", m.LogID(),
		m.Event.LogFields(),
		"outcome", res.Outcome.String(),
		"status", res.Status,
		"attempt", attempt,
		"next", next,
		"error", output.ErrText(res.Err))
}

// JobEnded logs and counts the outcome of a job.
func (t *Telemetry) JobEnded(m *message.Message, attempt int, outcome forward.Outcome) {
	t.log.Debug("job ended", "id", m.LogID(), "outcome", outcome.String(), "attempt", attempt)
	t.outcomes.count(outcome)

	if outcome == forward.Unknown {
		t.log.Warn("a job fell silent or exceeded FORWARD_WORK_MAX: its outcome is unknown",
			"id", m.LogID(), "attempt", attempt)
	}
}

// WarnOfPlaceholder warns that the message field which a setting names holds a placeholder such as "undefined". It
// ignores an empty value.
func (t *Telemetry) WarnOfPlaceholder(setting, value string) {
	if value != "" {
		t.warnings.Warn("a publisher sends a placeholder, which counts as missing", "setting", setting, "value", value)
	}
}

// Settled counts and logs how a delivery left this process, and ends its span.
func (t *Telemetry) Settled(m *message.Message, outcome message.Outcome) {
	t.metrics.deliveries[outcome].Inc()
	t.release(m, outcome)
	t.watchDuplicates(m, outcome)

	if outcome == message.Done {
		t.metrics.endToEnd.Observe(time.Since(m.Received).Seconds())
		t.logFirstSuccess()
	}
	if outcome == message.Duplicate {
		t.warnOfSkippedDeferral(m)
		t.warnOfSkippedCall(m)
		t.noteSkippedEmptyBody(m)
	}

	if m.Span != nil {
		m.Span.SetAttributes(attribute.String("rabbitonce.outcome", outcome.String()))
		m.Span.End()
	}

	if t.log.Enabled(context.Background(), slog.LevelDebug) {
		t.log.Debug("settled",
			"id", m.LogID(), m.Event.LogFields(), "fate", outcome.String(), "took", time.Since(m.Received).String())
	}
}

// logFirstSuccess shows that the whole way from the queue to the service works. Only its first call logs.
func (t *Telemetry) logFirstSuccess() {
	t.loggedFirstSuccess.Do(func() {
		t.log.Info("the first message succeeded: LOG_LEVEL=debug logs every message")
	})
}

// warnOfSkippedDeferral warns if a duplicate is a message that the Rebus library has sent back for later. Rebus reuses
// its ID, so it looks like a duplicate unless the ID includes the count of deferrals.
func (t *Telemetry) warnOfSkippedDeferral(m *message.Message) {
	wasDeferred := m.Headers[rebusDeferrals] != nil
	if wasDeferred && !strings.Contains(t.cfg.Dedup.IDFrom.String(), rebusDeferrals) {
		t.warnings.Warn("a message that Rebus deferred was skipped as a duplicate: it keeps its ID",
			"id", m.LogID(),
			"hint", "to process such messages, wait until the queue is empty and set DEDUP_ID_FROM=message-id+header:"+
				rebusDeferrals+",message-id")
	}
}

// DuplicateWaits counts and lists a duplicate that has to wait, because its record is claimed or its retry is not due yet. It
// does so once for each message. The failure for which the duplicate waits stays listed, with the service's response.
func (t *Telemetry) DuplicateWaits(m *message.Message, claim dedup.Claim) {
	kind := DuplicateBusy
	why := failure.Failure{Kind: failure.Busy}
	if claim.Verdict == dedup.Waiting {
		kind = DuplicateWaiting
		why = failure.Failure{Kind: failure.NotDue, Scheduled: t.Failures.isScheduled(m.Key, claim.Record)}
	}

	counted := t.CountDuplicateOnce(m, kind)
	if !counted {
		return
	}

	kept := t.Failures.keepForDuplicate(m.Key, claim)
	if !kept {
		var noResponse []byte
		t.Failures.Add(m, claim.Record.Attempts, why, noResponse, claim.Wait)
	}
}

// CountDuplicateOnce counts the message as a duplicate. It returns false if the message had been counted before.
func (t *Telemetry) CountDuplicateOnce(m *message.Message, kind Duplicate) (counted bool) {
	if m.Counted {
		return false
	}

	m.Counted = true
	t.CountDuplicate(kind)
	return true
}

// DeadLettered counts, lists and logs a dead letter that the broker has accepted, and marks its span as failed.
func (t *Telemetry) DeadLettered(m *message.Message, dead message.DeadLetter, deadLetterQueue string) {
	reason := failure.ReasonName(dead.Reason, dead.Status, dead.InDoubt)
	// A dead record that a newer version wrote can have a reason for which this version has no counter.
	if counter := t.metrics.deadLetters[dead.Reason]; counter != nil {
		counter.Inc()
	}

	if m.Span != nil {
		m.Span.SetAttributes(
			attribute.String("rabbitonce.dead_letter.reason", reason),
			attribute.String("error.type", reason),
		)
		m.Span.SetStatus(codes.Error, "dead letter: "+reason)
	}

	t.Failures.AddDeadLetter(m, dead, failure.DeadLetter)
	t.log.Warn("dead letter",
		"id", m.LogID(),
		m.Event.LogFields(),
		"reason", reason,
		"attempts", dead.Attempts,
		"status", dead.Status,
		"error", dead.Problem,
		t.responseField(dead),
		"dead_letter_queue", deadLetterQueue)
}

// FoundDespiteAnswer warns that a search has overruled the service's last answer, which is given as for a dead letter.
func (t *Telemetry) FoundDespiteAnswer(m *message.Message, last message.DeadLetter) {
	t.log.Warn("the search finds a message whose answer was no success: it counts as done",
		"id", m.LogID(),
		"status", last.Status,
		"error", last.Problem,
		t.responseField(last),
		"hint", "look at its item in the service. If that has failed, let the search leave out states that mean failure")
}

// ResentAfterSearch logs a resend whose earlier request may still wait for a lock. The service knows the message by its
// mark, if it gets one.
func (t *Telemetry) ResentAfterSearch(m *message.Message, attempt int) {
	var markField slog.Attr // the log omits an empty one
	if t.cfg.Forward.SendsMark() {
		markField = slog.String("mark", forward.Mark(m.Key))
	}

	t.log.Warn("resending a message that the search did not find: if its earlier request still runs, the work is done twice",
		"id", m.LogID(),
		markField,
		m.Event.LogFields(),
		"attempt", attempt)
}

// responseField returns the first line of a dead letter's response, or an empty field, which the log omits. A body can
// quote the message. It is logged only with the settings for an application that cannot be made to log the cause itself.
func (t *Telemetry) responseField(dead message.DeadLetter) slog.Attr {
	isRedirect := dead.Status/100 == 3 // the line is its Location
	logsBodies := t.cfg.Forward.Template != nil || t.cfg.Forward.DoneText != ""
	if len(dead.Response) == 0 || (!isRedirect && !logsBodies) {
		return slog.Attr{}
	}
	return slog.String("response", errorpage.Line(string(dead.Response)))
}

// RecordLost logs that a message with an unknown outcome has found no record. It logs at most one line in ten seconds.
func (t *Telemetry) RecordLost(m *message.Message) {
	_, mayLog := t.lostRecordLog.Admit()
	if !mayLog {
		return
	}

	t.log.Warn("the record of a retried message is gone: duplicates of finished messages may be processed again",
		"id", m.LogID(),
		"hint", "if the queue has moved to another vhost or name, set DEDUP_CONSUMER to the old {vhost}/{queue}, "+
			"and keep the store and DEDUP_PREFIX: see "+
			output.ManualAddress+"docs/4-options/moving.md. Otherwise the store has lost the record")
}

// Retrying logs that an attempt will be repeated after delay. err is that of the request, or nil.
// It logs at most one line in ten seconds.
func (t *Telemetry) Retrying(m *message.Message, attempt int, why failure.Failure, err error, delay time.Duration) {
	now := time.Now()
	suppressed, mayLog := t.retryLog.Admit()
	if !mayLog {
		return
	}

	text := "an attempt failed and will be retried"
	if why.Scheduled {
		text = "the service has asked for a message at a later time"
	}

	var errorField slog.Attr // the log omits an empty one
	if err != nil {
		errorField = slog.String("error", output.ErrText(err))
	}

	retryAt := t.nextAttempt(now.Add(delay))
	t.log.Info(text,
		"id", m.LogID(),
		m.Event.LogFields(),
		"outcome", why.Outcome.String(),
		"status", why.Status,
		errorField,
		"attempt", attempt,
		"again_in", retryAt.Sub(now).Round(time.Millisecond).String(),
		"others_since_last_line", suppressed)
}
