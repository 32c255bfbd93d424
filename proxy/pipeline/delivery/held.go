package delivery

import (
	"errors"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/flow/brake"
	"rabbitonce/proxy/flow/refusal"
	"rabbitonce/proxy/pipeline/message"
)

// This file holds retries that are due: for the brake, and for the budget for refusals. A held retry releases its claim,
// and so uses up no attempt.

var (
	errRetryHeld   = errors.New("the brake holds retries")
	errBudgetSpent = errors.New("the budget for refusals is spent")
)

// checkHeld fails with errRetryHeld or errBudgetSpent if the attempt is a retry that must wait. The record already
// counts this attempt.
func (a *Attempt) checkHeld(record dedup.Record, age time.Duration) error {
	if a.brakeTrial.IsHeld() { // the attempt has claimed again
		return nil
	}

	a.ForBrake = a.describeForBrake(record, age)
	if a.needsBudget() && !a.deliverer.Refusals.Admits(refusal.Count(record.Deferred, age)) {
		return errBudgetSpent
	}

	trial, admitted := a.deliverer.Limiter.Brake.Admit(a.ForBrake)
	if !admitted {
		return errRetryHeld
	}

	a.brakeTrial = trial
	return nil
}

// needsBudget reports whether the budget for refusals applies to the attempt. It does not past RETRY_MAX_AGE, where no
// retry counts as invited. Nor does it under ORDERING: the prefetch limits the refusals there, and a held message would
// block its successors.
func (a *Attempt) needsBudget() bool {
	return a.ForBrake.Invited && !a.deliverer.Cfg.Ordering.Enabled()
}

// describeForBrake returns what the brake needs to know about the attempt.
func (a *Attempt) describeForBrake(record dedup.Record, age time.Duration) brake.Attempt {
	cfg := a.deliverer.Cfg
	number := countedAttempts(record)
	isRepeat := record.Attempts > 1
	inDoubt := record.Unknown > 0

	tooOld := age > cfg.Retry.MaxAge
	lastInDoubt := inDoubt && record.Unknown >= cfg.Forward.UnknownMax
	lastRejection := a.rejections.count >= rejectionsToGiveUp-1
	followsDeferral := number == 1 || a.Message.DeferredAttempt == record.Attempts-1

	return brake.Attempt{
		Key:     a.Message.Key,
		Number:  number,
		Age:     age,
		Repeat:  isRepeat,
		InDoubt: inDoubt,
		Invited: isRepeat && followsDeferral && !tooOld,
		Last:    number >= cfg.Retry.MaxAttempts || tooOld || lastInDoubt || lastRejection,
	}
}

// noteRetry tells the budget for refusals and the brake of an answer that leads to a retry after wait. The record does
// not count that answer yet.
func (a *Attempt) noteRetry(result forward.Result, record dedup.Record, wait time.Duration) {
	d := a.deliverer

	earlierRefusals := refusal.Count(record.Deferred, a.ForBrake.Age)
	d.Refusals.RecordAnswer(result, earlierRefusals)

	if result.Outcome != forward.Defer { // the brake does not hold the retry after a deferral
		d.Limiter.Brake.Expect(wait)
	}
}

// noteDeferral lets the retry after a deferral pass the brake. The record counts failures and deferrals, but does not
// say which came last. So a message that has had both remembers it, unless it is requeued before its move.
func (a *Attempt) noteDeferral(decision Decision, record dedup.Record) {
	m := a.Message

	m.DeferredAttempt = 0
	if decision.Delay.Class == dedup.WaitDeferred && countedAttempts(record) > 1 {
		m.DeferredAttempt = record.Attempts
	}
}

// brakeHolder is the brake as a retry.Holder.
type brakeHolder struct{ *Deliverer }

func (h brakeHolder) IsHolding() bool { return h.Limiter.Brake.HoldsRetries() }

func (h brakeHolder) Announce(m *message.Message, wait time.Duration) {
	const byBrake = true
	h.Telemetry.Failures.Postpone(m.Key, wait, byBrake)
	h.Limiter.Brake.Expect(wait)
}

// budgetHolder is the budget for refusals as a retry.Holder.
type budgetHolder struct{ *Deliverer }

func (h budgetHolder) IsHolding() bool { return h.Refusals.IsSpent() }

func (h budgetHolder) Announce(m *message.Message, wait time.Duration) {
	const byBrake = false
	h.Telemetry.Failures.Postpone(m.Key, wait, byBrake)
}
