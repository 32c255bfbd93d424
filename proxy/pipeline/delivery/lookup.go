package delivery

import (
	"context"
	"errors"
	"fmt"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/forward/proxyprobe"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/pipeline/message"
	"rabbitonce/proxy/pipeline/retry"
	"rabbitonce/proxy/status/failure"
	"rabbitonce/proxy/status/unknown"
)

// admitLookup fails if the request after the lookup would have to wait. The message would otherwise be looked up at each return.
// Its first lookup needs no room for a repeat, so that saved work ends at once.
func (a *Attempt) admitLookup() error {
	d := a.deliverer

	if d.repeats.stillLacksRoom(a.Message.Key, a.Claim.Record, d.Cfg.Forward.Concurrency) {
		return errNoRoomForRepeat
	}
	return a.checkHeld(a.Claim.Record, age(a.Claim))
}

// lookUp asks what became of earlier requests. If the work is done, the attempt succeeds. If it was never done, the
// attempt claims again and POSTs. After any other answer the lookup is repeated later, until RETRY_MAX_AGE.
func (a *Attempt) lookUp() message.Next {
	if a.lookedUp {
		// Another outcome has become unknown since this attempt's first lookup. Leave it to the next attempt.
		a.ReleaseClaim()
		return message.Again()
	}
	a.lookedUp = true

	finding, err := a.askWithinRate()
	if postponed, ok := errors.AsType[Postponed](err); ok {
		return a.postponeLookup(postponed.Delay)
	}
	a.deliverer.Log.Debug("looked up", "id", a.Message.LogID(), "finding", finding.String(), "error", output.ErrText(err))

	if errors.Is(err, ErrBlocksWitness) {
		if wait := a.unrecordedWait(); wait > 0 { // the search may yet find the work
			return a.awaitLateCommit(wait)
		}
		return a.deadLetter(dedup.ReasonUnknownOutcome, nil) // with the last answer, which may say what is invalid
	}
	if errors.Is(err, ErrUnresolvable) {
		unsent := forward.Result{Outcome: forward.Reject, Err: fmt.Errorf("%s, because %w", lookBeforeRetry, err)}
		return a.deadLetter(dedup.ReasonUnknownOutcome, &unsent)
	}

	switch finding {
	case forward.NeverDone:
		return a.afterNeverDone()
	case forward.FoundDone:
		if a.findsOnlyOriginal(a.Claim.Record) {
			return a.afterOriginalFound(forward.Result{Outcome: forward.Reject}) // nothing was sent
		}
		return a.afterFoundDone()
	default:
		return a.afterInconclusiveLookup(finding, err)
	}
}

// askWithinRate asks the resolver, whose requests each take a turn of FORWARD_RATE. After "never done", the rate allows the POST.
func (a *Attempt) askWithinRate() (forward.Finding, error) {
	slot := a.pacedSlot() // a message that needs a lookup has left its batch
	slot.BeginSearch()
	finding, err := a.askUnderLease()
	if finding != forward.NeverDone || a.unrecordedWait() > 0 {
		return finding, err
	}

	// The claim that follows sets a new deadline, and notices if another holder has come between.
	if err := a.awaitResend(slot); err != nil {
		return forward.NoAnswer, err
	}
	return forward.NeverDone, nil
}

// postponeLookup lets the message wait for its search without a claim or a worker slot.
func (a *Attempt) postponeLookup(delay time.Duration) message.Next {
	a.ReleaseClaim()
	return a.waitForRoom(delay)
}

// waitForRoom returns the wait of a message whose search was postponed.
func (a *Attempt) waitForRoom(delay time.Duration) message.Next {
	if time.Since(a.Message.Received) > retry.MaxLocalWait {
		delay = max(delay, config.ReturnStep) // in a wait queue, before the broker's consumer timeout
	}
	return message.Wait(delay)
}

// askUnderLease asks the resolver about the requests before this attempt. The call is cut off if the lease is lost or
// AbortCtx ends. The resolver also gets DrainCtx, so that it can stop waiting as soon as a pause or shutdown begins.
func (a *Attempt) askUnderLease() (forward.Finding, error) {
	lease := a.Claim.Lease

	ctx, cancel := context.WithCancelCause(a.AbortCtx)
	defer cancel(nil)

	_ = lease.AfterLost(func() { cancel(unknown.ErrLeaseLost) }) // also runs if the lease is already lost
	defer lease.AfterLost(nil)                                   // removes the callback

	return a.resolve(ctx, Question{
		Message:     a.Message,
		Record:      a.Claim.Record,
		Requests:    a.Claim.Record.Attempts - 1, // this attempt has sent nothing
		SilentSince: lease.SilentSince().UnixMilli(),
	})
}

// resolve puts a question to the resolver, and notes what the service has answered.
func (a *Attempt) resolve(ctx context.Context, question Question) (forward.Finding, error) {
	finding, err := a.deliverer.Resolver.Resolve(ctx, a.DrainCtx, question)
	a.foundNothing = finding == forward.NeverDone && err == nil
	a.lookupErr = err
	return finding, err
}

// searchedInVain reports whether a search has just found no work, so that a dead letter may be corrected.
func (a *Attempt) searchedInVain() bool {
	return a.foundNothing && a.deliverer.Cfg.Forward.Searches()
}

// lookBeforeRetry is in the error of each dead letter whose retry no search protects.
const lookBeforeRetry = "look in the service before you retry it"

// explainSearch begins the error of an unknown outcome with what the search has made of it, and so with what an operator
// must do. A list shows only that beginning.
func (a *Attempt) explainSearch(deadLetter *message.DeadLetter) {
	if deadLetter.Reason != dedup.ReasonUnknownOutcome || !a.deliverer.Cfg.Forward.Searches() {
		return
	}

	var advice string
	switch {
	case a.foundNothing:
		advice = failure.RetryAfterLock
	case a.lookupErr != nil:
		advice = lookBeforeRetry + ", because the search cannot tell: " + output.ErrText(a.lookupErr)
	default:
		return
	}

	if deadLetter.Problem != "" {
		advice += ". The request's error: " + deadLetter.Problem
	}
	deadLetter.Problem = advice
}

// afterNeverDone records that the service never did the work, and claims again with the same token in order to POST.
// A provisional answer is not recorded, but only remembered for this claim.
func (a *Attempt) afterNeverDone() message.Next {
	records := a.deliverer.Records

	if wait := a.unrecordedWait(); wait > 0 {
		return a.awaitLateCommit(wait)
	}

	if a.deliverer.Resolver.Provisional() {
		a.notDoneUnder = new(a.Claim.Record)
		return a.claimAndAct()
	}

	ctx, cancel := message.RecordContext()
	settlement, err := records.Store.Clear(ctx, a.Claim.Lease) // resets the record's unknown outcomes
	cancel()

	if isStoreFailure(err) {
		records.Gate.Close(err)
		a.ReleaseClaim() // restores what the claim found, even if the write did arrive
		return message.Again()
	}
	if err := errorUnlessApplied(settlement, err); err != nil {
		return a.afterFailedWrite(err)
	}

	a.Message.InDoubt = false
	return a.claimAndAct()
}

// afterFoundDone ends the attempt as a success without a POST, because an earlier request has done the work.
func (a *Attempt) afterFoundDone() message.Next {
	d := a.deliverer
	a.releaseSlots()
	a.reportTakeover(StepSucceed)

	if a.Message.InDoubt {
		d.logFoundDone(a.Message)
	} else { // without an unknown outcome, only a redrive leads to a lookup
		d.Log.Info("a redriven message was found to be done, and is not sent",
			"id", a.Message.LogID(), "by", string(d.Cfg.Forward.OnUnknown))
	}

	return message.Succeed(message.NoStatus)
}

// afterInconclusiveLookup handles a lookup that could not tell whether the work is done. It schedules another lookup, or
// dead-letters a message that is older than RETRY_MAX_AGE. An interruption or an outage never causes a dead letter.
func (a *Attempt) afterInconclusiveLookup(finding forward.Finding, lookupErr error) message.Next {
	d := a.deliverer
	m := a.Message

	serviceAnswered := finding == forward.StillWorking
	if finding == forward.NotKnown {
		serviceAnswered = !d.Outages.IsDown(a.DrainCtx) // during an outage, the answer came from a proxy
	}
	a.releaseSlots()

	interrupted := a.DrainCtx.Err() != nil || a.AbortCtx.Err() != nil || a.Claim.Lease.Left() <= 0
	if finding == forward.NoService && !interrupted { // unreachable: the next attempt waits for the service's gate
		d.Service.Gate.Close(lookupErr)
		a.ReleaseClaim()
		return message.Again()
	}

	tooOld := lookupAge(m, a.Claim) > d.Cfg.Retry.MaxAge
	if tooOld && serviceAnswered && !interrupted {
		return a.deadLetter(dedup.ReasonUnknownOutcome, nil) // no result: nothing was POSTed
	}

	retryLater := retry.AfterLookup(d.Cfg, m)
	if finding != forward.StillWorking && !interrupted {
		d.Log.Warn("the outcome of a request is unknown, and the lookup was inconclusive: asking again later",
			"id", m.LogID(), "error", output.ErrText(lookupErr), "pause", retryLater.Nominal.String(),
			"hint", "the message is not sent again until a lookup answers: if this line repeats, repair what the error names")
	}

	a.ReleaseClaim()
	return a.work.AfterInconclusiveLookup(retryLater)
}

// askBeforeDeadLetter asks a provisional resolver whether a late request has done the work. It returns NeverDone
// without asking if no outcome was ever unknown, or if the resolver's earlier answers are final.
func (a *Attempt) askBeforeDeadLetter(record dedup.Record) forward.Finding {
	if !record.EverUnknown || !a.deliverer.Resolver.Provisional() {
		return forward.NeverDone
	}

	question := Question{Message: a.Message, Record: record, Requests: record.Attempts}
	finding, err := a.resolve(a.DrainCtx, question)
	if errors.Is(err, ErrUnresolvable) {
		return forward.NeverDone // the dead letter's record keeps the doubt
	}
	return finding // any other error is an inconclusive finding
}

// lookupAge returns the age of a message, which ends inconclusive lookups at RETRY_MAX_AGE. The record does not show
// the age of a redriven message that is still unsent: each release restores the dead record, and each claim then
// starts the age anew. The same goes for a message whose record is lost.
func lookupAge(m *message.Message, claim dedup.Claim) time.Duration {
	olderThanRecord := m.DeadID() != "" || m.InDoubt
	if olderThanRecord && claim.Record.Attempts == 1 {
		return time.Since(m.FirstSeen)
	}
	return age(claim)
}

// isSameClaim reports whether two versions of a record belong to one claim. Another holder in between would have
// changed the count of attempts or the time of the first claim. earlier may be nil.
func isSameClaim(earlier, current *dedup.Record) bool {
	if earlier == nil {
		return false
	}
	return earlier.Attempts == current.Attempts && earlier.FirstClaimed.Equal(current.FirstClaimed)
}

func (d *Deliverer) logFoundDone(m *message.Message) {
	var last message.DeadLetter
	m.AddLastAnswer(&last)

	// A search also finds an item that the service has stored and then refused, such as a declined payment.
	serviceAnswered := last.Status != 0 && !proxyprobe.IsGatewayError(last.Status)
	if serviceAnswered && d.Cfg.Forward.Searches() {
		d.Telemetry.FoundDespiteAnswer(m, last)
		return
	}

	d.Log.Info("an unknown outcome was found to be done", "id", m.LogID(), "by", string(d.Cfg.Forward.OnUnknown))
}
