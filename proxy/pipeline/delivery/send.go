package delivery

import (
	"context"
	"net/http"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/forward/proxyprobe"
	"rabbitonce/proxy/pipeline/message"
	"rabbitonce/proxy/status/unknown"
)

// Post sends one request. It is [service.Service.Post], or a wrapper around that method.
type Post func(abortCtx context.Context, m *message.Message, request *forward.Request) forward.Result

// admitPost fails if the brake, the budget for refusals, other repeats or an outage forbid a POST now, or if it comes too
// late for its caller. The record already counts this attempt.
func (a *Attempt) admitPost(record dedup.Record, age time.Duration, r rules) error {
	if err := a.checkExpiredCall(); err != nil {
		return err
	}
	if err := a.checkHeld(record, age); err != nil {
		return err
	}
	if err := a.checkRepeat(record.Unknown); err != nil {
		return err
	}

	state := retryStateOf(record, age, r)
	if err := a.checkPrepared(state); err != nil {
		return err
	}
	return a.checkOutage(state)
}

// Send POSTs the message under its claim. The request is cut off when the lease is lost or AbortCtx ends.
func (a *Attempt) Send(post Post) forward.Result {
	a.slot.StartRequest()
	return a.send(post, a.Claim.Record.Attempts, a.followsUnknownOutcome())
}

// NewRequest returns the request that Send would send, for a caller that puts it into a batch. It fails if
// FORWARD_BODY finds nothing to send.
func (a *Attempt) NewRequest() (*forward.Request, error) {
	return a.newRequest(a.Claim.Record.Attempts, a.followsUnknownOutcome())
}

// MaySend reports whether a request may still start under the claim. If not, call [Attempt.ReleaseClaim].
func (a *Attempt) MaySend() bool {
	if a.DrainCtx.Err() != nil || a.Claim.Lease.IsLost() {
		return false
	}
	return isFresh(a.Claim.Lease, a.deliverer.Cfg)
}

// followsUnknownOutcome reports whether an earlier request may have done the work. That includes requests without a
// claim and those of a lost record, which the store does not know of.
func (a *Attempt) followsUnknownOutcome() bool {
	m := a.Message
	return a.Claim.Record.EverUnknown || m.InDoubt || m.Unclaimed.Unknown > 0
}

// send makes one request, with or without a claim. It reports the answer to the outage detection and the brake, and
// releases the slots. A message whose request cannot be built counts as rejected.
func (a *Attempt) send(post Post, attemptNumber int, outcomeUnknown bool) forward.Result {
	d := a.deliverer
	began := time.Now()

	var result forward.Result
	request, err := a.newRequest(attemptNumber, outcomeUnknown)
	if err != nil {
		result = forward.Result{Outcome: forward.Reject, Err: err}
	} else {
		a.slot.StartRequest() // counts against FORWARD_RATE
		request.KeepAnswer = d.hasCaller(a.Message)
		result = post(a.AbortCtx, a.Message, request)
		a.answer = result.Answer
		a.requestTook = result.Elapsed
		a.offerAsWitness(request, result)
	}

	cause := d.Outages.Explain(a.DrainCtx, result, began)
	a.setCause(cause)

	if !cause.IsOutage() && !a.returnsToDeadLetters(result) { // an outage is not the message's fault
		d.Limiter.RecordAttempt(a.ForBrake, result, began)
	}
	d.repeats.note(result.Outcome, a.repeatAfter > 0)
	a.releaseSlots()

	if result.DroppedHeaders > 0 {
		d.Log.Warn("headers of the message did not fit into the request and were left out, the largest first",
			"id", a.Message.LogID(), "left_out", result.DroppedHeaders,
			"hint", "if the service needs them, have the publisher put large values into the body")
	}
	return result
}

// returnsToDeadLetters reports whether the service has refused a retried dead letter, or failed on it. The brake ignores
// that, or a retry of many would hold up new messages. A gateway's error says nothing about the message, and still counts.
func (a *Attempt) returnsToDeadLetters(result forward.Result) bool {
	isOwn5xx := result.Status >= http.StatusInternalServerError && result.Origin == forward.FromService &&
		!proxyprobe.IsGatewayError(result.Status)
	isDoubted := result.Outcome == forward.Unknown && a.deliverer.Cfg.Forward.OnUnknown != forward.UnknownRetry

	endsMessage := result.Outcome == forward.Reject || isOwn5xx && isDoubted
	return endsMessage && a.Message.DeadID() != ""
}

// newRequest builds the request, and ties it to the attempt's lease if there is a claim.
func (a *Attempt) newRequest(attemptNumber int, outcomeUnknown bool) (*forward.Request, error) {
	request, err := a.deliverer.Service.NewRequest(a.Message, attemptNumber, outcomeUnknown)
	if err != nil {
		return nil, err
	}

	if a.Claim.Lease != nil {
		request.Lease = a.Claim.Lease
		request.Permit = a.checkLease
	}
	if a.tookOver() || a.resendsAfterSlowRequest() {
		request.Sent = a.reportSentRepeat // this replica may crash before the answer, too
	}
	return request, nil
}

// checkLease fails if the lease is lost or about to expire. The transport calls it right before the first byte of a
// request, because the process may have been suspended since the claim.
func (a *Attempt) checkLease() error {
	lease := a.Claim.Lease
	safetyMargin := a.deliverer.Cfg.Dedup.Lease / 10

	if lease.IsLost() || lease.Left() < safetyMargin {
		return unknown.ErrLeaseLost
	}
	return nil
}
