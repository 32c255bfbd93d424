package delivery

import (
	"time"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/internal/request/repeat"
)

// resendsBlindly reports whether a retry after an unknown outcome is sent without asking a resolver.
func (d *Deliverer) resendsBlindly() bool {
	return !d.Cfg.Forward.OnUnknown.Asks() || d.Cfg.Dedup.Mode == dedup.ModeObserve
}

// reportDueRepeat reports a retry that was just decided, if it may repeat work. record does not count the result yet.
func (a *Attempt) reportDueRepeat(result forward.Result, record dedup.Record) {
	d := a.deliverer
	if result.Outcome != forward.Unknown || !d.resendsBlindly() {
		return
	}

	ending := repeat.Ending{Cause: repeat.CauseOf(result), Status: result.Status, Took: result.Elapsed}

	ranToTimeout := result.Elapsed.Round(time.Second) >= d.Cfg.Forward.Timeout
	if ending.Cause == repeat.LostLease && ranToTimeout { // a lease that is about to end hides the timeout's error
		ending.Cause = repeat.Timeout
	}

	d.Telemetry.Repeats.Note(record.Unknown+1, ending)
}

// unknownOutcomes counts those of the message's earlier requests, since its last redrive.
func (a *Attempt) unknownOutcomes() int {
	return max(a.Claim.Record.Unknown, a.Message.Unclaimed.Unknown)
}

func (a *Attempt) tookOver() bool { return a.Claim.Lease != nil && a.Claim.Lease.TookOver() }

// reportSentRepeat reports a request that follows an unknown outcome, as soon as it has left.
func (a *Attempt) reportSentRepeat() {
	d := a.deliverer

	switch {
	case a.tookOver() && !d.Cfg.Forward.LongWork():
		a.reportTakeover(StepPost)
	case !d.resendsBlindly():
	case d.Cfg.Forward.LongWork():
		d.Telemetry.Repeats.Note(a.unknownOutcomes(), repeat.Ending{Cause: repeat.SilentJob})
	default:
		d.Telemetry.Repeats.Note(a.unknownOutcomes(), repeat.Ending{})
	}

	if a.resendsAfterSlowRequest() {
		d.Telemetry.ResentAfterSearch(a.Message, a.Claim.Record.Attempts)
	}
}
