package status

import (
	"slices"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/internal/base/remedy"
	"rabbitonce/proxy/internal/request/failure"
	"rabbitonce/proxy/internal/request/proxyprobe"
	"rabbitonce/proxy/internal/request/repeat"
)

// healthPathAdvice returns a sentence to append to a remedy, if recent failures look like an outage that only a health
// path would reveal. Otherwise it returns "".
func (s *Snapshot) healthPathAdvice() remedy.Text {
	mayBeOutage := s.Repeats.Has(repeat.Connection) || slices.ContainsFunc(s.Failures, suggestsOutage)
	if s.HasHealthPath || !mayBeOutage {
		return ""
	}
	return " " + proxyprobe.UnnoticedRemedy + "."
}

func suggestsOutage(f RecentFailure) bool {
	const recently = 15 * time.Minute

	if time.Since(f.At) > recently || f.Failure.WhyUnknown.IsOwnLimit() {
		return false
	}
	return proxyprobe.IsGatewayError(f.Failure.Status) || f.Failure.Status == 0 && hasUnknownOutcome(f.Failure)
}

// hasUnknownOutcome reports whether a failure is a request with an unknown outcome, or its dead letter.
func hasUnknownOutcome(f failure.Failure) bool {
	return f.Kind == failure.Request && f.Outcome == forward.Unknown || f.Reason == dedup.ReasonUnknownOutcome
}
