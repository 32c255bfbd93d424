package delivery

// A page that answers in the service's place (CauseOtherPage) must not use up a message's last attempt. But a first
// unknown outcome has to be recorded as an attempt, because that is what flags the repeats. So if that attempt was the
// last, a memo in the store grants one more. A replica that does not find the memo dead-letters the message.

// setCause notes the likely cause of the answer. If a login or maintenance page has answered in place of the service
// (CauseOtherPage), and that was the message's last attempt, setCause grants an extra attempt.
func (a *Attempt) setCause(cause Cause) {
	a.cause = cause

	answeredByPage := cause == CauseOtherPage
	pageUsedUpAttempt := answeredByPage && a.Claim.Lease != nil && !a.IsExempt() // an exempt answer costs no attempt
	if !pageUsedUpAttempt {
		return
	}

	limits := a.deliverer.Cfg.Retry
	wasLastAttempt := countedAttempts(a.Claim.Record) >= limits.MaxAttempts
	if wasLastAttempt && age(a.Claim) <= limits.MaxAge {
		a.grantExtraAttempt()
	}
}

// grantExtraAttempt writes the memo that allows one attempt after the current attempt. A failure is only logged.
func (a *Attempt) grantExtraAttempt() {
	nextAttempt := attemptName(a.Claim.Record, countedAttempts(a.Claim.Record)+1)

	if err := a.writeMemo(extraAttemptMemo, nextAttempt); err != nil {
		a.deliverer.Log.Debug("an extra attempt could not be recorded", "id", a.Message.LogID(), "error", err.Error())
	}
}

// decideOnClaim decides what follows the attempt's claim. Before it gives up a message past RETRY_MAX_ATTEMPTS, it looks for
// a memo that grants exactly this attempt.
func (a *Attempt) decideOnClaim() (Decision, error) {
	rules := a.rules()
	decision := decideClaim(a.Claim, rules)

	attempts := countedAttempts(a.Claim.Record)
	if decision.Step != StepDeadLetter || attempts <= rules.retry.MaxAttempts {
		return decision, nil
	}

	memo, err := a.deliverer.readMemo(extraAttemptMemo, a.Message.Key)
	if err != nil {
		return Decision{}, err
	}

	if memo == attemptName(a.Claim.Record, attempts) {
		rules.retry.MaxAttempts = attempts
	}
	return decideClaim(a.Claim, rules), nil
}
