package pipeline

import (
	"cmp"
	"context"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/table"
	"rabbitonce/proxy/table/resolver"
)

// With FORWARD_ON_UNKNOWN=table, the service's table is read at two points once an outcome was unknown:
//
//   - Before each POST, as a lookup (lookup.go). "Not done" is not recorded, because a late request may still do the work. It holds
//     for the current claim only, and the POST stays flagged.
//   - Before each dead letter, because a service may answer with an error to a key that the late request has stored.

func (q *Queue) openTable(shared *Shared, m *Metrics) error {
	if q.cfg.Forward.OnUnknown != forward.UnknownTable {
		return nil
	}
	t, err := table.New(shared.Tables, q.cfg.Table, forward.SentQueue(q.cfg.Name))
	if err == nil {
		q.service.table = resolver.New(t, q.cfg.Name, q.log, m.factory)
	}
	return err
}

// awaitsTable reports whether the table has yet to pass its first examination.
func (q *Queue) awaitsTable() bool { return q.service.table != nil && !q.service.table.Examined() }

// waitReady waits until a session may begin.
func (q *Queue) waitReady(ctx context.Context) error {
	if err := cmp.Or(q.guard.AwaitReading(ctx), q.guard.AwaitOrdering(ctx)); err != nil {
		return err
	}
	if q.service.table != nil {
		if err := q.service.table.WaitExamined(ctx); err != nil {
			return err
		}
	}
	return q.limiter.WaitGates(ctx)
}

// outcomeOf identifies the record's first so many requests.
func (m *message) outcomeOf(rec dedup.Record, requests int) resolver.Outcome {
	outcome := resolver.Outcome{Key: forward.SentKey(m.id.Value), FirstClaimed: rec.FirstClaimed.UnixMilli(), Requests: requests}
	if requests == 0 { // each claim of a redriven message restarts FirstClaimed, until one sends a request
		outcome.FirstClaimed, outcome.DeadID = 0, m.deadID()
	}
	return outcome
}

// readTable asks what became of the requests, and answers in the terms of a lookup.
func (q *Queue) readTable(drainCtx context.Context, m *message, outcome resolver.Outcome) (forward.Finding, error) {
	switch finding, err := q.service.table.Resolve(drainCtx, outcome, q.cfg.Retry.Backoff.Step(m.lookups+1)); finding {
	case table.Done:
		return forward.FoundDone, nil
	case table.NotDone:
		return forward.NeverDone, nil
	case table.Open:
		return forward.StillWorking, nil
	default:
		return forward.NoAnswer, err
	}
}

// foundNotDone reports whether the table said "not done" under the current claim. If the lease was lost since, another holder may
// have sent a request, which the counters show.
func (t *turn) foundNotDone() bool {
	now := &t.claim.Record
	return t.notDone != nil && t.notDone.Attempts == now.Attempts && t.notDone.FirstClaimed.Equal(now.FirstClaimed)
}

// lookBeforeBurying follows a POST whose answer calls for a dead letter. If ok, that stands. If the table has no answer yet, the
// record becomes dead, which rules out another POST, and the dead letter is left to lookBeforePublishing.
func (q *Queue) lookBeforeBurying(abortCtx, drainCtx context.Context, m *message, claim dedup.Claim, why dedup.Reason) (r result, ok bool) {
	if q.service.table == nil || !claim.Record.EverUnknown {
		return result{}, true
	}
	switch finding, _ := q.readTable(drainCtx, m, m.outcomeOf(claim.Record, claim.Record.Attempts)); finding {
	case forward.NeverDone:
		return result{}, true
	case forward.FoundDone:
		q.journal.noteFoundDone(m, q.cfg.Forward.OnUnknown)
		return q.recordSuccess(abortCtx, m, claim.Lease, 0), false
	}
	defer claim.Lease.Drop()
	if r, ok = q.recorder.markDead(abortCtx, claim.Lease, DeadLetterInfo{Reason: why, DeadID: dedup.NewDeadID()}, false); !ok {
		return r, false
	}
	m.lookups++
	return q.delayer.lookupDelay(m), false
}

// lookBeforePublishing precedes the dead letter of a record that is dead already, as after a job's report. If ok, publish it.
// It needs no claim, because a success is recorded whatever the record says. The wait ends at RETRY_MAX_AGE even if the table is
// unreadable: nothing renews a dead record, and without it the message would be POSTed as new.
func (q *Queue) lookBeforePublishing(drainCtx context.Context, m *message, rec dedup.Record) (r result, ok bool) {
	if q.service.table == nil || !rec.EverUnknown {
		return result{}, true
	}
	switch finding, _ := q.readTable(drainCtx, m, m.outcomeOf(rec, rec.Attempts)); {
	case finding == forward.NeverDone, finding != forward.FoundDone && time.Since(rec.FirstClaimed) > q.cfg.Retry.MaxAge:
		return result{}, true
	case finding == forward.FoundDone:
		err := q.recorder.store.Succeed(q.recorder.timeout.context(), m.key, 0, m.fingerprint, q.cfg.Dedup.Retention)
		if err == nil {
			q.journal.noteFoundDone(m, q.cfg.Forward.OnUnknown)
			q.limiter.RecordSuccess()
			q.journal.failures.forget(m.key)
			return settleAs(dispositionDone), false
		}
		q.recorder.closeGateOn(err)
	}
	m.lookups++
	return q.delayer.lookupDelay(m), false
}

// unclaimedDeadID is the dead-id of a message that was sent without a claim. It makes a redrive read the table.
func (q *Queue) unclaimedDeadID(m *message) string {
	if q.service.table == nil || m.key == "" {
		return ""
	}
	return cmp.Or(m.deadID(), dedup.NewDeadID())
}
