package pipeline

import (
	"context"
	"errors"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/flow"
)

// lookUp asks the service what became of the requests of a message before it is sent again. cleared says that there was no
// work: the message is to be claimed again, with the same token, and sent. Otherwise t says how it goes on, and the slot is
// free.
func (q *Queue) lookUp(work, hold context.Context, m *Message, claim dedup.Claim, slot *heldSlot) (t turn, cleared bool) {
	finding, err := q.askService(work, m, claim.Lease)
	q.Log.Debug("looked up", "id", m.logID(), "finding", finding.String(), "error", answer.ErrText(err))
	if finding == forward.NeverDone {
		result, err := q.store.Clear(q.patience.context(), claim.Lease)
		if err == nil && result == dedup.Applied {
			return turn{}, true
		}
		slot.free()
		return q.notCleared(work, claim, result, err), false
	}
	slot.free()
	ended := hold.Err() != nil || work.Err() != nil || claim.Lease.Left() <= 0
	switch {
	case finding == forward.FoundDone:
		return over(q.recordSuccess(work, m, claim.Lease, 0)), false
	case finding == forward.NoService && !ended:
		q.serviceGate.Close(err)
		q.release(work, claim.Lease)
		return again(0), false
	case finding == forward.NotKnown && !ended && claim.Now.Sub(claim.Record.FirstClaimed) > q.cfg.Retry.MaxAge:
		return q.bury(work, hold, m, claim, dedup.ReasonUnknownOutcome, nil), false
	}
	m.lookups++
	pause := q.cfg.Retry.Backoff.Step(m.lookups)
	if !ended {
		q.Log.Warn("the outcome of a request is unknown, and the service does not say what became of it: it is asked again later",
			"id", m.logID(), "error", answer.ErrText(err), "pause", pause.String())
	}
	q.release(work, claim.Lease)
	return later(backoff.Jitter(pause), pause), false
}

// notCleared is how it goes on when it could not be written that there was no work.
func (q *Queue) notCleared(work context.Context, claim dedup.Claim, result dedup.Settlement, err error) turn {
	if err != nil && !errors.Is(err, dedup.ErrForeignRecord) {
		q.storeFailed(err)
		q.release(work, claim.Lease) // also if it was written after all: this brings back what the claim found
		return again(0)
	}
	defer claim.Lease.Drop()
	t, _ := q.notApplied(result, err)
	return t
}

// underLease is a context that ends with work, and with errLeaseLost when the lease is lost.
func underLease(work context.Context, lease *dedup.Lease) (ctx context.Context, release func()) {
	ctx, cancel := context.WithCancelCause(work)
	_ = lease.AfterLost(func() { cancel(errLeaseLost) })
	return ctx, func() {
		_ = lease.AfterLost(nil)
		cancel(nil)
	}
}

// askService looks up one message, for as long as the claim is held.
func (q *Queue) askService(work context.Context, m *Message, lease *dedup.Lease) (forward.Finding, error) {
	ctx, release := underLease(work, lease)
	defer release()
	return q.Service.Lookup(ctx, m.Id.Value)
}

// probeService asks whether the service can take requests, and whether its lookups can be trusted.
func probeService(service *forward.Client) func(context.Context) error {
	return func(ctx context.Context) error {
		connecting, cancel := context.WithTimeout(ctx, flow.ProbeTimeout)
		defer cancel()
		if err := service.Probe(connecting); err != nil {
			return err
		}
		return service.ProbeLookup(ctx, UnknownID())
	}
}

// unknownID is a message ID that no service has seen.
func UnknownID() string { return "rabbitonce-" + dedup.NewDeadID() }
