package jobs

import (
	"context"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/backoff"
)

// lookUpSilentJobs asks the service about each silent job once per FORWARD_SILENCE, until ctx ends.
//
// The answer only decides about the job's slot. The lookup that decides about the message is made under a claim, by the
// replica that holds the message. During a drain, there may be no such replica.
func (t *Tracker) lookUpSilentJobs(ctx context.Context) {
	for backoff.Sleep(ctx, t.pollInterval()) == nil {
		for attempt, job := range t.runningJobs() {
			isDue := !job.lookupAt.IsZero() && time.Now().After(job.lookupAt)
			if isDue {
				t.lookUp(ctx, attempt, &job)
			}
		}
	}
}

// lookUp asks the service about a silent job. It ends the job, or schedules another lookup if it may still be running.
func (t *Tracker) lookUp(ctx context.Context, attempt dedup.Attempt, silent *trackedJob) {
	cfg := &t.opts.Queue.Forward

	finding, _ := t.opts.Lookup(ctx, silent.ID)
	outOfTime := finding != forward.StillWorking && time.Since(silent.Since) > cfg.WorkMax

	switch {
	case finding == forward.FoundDone:
		t.endUnreported(attempt, outcomeDone)
	case finding == forward.NoService:
		t.endUnreported(attempt, outcomeLost)
	case finding == forward.NeverDone || outOfTime:
		t.endUnreported(attempt, outcomeSilent)
	default:
		t.update(attempt, func(job *trackedJob) { job.lookupAt = time.Now().Add(cfg.Silence) })
	}
}
