package delivery

import (
	"errors"

	"rabbitonce/dedup"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/pipeline/message"
)

// Under FORWARD_RATE, a health check or login before a POST needs a turn of its own, so the POST must wait for the next.
// It waits without its claim, because a crash under a claim makes the outcome of an unsent message unknown. Only the
// claim shows whether there will be a POST at all, so it is released and made again. The same goes, at any rate, for
// the search before a request (witnesses.go).

// maxPreparations of one attempt: a health check, and a login that has come due meanwhile. A session or a sign of life
// that does not last for one interval would call for more without end.
const maxPreparations = 2

var errUnprepared = errors.New("another request must precede the message")

// pacedSlot returns the attempt's worker slot, or nil if its batch has that slot.
func (a *Attempt) pacedSlot() *flow.Slot {
	slot, _ := a.slot.(*flow.Slot)
	return slot
}

// checkPrepared fails with errUnprepared if another request must come first. After a lookup, awaitResend has seen to that.
func (a *Attempt) checkPrepared(state RetryState) error {
	if a.passedOutages || a.preparations == maxPreparations || a.lookedUp || a.pacedSlot() == nil {
		return nil
	}

	if a.needsLook() {
		a.preparation = a.lookBefore
		return errUnprepared
	}

	a.preparation = a.deliverer.Outages.Preparation(state)
	if a.preparation != nil {
		a.preparations++
		return errUnprepared
	}
	return nil
}

// prepareAndRestart gives the attempt's turn to what must precede its POST, and begins again at the next. The message
// keeps its place in the line. Any claim is already released.
func (a *Attempt) prepareAndRestart() message.Next {
	d := a.deliverer

	if err := a.pacedSlot().LendTurn(a.DrainCtx, a.preparation); err != nil {
		return d.Waits.AfterSlotError(a.DrainCtx, a.Message, err)
	}

	wasClaimed := a.Claim.Lease != nil
	if !wasClaimed {
		return a.sendUnclaimed()
	}

	a.Claim = dedup.Claim{}
	a.token = d.Records.Holder.NewToken()
	return a.claimAndAct()
}

// awaitResend waits until FORWARD_RATE allows the POST that follows a lookup, and what must precede it. The claim stays:
// after a crash, the lookup is only repeated.
func (a *Attempt) awaitResend(slot *flow.Slot) error {
	if err := slot.AwaitResend(a.DrainCtx); err != nil {
		return err
	}

	preparation := a.deliverer.Outages.Preparation(retryStateOf(a.Claim.Record, age(a.Claim), a.rules()))
	if preparation == nil {
		return nil
	}

	err := slot.LendTurn(a.DrainCtx, preparation)
	if errors.Is(err, flow.ErrHeldBack) {
		return nil // the next claim notices that too
	}
	return err
}
