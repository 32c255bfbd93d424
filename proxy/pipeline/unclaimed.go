package pipeline

import (
	"context"
	"fmt"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/dedup/id"
	"rabbitonce/forward"
	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/republish"
)

// maxLateSuccesses limits how many successes of a queue wait for the store to come back.
const maxLateSuccesses = 10_000

// postUnclaimed makes one attempt without a claim: for DEDUP_ON_MISSING_ID=forward, for DEDUP_ON_STORE_DOWN=forward, and in
// DEDUP_MODE=observe when the verdict would have stopped the message. Nothing prevents a second execution, so the request is
// flagged as outcome unknown. The store does not count its attempts.
func (q *Queue) postUnclaimed(abortCtx, drainCtx context.Context, m *message, slot *flow.Slot) result {
	if err := slot.Admit(drainCtx); err != nil {
		return q.delayer.withoutSlot(drainCtx, m, err)
	}
	rec := &m.unclaimed
	rec.Attempts++
	began := time.Now()
	req, res := q.service.newRequest(m, rec.Attempts, true)
	if req != nil {
		slot.StartRequest()
		res = q.service.post(abortCtx, m, req)
	}
	q.limiter.RecordResponseTo(m.shape, res, began)
	slot.Release()
	q.journal.noteDroppedHeaders(m, res)

	rules := rulesOf(q.cfg)
	rules.longWork = false      // a job needs a claim
	if rules.onUnknown.Asks() { // a lookup needs a record
		rules.onUnknown = forward.UnknownDeadLetter
	}
	d := decideOutcome(res, *rec, time.Since(m.firstSeen), rules)
	switch {
	case d.step == stepSucceed:
		q.limiter.RecordSuccess()
		q.recorder.recordLate(abortCtx, m.key, m.fingerprint, res.Status)
		return settleAs(dispositionDone)
	case d.step == stepRelease:
		rec.Attempts--
		return result{}
	case d.step == stepDeadLetter:
		return q.deadLetters.publish(drainCtx, m, DeadLetterInfo{
			Reason: d.reason, Attempts: rec.Attempts, Status: res.Status, Response: res.Excerpt, Problem: answer.ErrText(res.Err),
			DeadID: q.unclaimedDeadID(m), keepRecord: true,
		})
	case d.class == dedup.WaitDeferred:
		rec.Deferred++
	case d.class == dedup.WaitUnknown:
		rec.Unknown++
	}
	retry := unclaimedDelay(d, began.Add(q.cfg.Forward.Timeout))
	q.journal.logRetry(m, rec.Attempts, flow.Failure{Outcome: res.Outcome, Status: res.Status}, retry.delay)
	return retry
}

// unclaimedHeader carries the counts of attempts without a claim through a wait queue, so that their limits hold.
const unclaimedHeader = republish.HeaderPrefix + "parked-unclaimed"

func (m *message) putUnclaimedCounts(headers broker.Table) {
	if rec := &m.unclaimed; rec.Attempts > 0 {
		headers[unclaimedHeader] = fmt.Sprint(rec.Attempts, rec.Deferred, rec.Unknown)
	}
}

func (m *message) takeUnclaimedCounts() {
	if text, ok := m.Headers[unclaimedHeader].(string); ok {
		var attempts, deferred, unknown uint32
		_, _ = fmt.Sscan(text, &attempts, &deferred, &unknown) // what is unreadable counts as none
		m.unclaimed.Attempts, m.unclaimed.Deferred, m.unclaimed.Unknown = int(attempts), int(min(deferred, attempts)), int(unknown)
		delete(m.Headers, unclaimedHeader)
	}
}

// recordLate records a success without a claim in the background, as soon as the store is up. Successes beyond maxLateSuccesses,
// and those still pending at shutdown, stay unrecorded.
func (r *recorder) recordLate(abortCtx context.Context, key string, fingerprint id.Fingerprint, status int) {
	if key == "" {
		return
	}
	select {
	case r.late <- struct{}{}:
	default:
		r.metrics.unrecorded.Inc()
		return
	}
	r.handlers.Go(func() {
		defer func() { <-r.late }()
		delays := storeBackoff()
		for {
			err := r.store.Succeed(r.timeout.context(), key, status, fingerprint, r.cfg.Dedup.Retention)
			if err == nil {
				return
			}
			r.closeGateOn(err)
			if backoff.Sleep(abortCtx, delays.Next()) != nil {
				r.metrics.unrecorded.Inc()
				r.log.Error("the success of a message stays unrecorded: a duplicate would be processed again", "key", key)
				return
			}
		}
	})
}
