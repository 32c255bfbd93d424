package delivery

import (
	"cmp"
	"context"
	"errors"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/internal/failure"
	"rabbitonce/proxy/pipeline/internal/message"
	"rabbitonce/proxy/pipeline/internal/retry"
	"rabbitonce/proxy/pipeline/internal/telemetry"
)

// claimSlack is the time allowed between a claim and its POST.
const claimSlack = time.Second

var errUnclaimed = errors.New("the store is down, and the queue continues without it")

// Deadline is how long after a claim no other POST may begin, even if this process dies. With long work it includes
// FORWARD_SILENCE, because nothing is written when the service accepts.
func Deadline(cfg *config.Queue) time.Duration {
	if cfg.Forward.LongWork() {
		return claimSlack + cfg.Forward.Timeout + cfg.Forward.Silence
	}
	return claimSlack + cfg.Forward.Timeout
}

// claimAndAct claims the message, and passes the decision to Act. With long work, that feature sees the decision first.
func (a *Attempt) claimAndAct() message.Next {
	d, m := a.d, a.Message
	decision, err := a.claim()
	switch {
	case errors.Is(err, errUnclaimed):
		return a.sendUnclaimed()
	case errors.Is(err, dedup.ErrForeignRecord):
		d.Log.Warn("a message cannot be claimed", "id", m.LogID(), "error", err.Error())
		d.Telemetry.Failures.Add(m, 0, failure.Failure{Kind: failure.ForeignKey}, nil, retry.ForeignKeyDelay)
		return message.Wait(retry.ForeignKeyDelay)
	case err != nil:
		return a.withoutRequest(err)
	case decision.Step == StepPost:
		m.Counted = true
	case d.Cfg.Dedup.Mode == dedup.ModeObserve && !m.Job.Following:
		return a.observe()
	}
	return a.work.Act(decision)
}

// Act does what a claim calls for.
func (a *Attempt) Act(decision Decision) message.Next {
	d, m, rec := a.d, a.Message, a.Claim.Record
	switch decision.Step {
	case StepPost:
		return a.RecordAnswer(a.Send(d.Service.Post))
	case StepLookup:
		return a.lookUp()
	case StepAck, StepRepublish:
		return a.EndByRecord(rec, false, nil)
	case StepConflict:
		a.slot.RecordFailure(flow.Failure{Reason: dedup.ReasonConflict})
		a.releaseSlots()
		d.Telemetry.CountDuplicate(telemetry.DuplicateConflict)
		return d.DeadLetters.Publish(a.DrainCtx, m, message.DeadLetter{
			Reason: decision.Reason, Attempts: rec.Attempts, FirstSeen: rec.FirstClaimed,
			Problem: "this message ID was already used with a different body. " + failure.ConflictAdvice,
		})
	case StepDeadLetter:
		return a.bury(decision.Reason, nil)
	}
	d.Telemetry.Busy(m, a.Claim)
	return retry.AsDuplicate(d.Cfg, m, a.Claim)
}

// EndByRecord ends a delivery whose record is done or dead. It counts as a duplicate, unless the record is the result of
// its own job. response is the body of that report, for the dead letter.
func (a *Attempt) EndByRecord(rec dedup.Record, own bool, response []byte) message.Next {
	d, m := a.d, a.Message
	a.releaseSlots()
	if rec.State == dedup.StateDone {
		d.Telemetry.Failures.Forget(m.Key)
		if own {
			m.Received = m.FirstSeen // end_to_end_seconds includes the job
			return message.Ack(message.Done)
		}
		d.Telemetry.CountDuplicate(telemetry.DuplicateDone)
		return message.Ack(message.Duplicate)
	}
	return a.unlessDoneAfterAll(rec, func() message.Next {
		if !own {
			d.Telemetry.CountDuplicate(telemetry.DuplicateDead)
		}
		return d.DeadLetters.Publish(a.DrainCtx, m, message.DeadLetter{
			Reason: rec.Reason, DeadID: rec.DeadID, Attempts: rec.Attempts, FirstSeen: rec.FirstClaimed, KeepRecord: rec.EverUnknown, Response: response,
		})
	})
}

// claim sets a.Claim and decides what follows. It retries until the store answers, always with the same token, so that a claim
// whose reply was lost is recognised as ours. It also claims again if a granted claim has become too old for a POST.
//
// The error is errUnclaimed, dedup.ErrForeignRecord, flow.ErrHeldBack, errPostponed or the cause of DrainCtx. No lease is held then.
func (a *Attempt) claim() (decision Decision, err error) {
	r, m, req := a.d.Records, a.Message, a.claimRequest()
	held := a.Claim.Lease // from before a lookup, otherwise nil
	if r.Optional && !r.Gate.IsOpen() {
		dropLease(held)
		return decision, errUnclaimed
	}
	for tries := 1; ; tries++ {
		decision, err = a.claimOnce(req)
		held = cmp.Or(a.Claim.Lease, held)
		if err == nil && begunEarlier(a.Claim) {
			m.MarkBegun()
		}
		if errors.Is(err, dedup.ErrForeignRecord) {
			dropLease(held)
			return decision, err
		}
		if err != nil && a.AbortCtx.Err() == nil {
			r.Gate.Close(err)
			if r.Optional && a.DrainCtx.Err() == nil {
				dropLease(held)
				return decision, errUnclaimed
			}
			end := a.d.Waits.Begin(m)
			_ = r.Gate.Wait(a.DrainCtx)
			end()
		}
		if a.DrainCtx.Err() != nil {
			r.abandon(a.AbortCtx, m, req, held, err)
			return decision, context.Cause(a.DrainCtx)
		}
		if err != nil {
			continue
		}
		if a.Claim.Lease == nil {
			dropLease(held) // the record is no longer ours
		}
		if decision.Step == StepPost || decision.Step == StepLookup {
			if err = a.slot.Admit(a.DrainCtx); err == nil && decision.Step == StepPost {
				err = a.admitRequest(stakeOf(a.Claim.Record, age(a.Claim), a.rules()))
			}
			if err != nil {
				r.abandon(a.AbortCtx, m, req, held, nil)
				return decision, err
			}
		}
		if decision.Step != StepPost || isFresh(a.Claim.Lease, req) { // a lookup is followed by another claim anyway
			return decision, nil
		}
		if tries%10 == 0 {
			a.d.Log.Warn("the store is too slow: claims expire before the request can start. It must answer within a second, and DEDUP_LEASE should be 2s or more",
				"id", m.LogID(), "claims", tries)
		}
	}
}

func (a *Attempt) claimRequest() dedup.ClaimRequest {
	cfg, m := a.d.Cfg, a.Message
	return dedup.ClaimRequest{
		Key: m.Key, Token: a.token, Fingerprint: m.Fingerprint, DeadID: m.DeadID(), Compare: cfg.Dedup.OnConflict == dedup.ConflictDeadletter,
		Lease: cfg.Dedup.Lease, Deadline: Deadline(cfg), Reports: cfg.Forward.LongWork(), Retention: cfg.Dedup.Retention,
	}
}

func (a *Attempt) rules() rules {
	r := rulesOf(a.d.Cfg)
	r.redriven = a.d.Resolver.Provisional() && a.Message.RedrivenInDoubt() && a.d.Cfg.Dedup.Mode != dedup.ModeObserve
	r.notDone = isSameClaim(a.notDone, &a.Claim.Record)
	r.cause = a.cause
	return r
}

// isSameClaim reports whether no other holder has had the record in between, which the counters would show. earlier may be nil.
func isSameClaim(earlier, now *dedup.Record) bool {
	return earlier != nil && earlier.Attempts == now.Attempts && earlier.FirstClaimed.Equal(now.FirstClaimed)
}

// isFresh reports whether a POST may start: the lease can be renewed in time, and the request ends before the recorded deadline.
func isFresh(l *dedup.Lease, req dedup.ClaimRequest) bool {
	return l.Left() >= req.Lease/3 && l.DeadlineLeft() >= req.Deadline-claimSlack
}

// begunEarlier reports whether a claim found unfinished work. The delivery that began it may be gone, so this one must not expire.
func begunEarlier(c dedup.Claim) bool {
	if c.Verdict == dedup.Claimed {
		return c.Record.Attempts > 1 || c.Record.EverUnknown
	}
	return c.Verdict != dedup.Done && c.Verdict != dedup.Conflict
}
