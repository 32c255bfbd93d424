package batching

import (
	"container/list"
	"context"
	"errors"
	"time"

	"rabbitonce/forward"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/internal/batchcodec"
	"rabbitonce/proxy/pipeline/internal/delivery"
	"rabbitonce/proxy/pipeline/internal/message"
	"rabbitonce/proxy/pipeline/internal/retry"
)

// seat is the delivery.Work of one attempt. In a batch it is also its delivery.Slot.
type seat struct {
	*Handler
	attempt *delivery.Attempt
	size    int           // of its entry, roughly
	wake    chan struct{} // it is the first of its line, it has got a batch, or that batch is over for it

	// Set under the line's lock:
	place *list.Element
	batch *departure // nil while it waits, and if it travels alone

	settled bool // it has boarded or given its seat up

	// While it is aboard, these and its attempt belong to the batch:
	request *forward.Request
	sent    bool
	result  forward.Result
	cause   delivery.Cause
}

// Acquire implements delivery.Work.
func (s *seat) Acquire(waitingSince time.Time) (delivery.Slot, error) {
	m, l := s.attempt.Message, &s.together
	if m.Alone {
		l = &s.alone
	}
	m.MarkEntered() // the whole prefetch has to reach the line
	switch err := l.await(s.attempt.DrainCtx, s); {
	case err != nil:
		return nil, err
	case s.batch != nil:
		return s, nil
	}
	return s.lead(l, s, waitingSince)
}

// Act implements delivery.Work.
func (s *seat) Act(d delivery.Decision) message.Next {
	a, rec := s.attempt, s.attempt.Claim.Record
	if d.Step != delivery.StepPost && d.Step != delivery.StepLookup {
		return a.Act(d)
	}
	m, spoiler := a.Message, d.Step == delivery.StepLookup || rec.EverUnknown || rec.Attempts-rec.Deferred > 1 || rec.Deferred > 1
	switch {
	case s.batch == nil:
		m.Alone = m.Alone || spoiler
		return a.Act(d)
	case spoiler:
		return s.stayBehind()
	}
	var err error
	if s.request, err = a.NewRequest(); err != nil {
		s.RecordFailure(flow.Failure{})
		s.Release()
		return a.RecordAnswer(forward.Result{Outcome: forward.Reject, Err: err})
	}
	if s.settled = true; !s.batch.board(s) {
		return s.stayBehind()
	}
	return s.recordAnswer()
}

// stayBehind releases the claim. The next attempt goes alone, so that it cannot miss batch after batch.
func (s *seat) stayBehind() message.Next {
	s.attempt.Message.Alone = true
	s.attempt.Withdraw()
	return message.Again()
}

func (s *seat) recordAnswer() message.Next {
	res, refused := s.result, errors.Is(s.result.Err, batchcodec.ErrRefused)
	s.attempt.Message.Alone = refused || res.Outcome == forward.Fail || res.Outcome == forward.Unknown
	next := s.attempt.RecordSharedAnswer(res, s.cause)
	if refused && next.Kind == message.KindWait { // its record shows a deferral, so after a wait queue it would join a batch again
		return message.WaitHere(next.Delay + retry.ClockSlack)
	}
	return next
}

// AskAgain implements delivery.Work.
func (*seat) AskAgain(wait message.Next) message.Next { return wait }

// Release implements delivery.Work and delivery.Slot.
func (s *seat) Release() {
	if s.batch != nil && !s.settled {
		s.settled = true
		s.batch.giveUp()
	}
}

// Admit implements delivery.Slot. The batch is admitted when it leaves. A message without a claim needs a slot of its own.
func (s *seat) Admit(context.Context) error {
	if s.attempt.Claim.Lease != nil {
		return nil
	}
	s.attempt.Message.Alone = true
	return flow.ErrHeldBack
}

// StartRequest implements delivery.Slot. The batch counts as one request.
func (*seat) StartRequest() {}

// RecordFailure implements delivery.Slot. Among the messages of a batch, a few conflicts are not failures in a row. Unless the batch
// has a success, the next messages go singly, where the brake sees them.
func (s *seat) RecordFailure(flow.Failure) { s.proven.Store(false) }
