package dedup

import (
	"context"
	"time"
)

// Job is an attempt that outlives its HTTP request, with the settings of its queue. The holder drops its Lease, and from then
// on the service's reports keep and end the claim. Any replica can record them, and each is safe to repeat after an error.
type Job struct {
	Attempt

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

// ReportWorking extends the lease by a full Silence, or not at all if that would exceed WorkMax. So a job that reports in time
// learns that it has expired before another attempt can begin. It can still report its outcome then.
func (s *Store) ReportWorking(ctx context.Context, j Job) (Receipt, error) {
	op := j.operation(opExtend)
	op.lease, op.workMax = milliseconds(j.Silence), milliseconds(j.WorkMax)
	return j.receipt(s.do(ctx, op))
}

// ReportDone records a success if the attempt holds the claim, held the claim that was taken over, or led to the dead record
// (see Lease.DeadID). Like Succeed, it fails if fewer than DEDUP_WAIT_REPLICAS confirm the write.
func (s *Store) ReportDone(ctx context.Context, j Job) (Receipt, error) {
	op := j.operation(opFinish)
	op.confirm = true
	receipt, err := j.receipt(s.do(ctx, op))
	if receipt.Verdict == ReportSuperseded && receipt.Record.State == StateDone {
		receipt.Verdict = ReportRepeated
	}
	return receipt, err
}

// ReportReject marks the ID dead. The next claim gets the verdict Dead, and its caller publishes the dead letter.
func (s *Store) ReportReject(ctx context.Context, j Job) (Receipt, error) {
	receipt, err := s.ReportRetry(ctx, j, func(Record, time.Time) Retry { return Retry{Reason: ReasonRejected} })
	if receipt.Verdict == ReportExpired && receipt.Record.Reason == ReasonRejected && receipt.Record.DeadID == j.Token.DeadID() {
		receipt.Verdict = ReportRepeated
	}
	return receipt, err
}

// ReportRetry records a failure or a deferral. If the attempt holds the claim, it calls decide with the record and the store's
// clock. The write checks the token again, and the counters do not change while a job holds the claim.
func (s *Store) ReportRetry(ctx context.Context, j Job, decide func(rec Record, now time.Time) Retry) (Receipt, error) {
	found, err := s.do(ctx, j.operation(opRead))
	if err != nil || !found.record.heldBy(j.Token) {
		return j.receipt(found, err)
	}
	retry := decide(found.record.export(), time.UnixMilli(found.now))
	op := j.operation(opWait)
	op.delay, op.class = milliseconds(retry.Delay), retry.Class
	if retry.Reason != 0 {
		op.kind, op.reason = opBury, retry.Reason
	}
	result, err := s.do(ctx, op)
	if result.record.buriedAs(op.deadID) && result.record.reason != op.reason {
		result.code = codeNotOurs // a takeover buried the attempt meanwhile, under the same dead-id
	}
	return j.receipt(result, err)
}

func (j Job) operation(kind opKind) operation {
	return operation{kind: kind, key: j.Key, token: j.Token, deadID: j.Token.deadID(), retention: retention(j.Retention)}
}

func (j Job) receipt(result reply, err error) (Receipt, error) {
	if err != nil {
		return Receipt{}, err
	}
	receipt := Receipt{Verdict: j.verdict(result), Now: time.UnixMilli(result.now)}
	if result.record != nil {
		receipt.Record = result.record.export()
	}
	return receipt, nil
}

func (j Job) verdict(result reply) ReportVerdict {
	switch r := result.record; {
	case result.code == codeApplied:
		return ReportRecorded
	case r == nil, r.state == StateWaiting, r.state == StateDead, r.heldBy(j.Token):
		return ReportExpired
	case j.Lookup && r.takenFrom(j.Token) && r.everUnknown: // a lookup that found no job clears the flag
		return ReportPostponed
	}
	return ReportSuperseded
}
