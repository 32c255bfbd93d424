package delivery

import (
	"context"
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

	granted := attemptName(rec, countedAttempts(rec)+1)
	_, err := a.d.Records.write(a.AbortCtx, func(ctx context.Context) (dedup.Settlement, error) {
		return dedup.Applied, a.d.Memos.Put(ctx, a.extraAttemptMemo(), granted, cfg.Dedup.Retention)
	})
	if err != nil {
		a.d.Log.Debug("an extra attempt could not be recorded", "id", a.Message.LogID(), "error", err.Error())
	}
}

// claimOnce sets a.Claim, and decides what follows with regard to an extra attempt. After an error, the claim may still be granted.
func (a *Attempt) claimOnce(req dedup.ClaimRequest) (decision Decision, err error) {
	a.Claim, err = a.d.Records.Store.Claim(a.AbortCtx, req)
	if err != nil {
		return Decision{}, err
	}

	r := a.rules()
	decision = decideClaim(a.Claim, r)
	attempts := countedAttempts(a.Claim.Record)
	if decision.Step != StepDeadLetter || attempts <= r.retry.MaxAttempts {
		return decision, nil
	}

	ctx, cancel := message.RecordContext()
	defer cancel()
	granted, err := a.d.Memos.Read(ctx, a.extraAttemptMemo())
	if err != nil {
		return Decision{}, err
	}

	if granted[0] == attemptName(a.Claim.Record, attempts) {
		r.retry.MaxAttempts = attempts
	}
	return decideClaim(a.Claim, r), nil
}

func (a *Attempt) extraAttemptMemo() string {
	return fmt.Sprintf("extra:%.16x", sha256.Sum256([]byte(a.Message.Key)))
}

// attemptName identifies a counted attempt. The time of the first claim tells it from the same number after a redrive.
func attemptName(rec dedup.Record, number int) string {
	return fmt.Sprint(rec.FirstClaimed.UnixMilli(), number)
}
