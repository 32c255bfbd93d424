package jobs

import (
	"cmp"
	"context"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/backoff"
)

// outcome is how a job ended: a label of job_seconds.
type outcome string

const (
	outcomeDone           = outcome(Done)
	outcomeFail           = outcome(Fail)
	outcomeDefer          = outcome(Defer)
	outcomeReject         = outcome(Reject)
	outcomeSilent outcome = "silent"
	outcomeLost   outcome = "lost" // the service was unreachable, or the record is gone
)

// inferOutcome tells how a job ended that no longer holds its record, as when it reported to another replica.
func inferOutcome(claimed dedup.Record, seen dedup.Sighting) outcome {
	switch rec := seen.Record; {
	case !seen.Found:
		return outcomeLost
	case rec.Unknown > claimed.Unknown && rec.State != dedup.StateDone:
		return outcomeSilent
	case rec.State == dedup.StateDone:
		return outcomeDone
	case rec.Reason == dedup.ReasonRejected:
		return outcomeReject
	case rec.Deferred > claimed.Deferred:
		return outcomeDefer
	}
	return outcomeFail
}

// judge ends a job if its record shows that the attempt is over. With lookups, silence alone does not show that.
func (t *Tracker) judge(attempt dedup.Attempt, claimed dedup.Record, seen dedup.Sighting) {
	held, taken := seen.HeldBy(attempt.Token), seen.TakenFrom(attempt.Token)
	switch {
	case held && seen.Live():
		t.update(attempt, func(j *job) { j.askAt = time.Time{} })
	case t.opts.Lookup != nil && (held || taken && seen.Record.EverUnknown):
		t.update(attempt, func(j *job) { j.askAt = cmp.Or(j.askAt, time.Now()) })
	case held || taken:
		t.endUnreported(attempt, outcomeSilent)
	default:
		t.endUnreported(attempt, inferOutcome(claimed, seen))
	}
}

// update calls change under the lock, if the job is tracked.
func (t *Tracker) update(attempt dedup.Attempt, change func(*job)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if j := t.jobs[attempt]; j != nil {
		change(j)
	}
}

// endUnreported announces success and silence. A failure has been counted by the replica that it was reported to.
func (t *Tracker) endUnreported(attempt dedup.Attempt, o outcome) {
	var e *Ending
	t.update(attempt, func(j *job) {
		if o == outcomeDone || o == outcomeSilent && !j.unanswered {
			e = &Ending{Job: j.Job, Key: attempt.Key}
		}
	})
	if e != nil {
		e.Result.Outcome = Word(o).outcome()
		t.opts.Ended(*e) // first, so that the brake applies to the message that gets the slot
	}
	t.end(attempt, o)
}

// askAboutSilent looks up each silent job once per FORWARD_SILENCE. The answer only decides about its slot. The lookup that decides
// about its message is made under a claim, by whichever replica holds the message: during a drain, perhaps by none.
func (t *Tracker) askAboutSilent(ctx context.Context) {
	for backoff.Sleep(ctx, t.pollInterval()) == nil {
		for attempt, j := range t.accepted() {
			if !j.askAt.IsZero() && time.Now().After(j.askAt) {
				t.ask(ctx, attempt, &j)
			}
		}
	}
}

func (t *Tracker) ask(ctx context.Context, attempt dedup.Attempt, j *job) {
	cfg := &t.opts.Queue.Forward
	switch finding, _ := t.opts.Lookup(ctx, j.ID); {
	case finding == forward.FoundDone:
		t.endUnreported(attempt, outcomeDone)
	case finding == forward.NoService:
		t.endUnreported(attempt, outcomeLost)
	case finding == forward.NeverDone, finding != forward.StillWorking && time.Since(j.Since) > cfg.WorkMax:
		t.endUnreported(attempt, outcomeSilent)
	default:
		t.update(attempt, func(j *job) { j.askAt = time.Now().Add(cfg.Silence) })
	}
}
