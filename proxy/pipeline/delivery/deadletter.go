package delivery

import (
	"cmp"
	"context"
	"errors"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/pipeline/message"
	"rabbitonce/proxy/pipeline/retry"
	"rabbitonce/proxy/pipeline/telemetry"
	"rabbitonce/proxy/status/advice"
	"rabbitonce/proxy/status/failure"
	"rabbitonce/proxy/status/hint"
)

// This file builds the dead letters, and package deadletter publishes them. dedup/reason.go says where each
// reason is chosen, and how to add a reason.

// deadLetter records a claimed message as dead, so that no duplicate is POSTed, and then publishes its dead letter.
// result is nil if no POST was made under this claim.
func (a *Attempt) deadLetter(reason dedup.Reason, result *forward.Result) message.Next {
	d := a.deliverer
	a.releaseSlots()
	a.reportTakeover(StepDeadLetter)

	outcomeUnknown := result != nil && result.Outcome == forward.Unknown
	if a.Message.InDoubt && !a.Claim.Record.EverUnknown { // the record was lost, and a redrive must find the doubt in it
		outcomeUnknown = true
	}

	deadLetter := a.newDeadLetter(reason, result)
	deadLetter.KeepRecord = a.Claim.Record.EverUnknown || outcomeUnknown // the work may be done: keep stopping duplicates
	deadLetter.NotFound = a.searchedInVain()

	if err := d.Records.markDead(a.AbortCtx, a.Claim.Lease, reason, deadLetter.DeadID, outcomeUnknown); err != nil {
		if outcomeUnknown { // the store may have lost the record, and the next claim would then be that of a new ID
			a.Message.InDoubt = true
		}
		return a.afterFailedWrite(err)
	}
	return d.DeadLetters.Publish(a.DrainCtx, a.Message, deadLetter)
}

// newDeadLetter describes the dead letter of a claimed message. result is nil if no POST was made under this claim.
func (a *Attempt) newDeadLetter(reason dedup.Reason, result *forward.Result) message.DeadLetter {
	claim := &a.Claim
	posted := result != nil

	deadLetter := message.DeadLetter{
		Reason:    reason,
		DeadID:    dedup.NewDeadID(),
		Attempts:  claim.Record.Attempts,
		FirstSeen: claim.Record.FirstClaimed,
	}
	if a.deliverer.Cfg.Forward.LongWork() {
		deadLetter.DeadID = claim.Lease.DeadID(posted) // so that a job's late report of success is still recorded
	}

	if posted {
		deadLetter.Status = result.Status
		deadLetter.Response = result.Response()
		deadLetter.Problem = a.deliverer.Limiter.Hints.ForDeadLetter(*result)
		deadLetter.WhyUnknown = a.deliverer.whyUnknown(*result)
	} else {
		a.addLastAnswer(&deadLetter)
		a.explainMissingAnswer(&deadLetter)
		a.explainSearch(&deadLetter)
	}

	if a.missesSearch() {
		deadLetter.Problem = errSearchOff.Error()
	}

	rejectedBeforeSending := posted && result.Outcome == forward.Reject && result.Status == 0
	if !posted || rejectedBeforeSending {
		deadLetter.Attempts-- // the record counts this attempt, although it sent nothing
	}

	return deadLetter
}

// deadLetterUnlessDone handles a POST whose answer calls for a dead letter. It first asks the resolver whether an
// earlier request has done the work after all.
//
// If the resolver cannot tell yet, only the record is marked dead, which rules out another POST. A later attempt
// publishes the dead letter (see republishUnlessDone).
func (a *Attempt) deadLetterUnlessDone(reason dedup.Reason, result forward.Result) message.Next {
	d := a.deliverer

	finding := a.askBeforeDeadLetter(a.Claim.Record)
	switch finding {
	case forward.NeverDone:
		return a.deadLetter(reason, &result)
	case forward.FoundDone:
		if a.findsOnlyOriginal(a.Claim.Record) {
			return a.afterOriginalFound(result)
		}
		d.logFoundDone(a.Message)
		return message.Succeed(message.NoStatus)
	}

	// The resolver cannot tell yet.
	const outcomeUnknown = false // this attempt's own POST was answered
	if err := d.Records.markDead(a.AbortCtx, a.Claim.Lease, reason, dedup.NewDeadID(), outcomeUnknown); err != nil {
		return a.afterFailedWrite(err)
	}
	return retry.AfterLookup(d.Cfg, a.Message)
}

// republishUnlessDone publishes the dead letter for a record that is already dead, for example after a job's report.
// It first asks the resolver whether an earlier request has done the work after all.
//
// The wait for a clear answer ends at RETRY_MAX_AGE, even if the resolver is down. Nothing renews a dead record, and
// after its expiry the message would be POSTed as new.
func (a *Attempt) republishUnlessDone(dead FinalRecord) message.Next {
	d := a.deliverer

	finding := a.askBeforeDeadLetter(dead.Record)
	found := finding == forward.FoundDone
	objection := a.objectionToFoundWork(dead.Record)
	if found && objection == nil {
		return a.recordFoundWork()
	}

	inconclusive := finding != forward.NeverDone && !found
	if inconclusive && time.Since(dead.Record.FirstClaimed) <= d.Cfg.Retry.MaxAge {
		if postponed, ok := errors.AsType[Postponed](a.lookupErr); ok {
			return a.waitForRoom(postponed.Delay)
		}
		return retry.AfterLookup(d.Cfg, a.Message)
	}

	if !dead.FromOwnJob && !a.Message.HasLastAnswer() { // the delivery that made the request is no duplicate
		d.Telemetry.CountDuplicate(telemetry.DuplicateDead)
	}

	deadLetter := message.DeadLetter{
		Reason:     dead.Record.Reason,
		DeadID:     dead.Record.DeadID,
		Attempts:   dead.Record.Attempts,
		FirstSeen:  dead.Record.FirstClaimed,
		KeepRecord: dead.Record.EverUnknown,
		NotFound:   a.searchedInVain(),
		Response:   dead.Report,
	}
	a.addLastAnswer(&deadLetter)
	a.explainMissingAnswer(&deadLetter)
	a.explainSearch(&deadLetter)
	if found {
		deadLetter.Problem = objection.Error()
	}
	return d.DeadLetters.Publish(a.DrainCtx, a.Message, deadLetter)
}

// objectionToFoundWork says why a dead record stays dead even if the resolver finds work. It returns nil if that is a success.
func (a *Attempt) objectionToFoundWork(dead dedup.Record) error {
	switch {
	case a.findsOnlyOriginal(dead):
		return errOriginalFound
	case a.deliverer.wasRejectedSlowly(dead):
		return errRejectedButListed
	default:
		return nil
	}
}

// recordFoundWork records a success, and only then acks, for work that the resolver has found without a claim. If the
// write fails, a later attempt asks the resolver again.
func (a *Attempt) recordFoundWork() message.Next {
	d := a.deliverer
	m := a.Message

	if _, err := d.writeDone(context.Background(), m.Key, m.Success(message.NoStatus)); err != nil {
		d.Records.closeGateOn(err)
		return retry.AfterLookup(d.Cfg, m)
	}

	d.logFoundDone(m)
	d.CountSuccess(m.Key)
	d.reply(a)
	return message.Ack(message.Done)
}

// deadLetterMissingID dead-letters a message without an ID. The attempt must hold a worker slot, so that the brake
// applies to such messages too.
func (a *Attempt) deadLetterMissingID() message.Next {
	d := a.deliverer

	sources := d.Cfg.Dedup.IDFrom
	envelope := republish.Envelope(a.Message.Delivery)

	likelyFrom := ""
	if place := advice.LikelyPlace(&envelope); place != "" {
		likelyFrom = sources.String() + "," + place // as a fallback, so that other messages keep their IDs
	}

	a.slot.RecordFailure(failure.Failure{Kind: failure.Unsent, Reason: dedup.ReasonMissingID, LikelyIDFrom: likelyFrom})
	a.releaseSlots()

	problem := "the message has no ID where DEDUP_ID_FROM looks (" + sources.String() + ")"
	switch explanation := sources.Explain(envelope); {
	case explanation != "":
		problem += ": " + explanation
	case likelyFrom == "" && len(a.Message.Body) == 0:
		problem = failure.WithAdvice(problem, output.Capitalize(hint.IDForEmptyBody))
	default:
		problem = failure.WithAdvice(problem, output.Capitalize(hint.MissingIDRemedy(likelyFrom)))
	}

	return d.DeadLetters.Publish(a.DrainCtx, a.Message, message.DeadLetter{
		Reason:  dedup.ReasonMissingID,
		Problem: problem,
	})
}

// deadLetterUnclaimed dead-letters a message that was sent without a claim. It leaves the store untouched.
func (a *Attempt) deadLetterUnclaimed(reason dedup.Reason, result forward.Result) message.Next {
	d := a.deliverer
	m := a.Message

	deadLetter := message.DeadLetter{
		Reason:     reason,
		Attempts:   m.Unclaimed.Attempts,
		Status:     result.Status,
		Response:   result.Response(),
		Problem:    d.Limiter.Hints.ForDeadLetter(result),
		KeepRecord: true,
		WhyUnknown: d.whyUnknown(result),
	}
	if m.Key != "" && d.Resolver.Provisional() {
		// After a redrive, the resolver is asked only about a message that has a dead-id.
		deadLetter.DeadID = cmp.Or(m.DeadID(), dedup.NewDeadID())
	}

	return d.DeadLetters.Publish(a.DrainCtx, m, deadLetter)
}
