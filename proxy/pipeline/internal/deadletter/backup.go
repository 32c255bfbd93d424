package deadletter

import (
	"context"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/internal/policy"
	"rabbitonce/proxy/pipeline/internal/message"
)

// A backup is a dead letter for an interrupted message that may expire before another consumer gets it. The record is left alone,
// and the message still returns. So most backups are of work that gets done, and redriving one can repeat that work.

// shortTTL is the queue TTL below which an ordinary restart or pause can outlast a message.
const shortTTL = time.Hour

const backupProblem = "this is a backup: the message returned to its queue unfinished, and may have expired there. " +
	"If the service has done the work, discard this copy. Otherwise redrive it"

// MoveNeedsBackup reports whether a message that returns from a wait queue is likely to expire without a trace. The source queue's
// TTL starts again then, and no replica may be consuming. For a longer TTL, the guard's warning has to do.
func (p *Publisher) MoveNeedsBackup() bool {
	limits := &p.Guard.Verdict().Source
	return limits.MessageTTL < min(shortTTL, p.Cfg.Retry.MaxAge) && !limits.DeadLetters
}

// RequeueNeedsBackup reports whether a requeue could lose the message. It keeps its age, so it can expire at once under any TTL.
// Only a dead-letter exchange whose bindings were read replaces the backup.
func (p *Publisher) RequeueNeedsBackup(m *message.Message) bool {
	verdict := p.Guard.Verdict()
	kept := verdict.Routes(m.Delivered.Key) == policy.Yes && verdict.KeepsExpired(m.Delivered.Key)
	return !kept
}

// BackUp publishes a backup, and reports whether the message is safe. With DEADLETTER_MODE=reject there is no queue for backups.
// The user has vouched for the dead-letter exchange then, which counts until the broker shows otherwise.
func (p *Publisher) BackUp(ctx context.Context, m *message.Message) bool {
	if p.byReject() {
		verdict := p.Guard.Verdict()
		return !verdict.Source.Checked && rejectRefusal(verdict, m.Delivered) == nil
	}

	l := message.DeadLetter{
		Reason:    dedup.ReasonMaxAge,
		Attempts:  m.Request.Attempt,
		FirstSeen: m.FirstSeen,
		Problem:   backupProblem,
	}
	if ctx.Err() != nil || p.publishOnce(ctx, m, l) != nil {
		return false
	}
	p.Telemetry.DeadLettered(m, l, p.Cfg.DeadLetterQueue)
	return true
}
