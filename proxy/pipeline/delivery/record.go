package delivery

import (
	"errors"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/pipeline/message"
	"rabbitonce/proxy/pipeline/retry"
	"rabbitonce/proxy/pipeline/telemetry"
	"rabbitonce/proxy/status/failure"
)

// RecordAnswer decides what follows a POST, and writes a retry or a dead letter to the store. A success is only
// returned: Deliver passes it to recordAndAck.
func (a *Attempt) RecordAnswer(result forward.Result) message.Next {
	a.countRejection(result)

	decision := a.decideAnswer(result)
	a.deliverer.Telemetry.Posted(a.Message, a.Claim.Record.Attempts, result, string(decision.Step))
	a.reportSlowResend(result)
	a.rememberAnswer(result)

	switch decision.Step {
	case StepSucceed:
		return message.Succeed(result.Status)
	case StepRelease:
		a.ReleaseClaim()
		return message.Again()
	case StepDeadLetter:
		return a.deadLetterUnlessDone(decision.Reason, result)
	case StepSearch:
		return a.recordSlowRequest(result)
	default:
		return a.recordRetry(decision, result)
	}
}

// rememberAnswer keeps a result if a lookup may come between it and the dead letter. With long work, a job's report
// may come later, and would be the better cause.
func (a *Attempt) rememberAnswer(result forward.Result) {
	cfg := &a.deliverer.Cfg.Forward
	if !cfg.OnUnknown.Asks() || cfg.LongWork() || result.Succeeded() || result.Outcome == forward.Unreachable {
		return
	}

	if result.Outcome == forward.Unknown || a.followsUnknownOutcome() || a.Message.RedrivenInDoubt() {
		a.Message.RememberAnswer(result)
	}
}

// RecordBatchAnswer is like RecordAnswer for the message's part of the answer to a batch. cause is how Outages has
// explained that answer.
func (a *Attempt) RecordBatchAnswer(result forward.Result, cause Cause) message.Next {
	const isRepeat = false // a repeat never joins a batch
	a.deliverer.repeats.note(result.Outcome, isRepeat)

	a.setCause(cause)
	return a.RecordAnswer(result)
}

// recordRetry reports an attempt that did not succeed, records when the next attempt is due, and returns the wait.
func (a *Attempt) recordRetry(decision Decision, result forward.Result) message.Next {
	d := a.deliverer
	attempts := a.Claim.Record.Attempts

	delay := d.Waits.Draw(decision.Delay)
	retryLater := d.Waits.UntilReturn(delay.AfterAttempt(a.Claim.Lease))
	dueIn := a.extendIfSlow(result, retryLater.Delay)
	a.noteRetry(result, a.Claim.Record, dueIn)
	a.noteDeferral(decision, a.Claim.Record)

	why := failure.OfRequest(result)
	d.Telemetry.WillRetry(a.Message, a.Claim, result, decision.recordedClass())
	d.Telemetry.Failures.Add(a.Message, attempts, why, result.Response(), dueIn)
	if result.Outcome != forward.Unknown { // Telemetry.Posted has already logged an unknown outcome
		d.Telemetry.Retrying(a.Message, attempts, why, result.Err, dueIn)
	}

	if result.Outcome == forward.Unknown {
		a.Message.InDoubt = true
	}

	err := d.Records.markWaiting(a.AbortCtx, a.Claim.Lease, dueIn, decision.recordedClass())
	if err != nil {
		return a.afterFailedWrite(err)
	}

	a.Message.OwnWait = decision.Delay.OwnWait(a.Claim.Record)
	return retryLater
}

// afterFailedWrite returns what follows for the delivery when a write under its lease had no effect.
func (a *Attempt) afterFailedWrite(err error) message.Next {
	switch {
	case errors.Is(err, dedup.ErrForeignRecord):
		return message.Wait(retry.ForeignKeyDelay)
	case errors.Is(err, errFoundDone):
		a.deliverer.Telemetry.CountDuplicate(telemetry.DuplicateDone)
		return message.Ack(message.Duplicate)
	case errors.Is(err, errTakenOver):
		return message.Again() // claim again, as a duplicate
	default:
		return message.Requeue() // the store did not answer before the shutdown, and the lease will expire
	}
}

// FinalRecord is a record that a delivery has found done or dead.
type FinalRecord struct {
	Record     dedup.Record
	FromOwnJob bool   // the record is the result of the job that this delivery started
	Report     []byte // the body of the job's last report, for the dead letter; may be nil
}

// EndByRecord acks a delivery whose record is done, and dead-letters a delivery whose record is dead. The delivery
// counts as a duplicate, unless the record is the result of its own job.
func (a *Attempt) EndByRecord(final FinalRecord) message.Next {
	d := a.deliverer
	m := a.Message
	a.releaseSlots()

	if final.Record.State != dedup.StateDone {
		return a.republishUnlessDone(final)
	}

	d.Telemetry.Failures.Forget(m.Key)
	if final.FromOwnJob {
		m.Received = m.FirstSeen // so that end_to_end_seconds includes the job
		return message.Ack(message.Done)
	}

	d.Telemetry.CountDuplicate(telemetry.DuplicateDone)
	return message.Ack(message.Duplicate)
}
