package pipeline

import (
	"context"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/config"
)

// moveRetryDelay spaces the tries of a delivery that is overdue for another queue.
const moveRetryDelay = time.Second

// jobState is what a message of a queue with long work carries from one turn to the next.
type jobState struct {
	inWorkQueue bool      // the delivery came from there
	following   bool      // it waits for the job of its ID, and moves only to the work queue
	attempt     int       // whose job this delivery started; 0 for a duplicate
	askAt       time.Time // no lookup is repeated before this
	needsSlot   bool      // a claim was released for lack of a job slot
}

func (m *message) isFollowing() bool { return m.job != nil && m.job.following }

// startedJob reports whether rec shows the outcome of the job that this delivery started.
func (m *message) startedJob(rec dedup.Record) bool {
	return m.job != nil && m.job.attempt == rec.Attempts
}

// lostJobRecord reports whether the claim is the first of its record although this delivery has started a job. A duplicate cannot
// tell: the claim that it followed may have been released without a request.
func (m *message) lostJobRecord(c dedup.Claim) bool {
	return m.isFollowing() && m.job.attempt > 0 && c.Verdict == dedup.Claimed && c.Record.Attempts == 1
}

// replaceJobRecord lets the new claim stand for the job, which may be running or done. The claim sends nothing and falls silent,
// so FORWARD_ON_UNKNOWN applies. Meanwhile the job's next report is refused, which tells it to stop.
func (q *Queue) replaceJobRecord(m *message, c dedup.Claim) result {
	q.log.Warn("the record of a job is gone: its outcome is unknown", "id", m.logID(), "attempt", m.job.attempt)
	c.Lease.Drop()
	m.job.attempt = c.Record.Attempts
	return result{}
}

// awaitJobs waits until the job of this ID has ended, if the message follows one, and then for a job slot.
func (q *Queue) awaitJobs(drainCtx context.Context, m *message, t *turn) (r result, ok bool) {
	if m.job.following {
		q.intake.markEntered(m)
		if r, ok = q.follow(drainCtx, m); !ok {
			return r, false
		}
	}
	return q.awaitJobSlot(drainCtx, m, t)
}

// follow watches the record until the message can be settled or, if ok, claimed. It needs neither a slot nor the service, so the
// outcome of a job is never stuck behind other messages until its record has expired.
func (q *Queue) follow(drainCtx context.Context, m *message) (r result, ok bool) {
	watch := q.work.jobs.Watch(m.key)
	defer watch.Stop()
	stay := q.beginStay(m)
	defer stay.end()
	var due <-chan time.Time
	for {
		select {
		case seen := <-watch.Seen():
			switch d := decideFollowed(seen, m); {
			case d.step == stepPost:
				return result{}, true
			case d.step != stepWait:
				return q.settleByRecord(drainCtx, m, seen.Record), false
			case !stay.allows(seen.Record.State):
				return retryIn(d.delay), false
			default:
				due = time.After(d.delay + clockSlack)
			}
		case <-due:
			q.work.jobs.Refresh(m.key)
		case <-stay.evicted:
			stay.evicted, stay.over = nil, time.After(0)
		case <-stay.over:
			if q.delayer.tryMove(drainCtx, m, config.WorkQueueTTL) {
				return settleAs(dispositionDelayed), false
			}
			stay.over = time.After(moveRetryDelay)
		case <-drainCtx.Done():
			return settleAs(dispositionReturned), false
		}
	}
}

// decideFollowed anticipates the verdict of a claim, without making one. stepPost leaves the decision to a claim.
func decideFollowed(seen dedup.Sighting, m *message) decision {
	rec := seen.Record
	delay := rec.NotBefore.Sub(seen.Now)
	switch same := rec.Fingerprint == m.fingerprint; {
	case !seen.Found:
		return decision{step: stepPost}
	case rec.State == dedup.StateDone && same:
		return decision{step: stepAck}
	case rec.State == dedup.StateDead && same && rec.DeadID != m.deadID():
		return decision{step: stepRepublish}
	case rec.State == dedup.StateProcessing:
		delay = max(rec.BusyUntil().Sub(seen.Now), time.Until(m.job.askAt))
	}
	if delay <= 0 {
		return decision{step: stepPost}
	}
	return decision{step: stepWait, delay: delay}
}

// stay limits how long a following delivery takes up its place in a prefetch.
type stay struct {
	q        *Queue
	over     <-chan time.Time // move to the end of the work queue
	evicted  <-chan struct{}  // do so early: the source queue needs its prefetch
	waiter   *waiter          // nil in the work queue
	retrying bool             // counted in longWork.retrying
}

func (q *Queue) beginStay(m *message) *stay {
	if m.job.inWorkQueue { // like the polls, this is more frequent if FORWARD_SILENCE is under a minute
		return &stay{q: q, over: time.After(min(maxInHand, 10*q.cfg.Forward.Silence) - time.Since(m.received))}
	}
	left := q.cfg.Retry.Hold - time.Since(m.received)
	if m.expiry == expiryBegun { // a crash would lose it
		left = 0
	}
	q.delayer.addWaiting(1)
	w := q.delayer.pool.add(m.received, true)
	return &stay{q: q, over: time.After(left), evicted: w.evicted, waiter: w}
}

// allows reports whether the delivery may keep following a record in this state. Retries may fill half of the work queue's prefetch.
// Further ones wait like those of any queue, so that they do not hide the messages of running jobs.
func (s *stay) allows(state dedup.State) bool {
	if state != dedup.StateWaiting || s.retrying {
		return true
	}
	s.retrying = true
	return s.q.work.retrying.Add(1) <= int64(s.q.cfg.Forward.WorkConcurrency)
}

func (s *stay) end() {
	if s.retrying {
		s.q.work.retrying.Add(-1)
	}
	if s.waiter != nil {
		s.q.delayer.pool.remove(s.waiter)
		s.q.delayer.addWaiting(-1)
	}
}
