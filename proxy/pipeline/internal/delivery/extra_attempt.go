package delivery

import (
	"crypto/sha256"
	"fmt"

	"rabbitonce/dedup"
	"rabbitonce/proxy/pipeline/internal/message"
)

// A stranger's answer must not be a message's last attempt. But a first unknown outcome has to be recorded as an attempt, because that
// is what flags the repeats. If it was the last one, a memo grants another. Without the memo, the message is dead-lettered.

// setCause notes what the answer is put down to, and grants the extra attempt if one is needed.
func (a *Attempt) setCause(cause Cause) {
	a.cause = cause
	if cause != CauseStranger || a.Claim.Lease == nil || a.IsSpared() {
		return
	}

	cfg, rec := a.d.Cfg, a.Claim.Record
	if countedAttempts(rec) < cfg.Retry.MaxAttempts || age(a.Claim) > cfg.Retry.MaxAge {
		return
	}

	ctx, cancel := message.RecordContext()
	defer cancel()
	err := a.d.Memos.Put(ctx, a.extraAttemptMemo(), attemptName(rec, countedAttempts(rec)+1), cfg.Dedup.Retention)
	a.d.Records.closeGateOn(err)
}

// decideAfterClaim is decideClaim with regard to an extra attempt.
func (a *Attempt) decideAfterClaim() Decision {
	r := a.rules()
	decision := decideClaim(a.Claim, r)

	attempts := countedAttempts(a.Claim.Record)
	if decision.Step != StepDeadLetter || attempts <= r.retry.MaxAttempts {
		return decision
	}

	ctx, cancel := message.RecordContext()
	defer cancel()
	granted, err := a.d.Memos.Read(ctx, a.extraAttemptMemo())
	if err != nil || granted[0] != attemptName(a.Claim.Record, attempts) {
		return decision
	}

	r.retry.MaxAttempts = attempts
	return decideClaim(a.Claim, r)
}

func (a *Attempt) extraAttemptMemo() string {
	return fmt.Sprintf("extra:%.16x", sha256.Sum256([]byte(a.Message.Key)))
}

// attemptName identifies a counted attempt. The time of the first claim tells it from the same number after a redrive.
func attemptName(rec dedup.Record, number int) string {
	return fmt.Sprint(rec.FirstClaimed.UnixMilli(), number)
}
