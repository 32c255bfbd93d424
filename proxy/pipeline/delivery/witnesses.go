package delivery

import (
	"context"

	"rabbitonce/forward"
)

// Witnesses collects the successes that test a search. Package search implements it.
type Witnesses interface {
	// WantsLook reports whether the next request should be searched for before it is sent.
	WantsLook() bool
	// Look searches for a request that is about to be sent. It returns true only if its work is certainly missing.
	Look(ctx context.Context, request *forward.Request) (isMissing bool)
	// NoteResult takes the result of each request. It does not block.
	NoteResult(request *forward.Request, result forward.Result, wasMissing bool)
}

// needsLook reports whether the attempt must search for its message before the POST. Only a granted claim shows that the
// message is no duplicate, whose work a sound search would find too.
func (a *Attempt) needsLook() bool {
	witnesses := a.deliverer.Witnesses
	if witnesses == nil || a.lookedBefore || a.Claim.Lease == nil {
		return false
	}
	return witnesses.WantsLook()
}

// lookBefore is the preparation that searches for the message. The POST follows whatever it finds.
func (a *Attempt) lookBefore(ctx context.Context) {
	d := a.deliverer
	a.lookedBefore = true

	const outcomeUnknown = false
	request, err := d.Service.NewRequest(a.Message, a.Claim.Record.Attempts, outcomeUnknown)
	a.wasMissing = err == nil && d.Witnesses.Look(ctx, request)
}

// offerAsWitness tells the queue's search, if there is one, how a request has ended.
func (a *Attempt) offerAsWitness(request *forward.Request, result forward.Result) {
	if witnesses := a.deliverer.Witnesses; witnesses != nil {
		witnesses.NoteResult(request, result, a.wasMissing || a.foundNothing)
	}
}
