package pipeline

import (
	"context"
	"errors"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/session"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/jobs"
	"rabbitonce/proxy/republish"
	"rabbitonce/proxy/status"
)

// deliver takes one delivery from arrival to settlement. Each pass of the loop is one turn, with at most one POST. A step that
// ends the turn early returns ok == false, and a result that says what follows.
func (q *Queue) deliver(a arrival) {
	abortCtx, drainCtx := a.abortCtx, a.drainCtx
	polls := storeBackoff()
	if a.ticket != nil { // the session outlasts a pause, see hold.go
		var cancel context.CancelFunc
		drainCtx, cancel = q.pause.During(drainCtx)
		defer cancel()
	} else if deadline, ok := q.holdDeadline(a); ok {
		var cancel context.CancelFunc
		drainCtx, cancel = context.WithDeadlineCause(drainCtx, deadline, errConsumerTimeout)
		defer cancel()
	}

	m := q.identify(a) // 1. identify
	r := q.admit(drainCtx, m)
	for !r.final {
		var (
			t  turn
			ok bool
		)
		r, ok = q.awaitTurnOrShed(drainCtx, m, &t) // 2. wait for a turn
		if ok {
			q.prepareRescue(abortCtx, m)
			r, ok = q.claim(abortCtx, drainCtx, m, &t, &polls) // 3. claim
		}
		if ok {
			res := q.post(abortCtx, m, &t)                                        // 4. POST
			d := decideOutcome(res, t.claim.Record, age(t.claim), rulesOf(q.cfg)) // 5. decide
			r = q.record(abortCtx, drainCtx, m, t.claim, res, d)                  // 6. record
		}
		t.release()
		if r.async {
			return // recordSuccess unlocks and settles once the store has answered
		}
		if t.locked {
			q.recorder.locks.unlock(m.key)
		}
		if !r.final {
			r = q.waitOrShed(drainCtx, m, r)
		}
	}
	q.intake.markEntered(m)
	if r.disposition == dispositionReturned && !r.setAside {
		if a.drainCtx.Err() == nil && errors.Is(context.Cause(drainCtx), flow.ErrPaused) {
			q.holdUntilResumed(a, m)
			return
		}
		if !m.isShed() {
			r = q.giveBack(abortCtx, drainCtx, m)
		}
	}
	q.settle(m, r) // 7. settle
}

// turn is what a message holds during one pass.
type turn struct {
	locked  bool // the key lock
	slot    flow.Slot
	job     *jobs.Slot // nil without long work
	claim   dedup.Claim
	notDone *dedup.Record // of the claim under which the table said "not done"
}

// release frees the turn's slots. Further calls do nothing.
func (t *turn) release() {
	t.slot.Release()
	t.job.Release()
}

// result says how a turn ended. The zero value asks for the next turn at once.
type result struct {
	delay   time.Duration // until the next turn
	nominal time.Duration // the delay before jitter; 0 if the message must wait in this process, because the store lacks its state

	final       bool // settle the delivery as follows
	disposition disposition
	async       bool            // a success that is still being recorded
	clearDeadID string          // delete this dead record after the settlement
	reject      *DeadLetterInfo // reject the delivery instead of acking it
	setAside    bool            // return the delivery later, see oversized
}

func settleAs(d disposition) result { return result{final: true, disposition: d} }

// admit does what comes before the first turn. A final result means that the delivery gets none.
func (q *Queue) admit(drainCtx context.Context, m *message) result {
	// A copy starts a new count, unless it is returned in the wait queue too. Then the move would repeat, so its age ends that.
	if broker.DeliveryCount(m.Delivery) >= broker.ArrivalLimit && time.Since(m.firstSeen) <= q.cfg.Retry.MaxAge {
		q.intake.markEntered(m)
		if q.delayer.tryMoveWithin(drainCtx, m, config.ReturnStep, arrivalMoveTimeout) {
			return settleAs(dispositionDelayed)
		}
	}
	if v, ok := m.verdict(); ok {
		return q.resumeDeadLetter(drainCtx, m, v)
	}
	delete(m.Headers, verdictHeader)
	if m.ticket != nil && !q.awaitPredecessors(drainCtx, m) {
		return settleAs(dispositionReturned)
	}
	if republish.IsCompressed(m.Delivery) {
		q.intake.markEntered(m)
		return q.deadLetters.returnCompressed(drainCtx, m)
	}
	if m.key == "" {
		return q.handleMissingID(drainCtx, m)
	}
	return result{}
}

// awaitTurn waits for jobs if the queue has long work, then until no duplicate in this process has a turn, and then for a worker slot.
func (q *Queue) awaitTurn(drainCtx context.Context, m *message, t *turn) (r result, ok bool) {
	if m.job != nil && m.key != "" {
		if r, ok = q.awaitJobs(drainCtx, m, t); !ok {
			return r, false
		}
	}
	if m.key != "" && !q.recorder.locks.tryLock(m.key) {
		q.intake.markEntered(m)
		if q.recorder.locks.lock(drainCtx, m.key) != nil {
			return settleAs(dispositionReturned), false
		}
	}
	t.locked = m.key != ""
	waitingSince := m.received
	if !m.entering {
		waitingSince = time.Now()
	}
	slot, err := q.limiter.Acquire(drainCtx, waitingSince)
	q.intake.markEntered(m)
	if err != nil {
		return q.delayer.withoutSlot(drainCtx, m, err), false
	}
	t.slot = slot
	return result{}, true
}

// claim claims the message. If ok, it is to be POSTed under t.claim.
func (q *Queue) claim(abortCtx, drainCtx context.Context, m *message, t *turn, polls *backoff.Backoff) (r result, ok bool) {
	if m.key == "" {
		return q.postUnclaimed(abortCtx, drainCtx, m, &t.slot), false
	}
	req := q.recorder.newClaimRequest(m)
	d, err := q.recorder.claim(abortCtx, drainCtx, m, t, req)
	if err == nil && m.lostJobRecord(t.claim) {
		return q.replaceJobRecord(m, t.claim), false
	}
	if err == nil && d.step == stepLookup && (!q.observing() || m.isFollowing()) {
		if r, ok = q.lookUp(abortCtx, drainCtx, m, t); !ok {
			return r, false
		}
		d, err = q.recorder.claim(abortCtx, drainCtx, m, t, req)
	}
	switch {
	case errors.Is(err, errUnclaimed):
		return q.postUnclaimed(abortCtx, drainCtx, m, &t.slot), false
	case errors.Is(err, dedup.ErrForeignRecord):
		q.log.Warn("a message cannot be claimed", "id", m.logID(), "error", err.Error())
		q.journal.noteFailure(m.key, m, 0, status.ForeignKey, nil, foreignKeyDelay)
		return retryIn(foreignKeyDelay), false
	case err != nil:
		return q.delayer.withoutSlot(drainCtx, m, err), false
	case d.step == stepPost:
		m.counted = true
		return result{}, q.ensureJobSlot(abortCtx, m, t)
	case q.observing() && !m.isFollowing():
		q.observe(abortCtx, m, t.claim)
		return q.postUnclaimed(abortCtx, drainCtx, m, &t.slot), false
	case d.step == stepWait:
		q.journal.noteBusy(m, t.claim)
		return q.delayer.duplicateDelay(m, t.claim, polls), false
	}
	return q.skipPost(abortCtx, drainCtx, m, t, d), false
}

// skipPost acts on a claim that rules a POST out. It releases the slot before anything that may block.
func (q *Queue) skipPost(abortCtx, drainCtx context.Context, m *message, t *turn, d decision) result {
	switch rec := t.claim.Record; d.step {
	case stepAck, stepRepublish:
		t.release()
		return q.settleByRecord(drainCtx, m, rec)
	case stepConflict:
		q.limiter.RecordFailure(flow.Failure{Reason: dedup.ReasonConflict})
		t.release()
		q.journal.metrics.duplicates[duplicateConflict].Inc()
		return q.deadLetters.publish(drainCtx, m, DeadLetterInfo{
			Reason: d.reason, Attempts: rec.Attempts, FirstSeen: rec.FirstClaimed,
			Problem: "this message ID was already used with a different body. Publish the message again with a new ID",
		})
	case stepDeadLetter:
		t.release()
		return q.deadLetters.recordAndPublish(abortCtx, drainCtx, m, t.claim, d.reason, nil)
	}
	t.slot.Release() // stepLookup again: an outcome became unknown between the two claims
	q.recorder.release(abortCtx, t.claim.Lease)
	return result{}
}

// settleByRecord ends a delivery whose record is done or dead: a duplicate, or the message of a job that has reported.
func (q *Queue) settleByRecord(drainCtx context.Context, m *message, rec dedup.Record) result {
	duplicates := q.journal.metrics.duplicates
	if rec.State == dedup.StateDone {
		q.journal.failures.forget(m.key)
		if m.startedJob(rec) {
			m.received = m.firstSeen // end_to_end_seconds includes the job
			return settleAs(dispositionDone)
		}
		duplicates[duplicateDone].Inc()
		return settleAs(dispositionDuplicate)
	}
	if r, ok := q.lookBeforePublishing(drainCtx, m, rec); !ok {
		return r
	}
	if !m.startedJob(rec) {
		duplicates[duplicateDead].Inc()
	}
	info := DeadLetterInfo{Reason: rec.Reason, DeadID: rec.DeadID, Attempts: rec.Attempts, FirstSeen: rec.FirstClaimed, keepRecord: rec.EverUnknown}
	if q.work != nil {
		info.Response = q.work.jobs.Note(rec.DeadID)
	}
	return q.deadLetters.publish(drainCtx, m, info)
}

// post sends the request and releases the slot. The request is cut off when the lease is lost or abortCtx ends.
func (q *Queue) post(abortCtx context.Context, m *message, t *turn) forward.Result {
	t.slot.StartRequest()
	began := time.Now()
	unknown := t.claim.Record.EverUnknown || m.unclaimed.Unknown > 0 // the store does not know of attempts without a claim
	req, res := q.service.newRequest(m, t.claim.Record.Attempts, unknown)
	if req != nil {
		lease := t.claim.Lease
		req.Lease, req.Permit = lease, func() error { return q.recorder.permit(lease) }
		res = q.send(abortCtx, m, t, req)
	}
	q.limiter.RecordResponseTo(m.shape, res, began)
	t.release()
	q.journal.noteDroppedHeaders(m, res)
	return res
}

// settle acks, rejects or returns the delivery on the session that brought it, and lets its successor in order start.
func (q *Queue) settle(m *message, r result) {
	m.Body = nil // the settlement brings the next delivery, which needs the memory
	rejected := r.reject != nil
	if rejected && !q.deadLetters.reject(m, *r.reject) {
		r = settleAs(dispositionReturned) // the session has ended
	}
	q.journal.noteSettled(m, r.disposition)
	switch {
	case r.setAside:
		m.session.Settle(m.DeliveryTag, session.SetAside)
	case r.disposition == dispositionReturned:
		m.session.Settle(m.DeliveryTag, session.Requeue)
	case r.clearDeadID != "":
		if rejected || m.session.AckNow(m.DeliveryTag) {
			q.deadLetters.clearRecord(m, r.clearDeadID)
		}
	case !rejected && r.disposition != dispositionUnrecorded: // both are settled already
		m.session.Settle(m.DeliveryTag, session.Ack)
	}
	if r.disposition == dispositionDone {
		q.journal.metrics.endToEnd.Observe(time.Since(m.received).Seconds())
	}
	m.ticket.leave()
}
