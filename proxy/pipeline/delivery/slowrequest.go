package delivery

import (
	"errors"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/pipeline/message"
	"rabbitonce/proxy/pipeline/retry"
	"rabbitonce/proxy/status/failure"
)

// A search cannot see a request that is still running. A slow request is likely to go on, for example because it waits
// for a lock, whoever has ended it and however. Nothing can prove that it has ended, so an empty search never resends it.
// No record can say "slow", so it is marked dead at once, which binds every copy of the message and every release. Its
// dead letter is published after an extra wait, unless the search has found the work by then.
//
// In two cases the message is sent again after that wait, and slowresend.go reports the risk. Under ORDERING, a dead
// letter would break the order, so the record only waits. After a crash, nobody knows whether the request was slow.
//
// The price is a dead letter for each slow request that saves nothing, as on a node that hangs. To resend once no
// transaction waits for a lock would avoid that, but a full pool or a frozen process holds no lock.
//
// The message that made the request also searches at the deadline, without a claim. That early search can only end it
// as done.
//
// No error shortens the wait before a search, because a gateway can fail promptly while the work goes on.

// extraWait returns how long a late commit is awaited past the deadline of a slow request. It is 0 if no search follows.
func (d *Deliverer) extraWait() time.Duration {
	if !d.Cfg.Forward.Searches() || d.Cfg.Dedup.Mode == dedup.ModeObserve {
		return 0
	}
	return d.Cfg.Forward.LateCommitWait()
}

// mayCommitLate reports whether the attempt's request was slow, and a search can find what it commits later.
func (a *Attempt) mayCommitLate(result forward.Result) bool {
	if result.Outcome != forward.Unknown && result.Outcome == result.Requested {
		return false // no gateway writes Delivery-Action, so the service has ended its work
	}

	return a.wasSlow(result) && a.deliverer.extraWait() > 0
}

func (a *Attempt) wasSlow(result forward.Result) bool {
	return a.requestTook >= forward.SlowRequest || errors.Is(result.Err, forward.ErrTimeout)
}

// awaitsSlowRequestsAsDead reports whether the queue ends a slow request by its search or by a dead letter.
func (d *Deliverer) awaitsSlowRequestsAsDead() bool {
	return d.extraWait() > 0 && !d.Cfg.Ordering.Enabled()
}

// forbidsResend reports whether only an operator may send the message again after this result.
func (a *Attempt) forbidsResend(result forward.Result) bool {
	return result.Outcome == forward.Unknown && a.wasSlow(result) && a.deliverer.awaitsSlowRequestsAsDead()
}

// recordSlowRequest marks the record dead, and lets the message wait for its early search.
func (a *Attempt) recordSlowRequest(result forward.Result) message.Next {
	d := a.deliverer
	m := a.Message

	untilDeadline := max(a.Claim.Lease.DeadlineLeft(), 0) + retry.ClockSlack
	untilDeadLetter := untilDeadline + d.extraWait()
	m.SetEarlySearch(time.Now().Add(untilDeadline))
	m.InDoubt = true

	a.noteRetry(result, a.Claim.Record, untilDeadLetter)
	d.Telemetry.WillRetry(m, a.Claim, result, dedup.WaitUnknown)
	d.Telemetry.Failures.Add(m, a.Claim.Record.Attempts, failure.OfRequest(result), result.Response(), untilDeadLetter)

	const outcomeUnknown = true
	if err := d.Records.markDead(a.AbortCtx, a.Claim.Lease, dedup.ReasonUnknownOutcome, dedup.NewDeadID(), outcomeUnknown); err != nil {
		return a.afterFailedWrite(err)
	}
	return message.Wait(untilDeadline)
}

// untilDeadLetter returns how long the dead record that the claim has found still awaits a late commit. The result is not
// positive for any other claim. The record does not say why its outcome is unknown, so any such record waits.
func (a *Attempt) untilDeadLetter() time.Duration {
	d := a.deliverer
	dead := a.Claim.Record

	if a.Claim.Verdict != dedup.Dead || dead.Reason != dedup.ReasonUnknownOutcome || !d.awaitsSlowRequestsAsDead() {
		return 0
	}
	return dead.NotBefore.Add(d.extraWait()).Sub(a.Claim.Now)
}

var errRejectedButListed = errors.New("the message was rejected, but the search lists it: " +
	"look at that item in the service, and mark this as done if it was accepted")

// wasRejectedSlowly reports whether a dead record is that of a slow rejection, which may be stored as an unknown
// outcome. An item that the search lists may then be the refused one. A rejection after a lost record looks the same.
func (d *Deliverer) wasRejectedSlowly(dead dedup.Record) bool {
	awaitsDeadline := dead.NotBefore.After(dead.At)
	allUnknown := dead.Unknown == dead.Attempts // also holds if the record was written after the deadline
	buriedAsUnknown := awaitsDeadline || allUnknown

	return buriedAsUnknown && dead.Reason == dedup.ReasonRejected && d.Cfg.Forward.Searches()
}

// extendIfSlow returns how long the record must wait after a request. ordinary is the wait that its outcome calls for.
// If the record waits longer, the message is set to search after the ordinary wait.
func (a *Attempt) extendIfSlow(result forward.Result, ordinary time.Duration) time.Duration {
	if !a.mayCommitLate(result) {
		return ordinary
	}

	extended := a.Claim.Lease.DeadlineLeft() + retry.ClockSlack + a.deliverer.extraWait()
	if extended <= ordinary {
		return ordinary
	}

	a.Message.SetEarlySearch(time.Now().Add(ordinary))
	return extended
}

// unrecordedWait returns what is left of the longer wait that the holder of an expired claim could not record, because
// it has crashed or lost the store. Its request may have been slow. The result is not positive without a takeover.
func (a *Attempt) unrecordedWait() time.Duration {
	d := a.deliverer
	if !a.Claim.Lease.TookOver() || d.extraWait() == 0 {
		return 0
	}

	sinceExpiry := a.Claim.Now.Sub(a.Claim.Lease.SilentSince())
	return d.extraWait() - sinceExpiry
}

// awaitLateCommit gives a takeover back for its unrecordedWait. The expired claim then holds back every copy of the message.
func (a *Attempt) awaitLateCommit(wait time.Duration) message.Next {
	requests := a.Claim.Record.Attempts - 1 // this attempt has sent nothing

	a.deliverer.Telemetry.Failures.Add(a.Message, requests, failure.Failure{Kind: failure.LateCommit}, nil, wait)
	return a.postponeLookup(wait)
}

// awaitsEarlySearch reports whether the claim has found the extended wait, and the message has yet to search during it.
func (a *Attempt) awaitsEarlySearch() bool {
	isWaiting := a.Claim.Verdict == dedup.Waiting && a.Claim.Record.EverUnknown
	return isWaiting && !a.Message.EarlySearch().IsZero() && a.deliverer.Cfg.Forward.Searches()
}

// searchEarly ends the message as done if its search is due and finds the work. Otherwise the message waits on,
// for what is left of the record's wait.
func (a *Attempt) searchEarly(recordWait time.Duration) message.Next {
	m := a.Message
	recordDue := time.Now().Add(recordWait)

	if m.EarlySearch().IsZero() { // the message has searched already, or is a duplicate
		return message.Wait(recordWait)
	}
	if untilSearch := time.Until(m.EarlySearch()); untilSearch > 0 { // a wait queue has returned the message early
		return message.Wait(min(untilSearch, recordWait))
	}
	if err := a.slot.Admit(a.DrainCtx); err != nil {
		return a.deliverer.Waits.AfterSlotError(a.DrainCtx, m, err)
	}

	a.ownSlot.BeginSearch()
	question := Question{Message: m, Record: a.Claim.Record, Requests: a.Claim.Record.Attempts}
	finding, err := a.resolve(a.DrainCtx, question)
	a.releaseSlots()

	if finding == forward.FoundDone {
		return a.recordFoundWork()
	}
	if postponed, ok := errors.AsType[Postponed](err); ok {
		return a.waitForRoom(postponed.Delay)
	}

	m.SetEarlySearch(time.Time{})
	if untilDue := time.Until(recordDue); untilDue > 0 {
		return message.Wait(untilDue)
	}
	return message.Again()
}
