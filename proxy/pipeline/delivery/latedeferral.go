package delivery

import (
	"rabbitonce/dedup"
	"rabbitonce/forward"
)

// decideAnswer decides what follows the attempt's request.
//
// A late deferral has an unknown outcome, but may just as well come from a service that is busy. If a resolver can tell,
// the deferral therefore keeps its delay, and causes no dead letter before RETRY_MAX_AGE. The exception is a slow
// request on a queue with a search (slowrequest.go).
func (a *Attempt) decideAnswer(result forward.Result) Decision {
	if a.forbidsResend(result) {
		return Decision{Step: StepSearch}
	}

	record := a.Claim.Record
	rules := a.rules()

	staysDeferred := result.IsLateDeferral && rules.onUnknown.Asks() && age(a.Claim) <= rules.retry.MaxAge
	if !staysDeferred {
		return decideOutcome(result, record, age(a.Claim), rules)
	}

	decision := decideDeferred(record, result.RetryAfter, age(a.Claim), rules)
	decision.Delay = a.deliverer.Waits.Draw(decision.Delay)
	decision.Delay.Class = dedup.WaitUnknown

	// Only the deferral that flags the record counts as an attempt.
	decision.Exempt = record.Unknown > 0
	if !decision.Exempt && countedAttempts(record) >= rules.retry.MaxAttempts {
		a.grantExtraAttempt()
	}
	return decision
}
