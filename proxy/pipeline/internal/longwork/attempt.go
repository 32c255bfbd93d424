package longwork

import (
	"context"
	"errors"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/jobs"
	"rabbitonce/proxy/pipeline/internal/delivery"
	"rabbitonce/proxy/pipeline/internal/message"
)

// maxInHand is how long a delivery waits for a job or a job slot before it is republished, well within the broker's consumer timeout.
const maxInHand = 10 * time.Minute

// Handle implements delivery.Handler.
func (h *Handler) Handle(a *delivery.Attempt) message.Next {
	switch m := a.Message; {
	case m.Key == "": // a job needs a claim
		return delivery.Plain{}.Handle(a)
	case m.Job.Following:
		if next := h.follow(a); next.Kind != message.KindAgain {
			return next
		}
	}
	slot, err := h.awaitSlot(a.DrainCtx, a.Message)
	if errors.Is(err, jobs.ErrRoomElsewhere) {
		return h.passOn(a.DrainCtx, a.Message)
	}
	if err != nil {
		return h.Waits.WithoutSlot(a.DrainCtx, a.Message, err)
	}
	return a.Run(&job{Handler: h, attempt: a, slot: slot})
}

// awaitSlot reserves a job slot. If none is free, a message that already has a record continues without one: it may need only
// an ack, a dead letter or a lookup, which must not wait for other jobs to end.
func (h *Handler) awaitSlot(drainCtx context.Context, m *message.Message) (*jobs.Slot, error) {
	needed := m.Job.NeedsSlot
	m.Job.NeedsSlot = false
	if slot := h.Jobs.TryReserve(); slot != nil || !needed && h.mayHaveRecord(m) {
		return slot, nil
	}
	defer h.Waits.Begin(m)()
	ctx, cancel := context.WithTimeoutCause(drainCtx, max(maxInHand-time.Since(m.Received), moveRetryDelay), flow.ErrHeldTooLong)
	defer cancel()
	return h.Jobs.Reserve(ctx, m.FirstSeen)
}

// passOn offers a message to the other replicas. A copy in the work queue reaches them at once, and unlike a requeue counts towards
// no delivery limit. The broker gives it to the next consumer in turn, so it may take several passes to reach the one with room.
func (h *Handler) passOn(drainCtx context.Context, m *message.Message) message.Next {
	m.Job.PassedOn = true
	if h.Waits.TryMove(drainCtx, m, config.WorkQueueTTL) {
		return message.Ack(message.Moved)
	}
	m.Job.PassedOn = false
	return message.Again()
}

func (h *Handler) mayHaveRecord(m *message.Message) bool {
	ctx, cancel := message.RecordContext()
	defer cancel()
	seen, err := h.Store.Look(ctx, m.Key)
	return err != nil || seen.Found
}

// job is the delivery.Work of an attempt that may become a job.
type job struct {
	*Handler
	attempt *delivery.Attempt
	slot    *jobs.Slot // nil if none was free
}

func (j *job) Acquire(since time.Time) (delivery.Slot, error) { return j.attempt.Acquire(since) }

func (j *job) Act(d delivery.Decision) message.Next {
	m, claim := j.attempt.Message, j.attempt.Claim
	if claim.Verdict == dedup.Claimed {
		if next, ended := j.obeyLastWord(j.attempt); ended {
			return next
		}
	}
	if d.Step == delivery.StepPost || d.Step == delivery.StepDeadLetter { // a lookup may still give the claim back
		j.Jobs.TookOver(claim)
	}
	switch {
	case m.Job.Following && m.Job.Attempt > 0 && claim.Verdict == dedup.Claimed && claim.Record.Attempts == 1:
		// This delivery has started a job, which may be running or done. The new claim stands for it: it sends nothing and falls
		// silent, so FORWARD_ON_UNKNOWN applies. Meanwhile the job's next report is refused, which tells it to stop.
		// A duplicate cannot tell: the claim that it followed may have been released without a request.
		j.Log.Warn("the record of a job is gone: its outcome is unknown", "id", m.LogID(), "attempt", m.Job.Attempt)
		m.Job.Attempt = claim.Record.Attempts
		return message.Again()
	case d.Step == delivery.StepPost:
		return j.start()
	case d.Step == delivery.StepAck, d.Step == delivery.StepRepublish:
		return j.endByRecord(j.attempt, claim.Record)
	case d.Step == delivery.StepWait && (m.Job.Following || claim.Verdict == dedup.Busy): // reports may extend that claim for hours
		j.Telemetry.Busy(m, claim)
		m.Job.Following = true
		return message.WaitHere(m.Polls.Next())
	}
	return j.attempt.Act(d)
}

// start POSTs the message, which the service may accept as a job. Without a job slot the next attempt waits for one.
func (j *job) start() message.Next {
	a, m := j.attempt, j.attempt.Message
	if j.slot == nil {
		j.slot = j.Jobs.TryReserve()
	}
	if j.slot == nil {
		a.Withdraw()
		m.Job.NeedsSlot = true
		return message.Again()
	}
	res := a.Send(j.post)
	if res.Outcome != forward.Accepted && res.Outcome != forward.Unknown || a.IsSpared() { // a lost answer may have been "accepted"
		return a.RecordAnswer(res)
	}
	m.Job.Following, m.Job.Attempt = true, a.Claim.Record.Attempts
	j.Telemetry.Posted(m, m.Job.Attempt, res, "follow")
	j.Telemetry.Failures.Forget(m.Key)
	return message.Again()
}

func (j *job) post(abortCtx context.Context, m *message.Message, req *forward.Request) forward.Result {
	req.ReportURL = j.ReportBase + j.attempt.Claim.Lease.Attempt().Encode()
	j.slot.Begin(m.ID.Value, j.attempt.Claim)
	res := j.Service.Post(abortCtx, m, req)
	j.slot.Answered(res.Outcome)
	if reported, ok := j.slot.Contradicts(res.Outcome); ok {
		j.Log.Warn("the service reported one outcome and answered another: a success counts, otherwise the report",
			"id", m.LogID(), "reported", string(reported), "status", res.Status, "hint", "answer with Delivery-Action: accepted, or do not report")
	}
	return res
}

// AskAgain follows a job whose claim the lookup's release has restored, because a report may come before the next lookup.
func (j *job) AskAgain(wait message.Next) message.Next {
	if !j.attempt.Claim.Lease.TookOver() {
		return wait
	}
	state := &j.attempt.Message.Job
	state.Following, state.AskAt = true, time.Now().Add(wait.Delay)
	return message.Again()
}

func (j *job) Release() { j.slot.Release() }

func (h *Handler) endByRecord(a *delivery.Attempt, rec dedup.Record) message.Next {
	return a.EndByRecord(rec, a.Message.Job.Attempt == rec.Attempts, h.Jobs.Note(rec.DeadID))
}
