package batching

import (
	"container/list"
	"context"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/pipeline/delivery"
	"rabbitonce/proxy/pipeline/message"
	"rabbitonce/proxy/pipeline/retry"
	"rabbitonce/proxy/status/failure"
)

// entry takes one attempt through the wait list and into a batch. It is the attempt's delivery.Work, and in a batch
// also its delivery.Slot.
type entry struct {
	handler *Handler
	attempt *delivery.Attempt
	size    int // estimated bytes in the request

	// wake is signalled when the entry becomes the first of its wait list, when it is assigned to a batch, and when
	// that batch has finished with it.
	wake chan struct{}

	// Set under the wait list's lock:
	element *list.Element
	batch   *batch // nil while the entry waits, and if its message is sent alone

	leftPending bool // the entry has been offered to its batch, or has dropped out

	// From batch.add until the next wake, the batch's goroutine owns these fields and the attempt:
	request *forward.Request
	sent    bool
	result  forward.Result
	cause   delivery.Cause
}

// AcquireSlot waits until the entry belongs to a batch or has a worker slot of its own. It implements delivery.Work.
func (e *entry) AcquireSlot(waitingSince time.Time) (delivery.Slot, error) {
	m := e.attempt.Message
	waiting := &e.handler.batchable
	if m.Alone {
		waiting = &e.handler.alone
	}

	m.MarkEntered() // starts further handlers, so that the whole prefetch reaches the wait list
	if err := waiting.await(e.attempt.DrainCtx, e); err != nil {
		return nil, err
	}

	if e.batch != nil {
		return e, nil // the batch holds the worker slot
	}
	return e.handler.acquireForFirst(waiting, e, waitingSince)
}

// Act sends a claimed message in its batch. A decision that needs no request, or a message without a batch, is left to
// the plain attempt. Act implements delivery.Work.
func (e *entry) Act(decision delivery.Decision) message.Next {
	a := e.attempt

	needsRequest := decision.Step == delivery.StepPost || decision.Step == delivery.StepLookup
	if !needsRequest {
		return a.Act(decision)
	}

	mustGoAlone := decision.Step == delivery.StepLookup || mayFailBatch(&a.Claim.Record)
	if mustGoAlone {
		a.Message.Alone = true
	}

	switch {
	case e.batch == nil: // the message has a worker slot of its own
		return a.Act(decision)
	case mustGoAlone:
		return e.retryAlone()
	default:
		return e.sendInBatch()
	}
}

// mayFailBatch reports whether the earlier attempts of a message suggest that it could make a whole batch fail. The
// record already counts the current attempt.
func mayFailBatch(record *dedup.Record) bool {
	failedBefore := record.Attempts-record.Deferred > 1
	deferredTwice := record.Deferred > 1
	return record.EverUnknown || failedBefore || deferredTwice
}

// sendInBatch adds the message to its batch, waits for the batch's request, and records the message's result. A message
// whose request cannot be built counts as rejected.
func (e *entry) sendInBatch() message.Next {
	request, err := e.attempt.NewRequest()
	if err != nil {
		e.RecordFailure(failure.Failure{}) // only turns batching off, so it needs no details
		e.Release()
		return e.attempt.RecordAnswer(forward.Result{Outcome: forward.Reject, Err: err})
	}

	e.request = request
	e.leftPending = true
	added := e.batch.add(e)
	if !added { // the batch was flushed without this entry
		return e.retryInNextBatch()
	}

	<-e.wake // the batch has now either sent the entry or left it out
	if !e.sent {
		return e.retryInNextBatch()
	}
	return e.recordAnswer()
}

// retryInNextBatch releases the claim of a message that has missed its batch. The message joins another batch, because
// single requests would burden a slow store even more. Only a message that keeps missing batches is sent alone.
func (e *entry) retryInNextBatch() message.Next {
	const maxMissedBatches = 3
	e.handler.Records.SlowStore.NoteLateClaim()

	m := e.attempt.Message
	m.MissedBatches++
	if m.MissedBatches >= maxMissedBatches {
		return e.retryAlone()
	}

	e.attempt.ReleaseClaim()
	return message.Again()
}

// retryAlone releases the claim of a message that was not sent. Its next attempt is made alone.
func (e *entry) retryAlone() message.Next {
	e.attempt.Message.Alone = true
	e.attempt.ReleaseClaim()
	return message.Again()
}

// recordAnswer records the message's result from the batch, and decides whether a retry may join a batch again.
func (e *entry) recordAnswer() message.Next {
	batchRefused := e.result.Why == forward.WhyBatchRefused
	outcome := e.result.Outcome
	e.attempt.Message.Alone = batchRefused || outcome == forward.Fail || outcome == forward.Unknown

	next := e.attempt.RecordBatchAnswer(e.result, e.cause)
	if batchRefused && next.Kind == message.KindWait {
		// Wait in this process. A trip through a wait queue would lose Message.Alone, and the retry would join a batch.
		return message.WaitHere(next.Delay + retry.ClockSlack)
	}
	return next
}

// AfterInconclusiveLookup keeps the default. It implements delivery.Work.
func (*entry) AfterInconclusiveLookup(retryLater message.Next) message.Next { return retryLater }

// Release drops out of the batch, if the batch still expects this entry. It implements delivery.Work and delivery.Slot.
func (e *entry) Release() {
	if e.batch != nil && !e.leftPending {
		e.leftPending = true
		e.batch.dropOut()
	}
}

// Admit passes a claimed message at once, because the limiter admits the whole batch at its flush. It holds back a
// message without a claim, which needs a worker slot of its own. It implements delivery.Slot.
func (e *entry) Admit(context.Context) error {
	if e.attempt.Claim.Lease != nil {
		return nil
	}

	e.attempt.Message.Alone = true
	return flow.ErrHeldBack
}

// StartRequest does nothing, because the whole batch counts as one request. It implements delivery.Slot.
func (*entry) StartRequest() {}

// RecordFailure turns batching off until a message succeeds. It implements delivery.Slot.
//
// The failure does not reach the brake, because a few conflicts within a batch are not failures in a row. If the batch
// has no success, the next messages are sent alone, and the brake counts their failures.
func (e *entry) RecordFailure(failure.Failure) { e.handler.Transport.serviceHealthy.Store(false) }
