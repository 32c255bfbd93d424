package pipeline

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
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/status"
)

// journal reports what happens to messages: in the log, the metrics, the spans and the list of recent failures.
type journal struct {
	log          *slog.Logger
	metrics      *queueMetrics
	nextAttempt  func(due time.Time) time.Time // allows for the brake
	failures     recentFailures
	missingID    atomic.Int64 // dead letters without an ID, which cannot be listed
	retryLog     retryLog
	placeholders sync.Map    // those that were logged; package id knows only a few
	advisor      *advisor    // nil unless DEDUP_MODE=observe
	warnOf202    atomic.Bool // set with long work, until the warning is logged
}

func (j *journal) noteOutcome(m *message, attempt int, res forward.Result, next step) {
	j.notePlain202(m, res)
	level, message := slog.LevelDebug, "posted"
	if res.Outcome == forward.Unknown {
		level, message = slog.LevelWarn, "the outcome of a request is unknown: the service may have done the work"
	}
	if j.log.Enabled(context.Background(), level) {
		j.log.Log(context.Background(), level, message, "id", m.logID(), "outcome", res.Outcome.String(), "status", res.Status,
			"attempt", attempt, "next", string(next), "error", answer.ErrText(res.Err))
	}
}

// notePlain202 warns once of a service that probably meant to accept a job.
func (j *journal) notePlain202(m *message, res forward.Result) {
	if res.Status == http.StatusAccepted && res.Outcome == forward.Done && j.warnOf202.Swap(false) {
		j.log.Warn("a 202 counted as done, not as a job", "id", m.logID(),
			"hint", "if the work continues after the answer, send Delivery-Action: accepted, or set FORWARD_STATUS_ACCEPTED=202")
	}
}

func (j *journal) noteFoundDone(m *message, by forward.UnknownPolicy) {
	j.log.Info("an unknown outcome was found to be done", "id", m.logID(), "by", string(by))
}

func (j *journal) noteDroppedHeaders(m *message, res forward.Result) {
	if res.DroppedHeaders > 0 {
		j.log.Warn("headers of the message did not fit into the request and were left out, the largest first",
			"id", m.logID(), "left_out", res.DroppedHeaders)
	}
}

// notePlaceholder logs once that a setting found a value like "undefined". It ignores "".
func (j *journal) notePlaceholder(setting, value string) {
	if value == "" {
		return
	}
	if _, logged := j.placeholders.LoadOrStore(setting+strings.ToLower(value), true); !logged {
		j.log.Warn("a publisher sends a placeholder, which counts as missing", "setting", setting, "value", value)
	}
}

func (j *journal) noteSettled(m *message, d disposition) {
	j.metrics.deliveries[d].Inc()
	if m.span != nil {
		m.span.SetAttributes(attribute.String("rabbitonce.outcome", d.String()))
		m.span.End()
	}
	if j.log.Enabled(context.Background(), slog.LevelDebug) {
		j.log.Debug("settled", "id", m.logID(), "fate", d.String(), "took", time.Since(m.received).String())
	}
}

// noteBusy reports a duplicate that has to wait for its record.
func (j *journal) noteBusy(m *message, claim dedup.Claim) {
	kind, why := duplicateBusy, "a request for it may still be in flight"
	if claim.Verdict == dedup.Waiting {
		kind, why = duplicateWaiting, "it waits for its next attempt"
	}
	if j.countDuplicateOnce(m, kind) {
		j.noteFailure(m.key, m, claim.Record.Attempts, why, nil, claim.Wait)
	}
}

func (j *journal) countDuplicateOnce(m *message, kind duplicateKind) (counted bool) {
	if m.counted {
		return false
	}
	m.counted = true
	j.metrics.duplicates[kind].Inc()
	return true
}

// noteDeadLetter reports a dead letter that the broker has accepted.
func (j *journal) noteDeadLetter(m *message, info DeadLetterInfo, deadLetterQueue string) {
	reason := info.Reason.String()
	j.metrics.deadLetters[info.Reason].Inc()
	if m.span != nil {
		m.span.SetAttributes(attribute.String("rabbitonce.dead_letter.reason", reason), attribute.String("error.type", reason))
		m.span.SetStatus(codes.Error, "dead letter: "+reason)
	}
	j.listDeadLetter(m, info, "")
	j.log.Warn("dead letter", "id", m.logID(), "reason", reason, "attempts", info.Attempts, "status", info.Status,
		"error", info.Problem, "dead_letter_queue", deadLetterQueue)
}

func (j *journal) listDeadLetter(m *message, info DeadLetterInfo, suffix string) {
	key := m.key
	if info.Reason == dedup.ReasonConflict {
		key += " conflict" // the success of the other message with this ID must not remove the entry
	}
	j.noteFailure(key, m, info.Attempts, status.DeadLetterPrefix+info.Cause()+suffix, info.Response, 0)
}

// noteFailure lists a message among the recent failures. A delay of 0 means that there is no retry.
func (j *journal) noteFailure(key string, m *message, attempts int, why string, response []byte, delay time.Duration) {
	if key == "" {
		j.missingID.Add(1)
		return
	}
	f := status.RecentFailure{ID: m.logID(), At: time.Now().UTC(), Attempts: attempts, Why: why}
	f.Response = answer.FirstLine(string(response))
	if delay > 0 {
		f.Next = new(f.At.Add(delay))
	}
	j.failures.put(key, f)
}

func (j *journal) logRetry(m *message, attempt int, f flow.Failure, delay time.Duration) {
	now := time.Now()
	if suppressed, ok := j.retryLog.admit(now); ok {
		j.log.Info("an attempt failed and will be retried", "id", m.logID(), "outcome", f.Outcome.String(), "status", f.Status, "attempt", attempt,
			"again_in", j.nextAttempt(now.Add(delay)).Sub(now).Round(time.Millisecond).String(), "others_since_last_line", suppressed)
	}
}

// retryLog allows one line about retries every ten seconds, so that a service that fails every request cannot flood the log.
type retryLog struct {
	mu         sync.Mutex
	loggedAt   time.Time
	suppressed int // lines since then
}

func (r *retryLog) admit(now time.Time) (suppressed int, ok bool) {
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
