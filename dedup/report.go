package dedup

import (
	"context"
	"time"

	"rabbitonce/dedup/id"
)

// Job is an attempt that outlives its HTTP request, with the settings of its queue. The holder drops its Lease, and
// from then on the service's reports keep and end the claim. Any replica can record them, and each is safe to repeat
// after an error.
type Job struct {
	Attempt
	Kind id.KindTag // of the job's message, which ReportDone records; 0 if unknown

	Silence   time.Duration // the lease that ReportWorking grants
	WorkMax   time.Duration // how far that lease may reach beyond the claim's deadline
	Retention time.Duration // how long the record lives after each change
	Lookup    bool          // a takeover first asks the service, and gives the claim back if the job is still running
}

// Receipt is the result of a report.
type Receipt struct {
	Verdict ReportVerdict
	Record  Record    // after the report; zero if there is none
	Now     time.Time // the store's clock, which the record's times refer to
}

// ReportVerdict says whether a report was recorded, or why not.
type ReportVerdict uint8

// The verdicts on a report.
const (
	ReportRecorded   ReportVerdict = iota + 1 // the record was changed
	ReportRepeated                            // this success or rejection was already recorded
	ReportSuperseded                          // the message succeeded, or another attempt holds it
	ReportExpired                             // the attempt has ended or has run for too long, or its record is gone
	ReportPostponed                           // a lookup holds the claim and may give it back: report again
)

func (v ReportVerdict) String() string {
	return enumName("report", v, ReportRecorded, "recorded", "repeated", "superseded", "expired", "postponed")
}

// Retry is what follows a reported failure or deferral.
type Retry struct {
	Delay  time.Duration
	Class  WaitClass
	Reason Reason // if set, there is no retry: the ID is marked dead
}

// ReportWorking extends the job's lease by a full Silence, or not at all if that would exceed WorkMax. So a job that
// reports in time learns of its expiry before another attempt can begin. The job can still report its outcome then.
func (s *Store) ReportWorking(ctx context.Context, job Job) (Receipt, error) {
	op := job.operation(opExtend)
	op.lease = milliseconds(job.Silence)
	op.workMax = milliseconds(job.WorkMax)

	result, err := s.do(ctx, op)
	return job.receipt(result, err)
}

// ReportDone records a job's success in any of these cases:
//   - The job holds the claim.
//   - The current claim was taken over from the job.
//   - The record is dead because of the job's attempt (see Lease.DeadID).
//
// Like Succeed, it fails if fewer than DEDUP_WAIT_REPLICAS confirm the write.
func (s *Store) ReportDone(ctx context.Context, job Job) (Receipt, error) {
	op := job.operation(opFinish)
	op.status = Success{Kind: job.Kind}.statusField() // a report has no HTTP status
	op.waitForReplicas = true

	result, err := s.do(ctx, op)
	receipt, err := job.receipt(result, err)

	// job.receipt gives ReportSuperseded for a record that was done already. Here that means a repeated report.
	alreadyDone := receipt.Verdict == ReportSuperseded && receipt.Record.State == StateDone
	if alreadyDone {
		receipt.Verdict = ReportRepeated
	}
	return receipt, err
}

// ReportReject marks the ID dead. The next claim gets the verdict Dead, and its caller publishes the dead letter.
func (s *Store) ReportReject(ctx context.Context, job Job) (Receipt, error) {
	reject := func(Record, time.Time) Retry { return Retry{Reason: ReasonRejected} }
	receipt, err := s.ReportRetry(ctx, job, reject)

	// Every dead record gives ReportExpired. If this job's own rejection wrote the record, the report is a repeat.
	alreadyRejected := receipt.Verdict == ReportExpired &&
		receipt.Record.Reason == ReasonRejected &&
		receipt.Record.DeadID == job.Token.DeadID()
	if alreadyRejected {
		receipt.Verdict = ReportRepeated
	}
	return receipt, err
}

// ReportRetry records a failure or a deferral. If the job holds the claim, choose gets the record and the store's
// clock, and says what happens next.
//
// Reading and writing are separate steps. That is safe, because the write checks the token again, and the counters do
// not change while a job holds the claim.
func (s *Store) ReportRetry(ctx context.Context, job Job, choose func(rec Record, now time.Time) Retry) (Receipt, error) {
	found, err := s.do(ctx, job.operation(opRead))
	if err != nil || !found.record.heldBy(job.Token) {
		return job.receipt(found, err)
	}

	retry := choose(found.record.export(), time.UnixMilli(found.now))
	op := job.operation(opWait)
	op.delay = milliseconds(retry.Delay)
	op.class = retry.Class
	if retry.Reason != 0 { // give the message up
		op.kind = opMarkDead
		op.reason = retry.Reason
	}

	result, err := s.do(ctx, op)

	// Since the read, another replica may have taken the claim over and marked the record dead under the same dead-id.
	// The store then mistakes our write for a repeat and answers "applied", but the record has the other's reason.
	markedDeadByTakeover := result.record.isDeadWith(op.deadID) && result.record.reason != op.reason
	if markedDeadByTakeover {
		result.code = codeNotOurs
	}
	return job.receipt(result, err)
}

// operation returns an operation on the job's record, authorized by the job's token.
func (j Job) operation(kind opKind) operation {
	return operation{
		kind:      kind,
		key:       j.Key,
		token:     j.Token,
		deadID:    j.Token.deadID(),
		retention: retentionMillis(j.Retention),
	}
}

// receipt converts the store's reply to a report into a Receipt. If the report failed with err, it passes err on.
func (j Job) receipt(result reply, err error) (Receipt, error) {
	if err != nil {
		return Receipt{}, err
	}

	receipt := Receipt{
		Verdict: j.verdict(result),
		Now:     time.UnixMilli(result.now),
	}
	if result.record != nil {
		receipt.Record = result.record.export()
	}
	return receipt, nil
}

// verdict says whether the store recorded a report. If it did not, the record in the reply shows why.
func (j Job) verdict(result reply) ReportVerdict {
	if result.code == codeApplied {
		return ReportRecorded
	}

	current := result.record
	attemptEnded := current == nil || current.state == StateWaiting || current.state == StateDead
	ranTooLong := current.heldBy(j.Token) // the store refuses the holder only beyond WorkMax
	if attemptEnded || ranTooLong {
		return ReportExpired
	}

	// After a takeover, a lookup asks the service whether the job is still running. The takeover sets everUnknown,
	// and clears the flag once the lookup has found no job.
	lookupInProgress := j.Lookup && current.takenFrom(j.Token) && current.everUnknown
	if lookupInProgress {
		return ReportPostponed
	}

	return ReportSuperseded
}
