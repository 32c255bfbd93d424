package delivery

import (
	"context"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/pipeline/internal/message"
	"rabbitonce/proxy/pipeline/internal/retry"
	"rabbitonce/proxy/pipeline/internal/service"
)

// decideUnknown decides what follows a request without a complete answer: one that exceeds FORWARD_TIMEOUT, a connection lost in
// mid-request, a 502 or 504, a lost lease, or a POST cut off at shutdown.
//
// The service may have done the work, so the outcome is unknown, not failed. It is logged as a warning, recorded, and counted as an
// attempt and towards the brake. Then FORWARD_ON_UNKNOWN applies:
//
//   - retry, the default: POST again with Delivery-Outcome-Unknown: true. Past FORWARD_UNKNOWN_MAX, RETRY_MAX_ATTEMPTS or
//     RETRY_MAX_AGE the message is dead-lettered instead.
//   - deadletter: dead-letter at once. The record is kept, so no duplicate is POSTed either.
//   - lookup, table: the next attempt asks the Resolver first (lookUp). A message without a claim is dead-lettered.
//
// The next attempt starts after a step of RETRY_BACKOFF, and never before the deadline of the earlier request (retry/delay.go).
// After a crash the next claim finds the expired lease, and decideGranted applies the same policy. With long work every unknown
// outcome takes that way, after FORWARD_SILENCE.
func decideUnknown(rec dedup.Record, tooOld bool, r rules) Decision {
	if r.spares(rec) && !tooOld {
		return Decision{Step: StepRetry, Delay: retry.Delay{Class: dedup.WaitUnknown, Nominal: r.retry.Backoff.Step(rec.Deferred + 2)}, Spared: true}
	}
	lastAttempt := countedAttempts(rec) >= r.retry.MaxAttempts && r.cause != CauseStranger // see extra_attempt.go
	exhausted := rec.Unknown+1 > r.unknownMax || lastAttempt || tooOld
	if r.onUnknown == forward.UnknownDeadLetter || exhausted && !r.onUnknown.Asks() {
		return Decision{Step: StepDeadLetter, Reason: dedup.ReasonUnknownOutcome}
	}
	return retryAfter(dedup.WaitUnknown, r.retry.Backoff.Step(countedAttempts(rec)))
}

// Resolver finds out what became of requests with an unknown outcome. Package resolve has them. A new one is a type there, and a
// case in addResolver (pipeline/wiring.go).
type Resolver interface {
	// Resolve must end with ctx, and may end with drainCtx.
	Resolve(ctx, drainCtx context.Context, q Question) (forward.Finding, error)
	// Provisional reports whether a late request may still do the work after "never done". That answer is then not recorded: it holds
	// for one claim, and the POST stays flagged. The resolver is also asked before each dead letter, because a service may answer
	// with an error to a key that the late request has stored.
	Provisional() bool
}

// Question asks about the first so many requests of a record.
type Question struct {
	Message     *message.Message
	Record      dedup.Record
	Requests    int
	SilentSince int64 // in Unix milliseconds; a job that reports again changes it
}

// lookUp asks what became of earlier requests. Done is recorded as a success. If the work was never done, the attempt claims again
// and POSTs. After any other answer the lookup is repeated later, until RETRY_MAX_AGE.
func (a *Attempt) lookUp() message.Next {
	d, m := a.d, a.Message
	if a.resolved { // an outcome became unknown between the two claims
		a.Withdraw()
		return message.Again()
	}
	a.resolved = true
	a.slot.StartRequest() // the lookup and its POST count as one request
	finding, err := a.ask()
	d.Log.Debug("looked up", "id", m.LogID(), "finding", finding.String(), "error", answer.ErrText(err))
	if finding == forward.NeverDone {
		return a.claimAfterNeverDone()
	}
	down := finding == forward.NotKnown && d.Outages.IsDown(a.DrainCtx) // then a proxy has answered, and the age does not end the lookups
	a.releaseSlots()
	interrupted := a.DrainCtx.Err() != nil || a.AbortCtx.Err() != nil || a.Claim.Lease.Left() <= 0
	switch {
	case finding == forward.FoundDone && !a.Claim.Record.EverUnknown:
		d.Log.Info("a redriven message was found to be done, and is not sent", "id", m.LogID(), "by", string(d.Cfg.Forward.OnUnknown))
		return message.Succeed(0)
	case finding == forward.FoundDone:
		d.logFoundDone(m)
		return message.Succeed(0)
	case finding == forward.NoService && !interrupted:
		d.Service.Gate.Close(err)
		a.Withdraw()
		return message.Again()
	case (finding == forward.NotKnown || finding == forward.StillWorking) && !interrupted && !down && lookupAge(m, a.Claim) > d.Cfg.Retry.MaxAge:
		return a.bury(dedup.ReasonUnknownOutcome, nil)
	}
	wait := retry.AfterLookup(d.Cfg, m)
	if !interrupted && finding != forward.StillWorking {
		d.Log.Warn("the outcome of a request is unknown, and the lookup was inconclusive: asking again later",
			"id", m.LogID(), "error", answer.ErrText(err), "pause", wait.Nominal.String())
	}
	a.Withdraw()
	return a.work.AskAgain(wait)
}

// ask is cut off when the lease is lost.
func (a *Attempt) ask() (forward.Finding, error) {
	ctx, cancel := context.WithCancelCause(a.AbortCtx)
	defer cancel(nil)
	lease, rec := a.Claim.Lease, a.Claim.Record
	_ = lease.AfterLost(func() { cancel(service.ErrLeaseLost) })
	defer lease.AfterLost(nil)
	sent := rec.Attempts - 1 // this attempt has sent nothing
	return a.d.Resolver.Resolve(ctx, a.DrainCtx, Question{a.Message, rec, sent, lease.SilentSince().UnixMilli()})
}

// claimAfterNeverDone records that the service never did the work, unless that is provisional, and claims again with the same token.
func (a *Attempt) claimAfterNeverDone() message.Next {
	if a.d.Resolver.Provisional() {
		a.notDone = new(a.Claim.Record)
		return a.claimAndAct()
	}
	ctx, cancel := message.RecordContext()
	settlement, err := a.d.Records.Store.Clear(ctx, a.Claim.Lease)
	cancel()
	if a.d.Records.closeGateOn(err) {
		a.Withdraw() // restores what the claim found, even if the write did arrive
		return message.Again()
	}
	if err := applied(settlement, err); err != nil {
		return a.notRecorded(err)
	}
	return a.claimAndAct()
}

// lookupAge is the age that ends inconclusive lookups. The record cannot tell it for a redriven message: each release restores the
// dead record, and each claim then restarts its age.
func lookupAge(m *message.Message, claim dedup.Claim) time.Duration {
	if m.DeadID() != "" && claim.Record.Attempts == 1 {
		return time.Since(m.FirstSeen)
	}
	return age(claim)
}

// buryUnlessDone follows a POST whose answer calls for a dead letter. If the resolver has no answer yet, the record becomes dead,
// which rules out another POST, and the dead letter is left to unlessDoneAfterAll. That letter waits for the resolver, at most until
// RETRY_MAX_AGE, and lacks the service's answer.
func (a *Attempt) buryUnlessDone(reason dedup.Reason, res forward.Result) message.Next {
	switch a.askBeforeDeadLetter(a.Claim.Record) {
	case forward.NeverDone:
		return a.bury(reason, &res)
	case forward.FoundDone:
		a.d.logFoundDone(a.Message)
		return message.Succeed(0)
	}
	if err := a.d.Records.markDead(a.AbortCtx, a.Claim.Lease, reason, dedup.NewDeadID(), false); err != nil {
		return a.notRecorded(err)
	}
	return retry.AfterLookup(a.d.Cfg, a.Message)
}

// unlessDoneAfterAll publishes the dead letter of a record that is dead already, as after a job's report. The wait for an answer ends at
// RETRY_MAX_AGE even if the resolver is down: nothing renews a dead record, and without it the message would be POSTed as new.
func (a *Attempt) unlessDoneAfterAll(rec dedup.Record, publish func() message.Next) message.Next {
	d, m := a.d, a.Message
	switch finding := a.askBeforeDeadLetter(rec); {
	case finding == forward.FoundDone:
		err := d.Completer.writeDone(context.Background(), m.Key, m.Fingerprint, 0)
		if err == nil {
			d.logFoundDone(m)
			d.Completer.CountSuccess(m.Key)
			return message.Ack(message.Done)
		}
		d.Records.closeGateOn(err)
	case finding == forward.NeverDone, time.Since(rec.FirstClaimed) > d.Cfg.Retry.MaxAge:
		return publish()
	}
	return retry.AfterLookup(d.Cfg, m)
}

// askBeforeDeadLetter returns NeverDone if there is nothing to ask.
func (a *Attempt) askBeforeDeadLetter(rec dedup.Record) forward.Finding {
	if !rec.EverUnknown || !a.d.Resolver.Provisional() {
		return forward.NeverDone
	}
	finding, _ := a.d.Resolver.Resolve(a.DrainCtx, a.DrainCtx, Question{Message: a.Message, Record: rec, Requests: rec.Attempts})
	return finding
}

func (d *Deliverer) logFoundDone(m *message.Message) {
	d.Log.Info("an unknown outcome was found to be done", "id", m.LogID(), "by", string(d.Cfg.Forward.OnUnknown))
}
