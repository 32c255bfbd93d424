package delivery

import (
	"rabbitonce/forward"
	"rabbitonce/proxy/pipeline/internal/message"
)

// These take the place of Send for a Work that puts several claimed messages into one request.

// NewRequest returns the request that the message would have alone. It fails if FORWARD_BODY finds nothing to send.
func (a *Attempt) NewRequest() (*forward.Request, error) {
	return a.newRequest(a.Claim.Record.Attempts, a.isFlagged())
}

// MaySend reports whether a request may still start under the claim. If not, Withdraw it.
func (a *Attempt) MaySend() bool {
	return a.DrainCtx.Err() == nil && !a.Claim.Lease.IsLost() && isFresh(a.Claim.Lease, a.claimRequest())
}

// RecordSharedAnswer is RecordAnswer for the message's part of an answer, which Outages has put down to cause.
func (a *Attempt) RecordSharedAnswer(res forward.Result, cause Cause) message.Next {
	a.setCause(cause)
	return a.RecordAnswer(res)
}
