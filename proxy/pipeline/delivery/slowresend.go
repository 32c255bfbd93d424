package delivery

import "rabbitonce/forward"

// Under ORDERING and after a crash, a resend follows the wait for a late commit (slowrequest.go). If a lock outlasts that
// wait, the resend waits for the same lock, and both requests are saved. The only sign of that is a resend that is slow
// too. This file reports it, and changes no outcome.
//
// A service that always needs 10 seconds or more shows that sign without a lock. The sign is missing if the lock ends
// within 10 seconds of the resend, or if the replica stops during the resend. The log names the resend in both cases.

// resendsAfterSlowRequest reports whether the attempt's request follows the wait for a late commit.
//
// The record does not say how a request has ended, but its retry is due only after that wait. Several quick attempts
// can add up to as much time, and then count too.
func (a *Attempt) resendsAfterSlowRequest() bool {
	d := a.deliverer
	if d.extraWait() == 0 || a.Claim.Lease == nil || a.Claim.Record.Unknown == 0 {
		return false
	}

	dueAfter := a.Claim.Lease.RetryDue().Sub(a.Claim.Record.FirstClaimed)
	return a.tookOver() || dueAfter >= d.Cfg.Forward.Timeout+d.extraWait()
}

// reportSlowResend reports a slow resend after a slow request, unless its result says that it has saved nothing.
func (a *Attempt) reportSlowResend(result forward.Result) {
	d := a.deliverer
	if !a.wasSlow(result) || !a.resendsAfterSlowRequest() {
		return
	}

	mayHaveSaved := result.Outcome == forward.Done || result.Outcome == forward.Unknown
	isInvalid := a.rejections.count > 0 && d.Cfg.Forward.IsDoubtfulRejection(result)
	if mayHaveSaved && !isInvalid {
		d.Telemetry.NoteSlowResend(result.Elapsed)
	}
}
