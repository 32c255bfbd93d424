package status

import (
	"time"

	"rabbitonce/proxy/output"
)

// SlowResend is a resend after a search that was slow, as the request before it had been.
type SlowResend struct {
	At   time.Time
	Took time.Duration
}

const slowResendRemedy = `Search the logs of all replicas for "resending a message". ` +
	"Look up the mark or id of each line in the service, and undo work that is there twice."

// slowResend returns a notice if a search may have missed a request that was still running. A service that needs a
// search has no inbox, so the resend may have doubled the work.
func slowResend(s *Snapshot) *Notice {
	const shownFor = 15 * time.Minute // as long as RabbitonceUnknownOutcomes fires

	resend := s.SlowResend
	if resend == nil || time.Since(resend.At) > shownFor {
		return nil
	}

	return &Notice{
		What: "messages are sent again after unknown outcomes",
		Meanwhile: "Work may have been done twice. The search did not find it, but both requests may have waited " +
			"for the same lock. This notice ends 15 minutes after the last repeat.",
		Remedy: slowResendRemedy,
		Said: "a resend after a slow request took " + output.Duration(resend.Took.Round(time.Second)) +
			", and ended at " + Clock(resend.At),
	}
}
