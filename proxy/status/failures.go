package status

import (
	"slices"
	"time"

	"rabbitonce/forward/proxyprobe"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/output/remedy"
	"rabbitonce/proxy/status/failure"
	"rabbitonce/proxy/status/hint"
	"rabbitonce/proxy/status/unknown"
)

// The conditions in this file are messages that fail or hang.

// unrecordedResults returns a notice if messages were recently acknowledged without a record in the store.
func unrecordedResults(s *Snapshot) *Notice {
	if s.Recent.Sums[TallyUnrecorded] == 0 {
		return nil
	}
	return &Notice{
		What:      "results could not be recorded in the last 15 minutes",
		Meanwhile: "The messages were processed and acknowledged. A duplicate of one can be processed a second time.",
		Remedy:    "The store was down or slow. Do not publish these messages again: the log names them.",
	}
}

// unclaimableMessages returns a notice if the store's keys for some messages hold another program's data.
func unclaimableMessages(s *Snapshot) *Notice {
	if s.Unclaimable == 0 {
		return nil
	}
	return &Notice{
		What: "messages cannot be claimed",
		Meanwhile: "Their keys in the store hold another program's data. They are retried every 30 seconds. " +
			"Other messages are processed.",
		Remedy: "Find the program that writes under the same DEDUP_PREFIX. `rabbitonce inspect QUEUE` lists the messages.",
	}
}

// hangingRequests returns a notice if a request has long been unanswered or has just timed out, other messages wait, and
// none succeeds. Until a request has timed out, the work may simply take that long.
func hangingRequests(s *Snapshot) *Notice {
	const hangingAfter = 30 * time.Second

	if s.Oldest == nil || s.Waiting == 0 || s.succeededInLastMinute() {
		return nil
	}

	justTimedOut := func(f RecentFailure) bool {
		return f.Failure.WhyUnknown == unknown.Timeout && time.Since(f.At) <= hangingAfter
	}
	if time.Since(*s.Oldest) < hangingAfter && !slices.ContainsFunc(s.Failures, justTimedOut) {
		return nil
	}

	notice := &Notice{
		What:      "the service accepts requests but does not answer them",
		Meanwhile: "Other messages wait. A request that times out has an unknown outcome.",
		Remedy:    remedy.Prose(s.Setup.ForUnknown(unknown.Timeout)),
		Since:     *s.Oldest,
	}
	if !s.hasTimedOut() {
		notice.Severity = SeverityInfo
		notice.What = "messages wait behind long requests"
		notice.Remedy = "Nothing, if the work takes this long. Otherwise look in the service for a lock."
	}
	return notice
}

// hasTimedOut reports whether a request has ended without the service's answer, during or shortly before those in flight.
// There must be a request in flight.
func (s *Snapshot) hasTimedOut() bool {
	const shortly = 10 * time.Minute // covers the pause before a retry

	return slices.ContainsFunc(s.Failures, func(f RecentFailure) bool {
		isUnanswered := f.Failure.Status == 0 || proxyprobe.IsGatewayError(f.Failure.Status)
		return f.Failure.HasUnknownOutcome() && isUnanswered && s.Oldest.Sub(f.At) < shortly
	})
}

func (s *Snapshot) succeededInLastMinute() bool { return s.Recent.Rates[TallyDone] > 0 }

const failureRemedy = "Read in the service's log why they fail. `rabbitonce inspect QUEUE` lists them with the service's responses."

// onlyRetries returns a notice if messages wait for a retry and none succeeds. The brake has its own notice.
func onlyRetries(s *Snapshot) *Notice {
	if s.Brake != nil || s.Retrying <= s.scheduledRetries() || s.succeededInLastMinute() {
		return nil
	}

	// This replica still lists the failures that another one has finished.
	if s.Symptoms.IsCaughtUp() {
		return nil
	}

	// A request of another replica may simply be slow. Its outcome soon tells, unless its claim can outlast the default lease.
	const defaultLease = 65 * time.Second
	if max(s.Setup.Timeout, s.Setup.Lease) <= defaultLease && s.waitsOnlyFor(failure.Busy) {
		return nil
	}

	// A new consumer knows nothing of the last minute, and first gets the messages that its predecessor left waiting.
	areInherited := s.waitsOnlyFor(failure.Busy, failure.NotDue)
	if time.Since(s.Consumer.Since) < time.Minute && areInherited {
		return nil
	}

	notice := &Notice{
		What:      "no message succeeded in the last minute, and messages wait for their next attempt",
		Meanwhile: "A failed or deferred message is retried with growing pauses.",
		Remedy:    failureRemedy,
	}
	if areInherited {
		notice.Meanwhile = "They wait for an earlier attempt, whose request may still be running, or whose retry is not due yet."
		notice.Remedy = "A restart does not shorten this wait. `rabbitonce inspect QUEUE` lists the messages."
	}

	willBeRetried := func(f RecentFailure) bool { return f.Next != nil && !f.Failure.Scheduled }
	if i := slices.IndexFunc(s.Failures, willBeRetried); i >= 0 {
		notice.Cause = s.Failures[i].Failure.Cause()
	}
	return notice
}

// waitsOnlyFor reports whether every message that will be retried has a failure of one of these kinds.
func (s *Snapshot) waitsOnlyFor(kinds ...failure.Kind) bool {
	return !slices.ContainsFunc(s.Failures, func(f RecentFailure) bool {
		return f.Next != nil && !slices.Contains(kinds, f.Failure.Kind)
	})
}

// scheduledRetries counts the messages that wait for the time that the service has asked for, or for a late commit.
func (s *Snapshot) scheduledRetries() (count int) {
	for _, f := range s.Failures {
		isPlanned := f.Failure.Scheduled || f.Failure.Kind == failure.LateCommit
		if isPlanned && f.Next != nil && time.Since(*f.Next) <= failure.OverdueAfter {
			count++
		}
	}
	return count
}

// setAsideMessages returns a notice if messages are too large for the memory limit or for a dead letter.
func setAsideMessages(s *Snapshot) *Notice {
	if s.SetAside == 0 {
		return nil
	}
	return &Notice{
		What: "messages are too large and have been set aside",
		Meanwhile: "They are tried again every 25 minutes, until a delivery limit drops them. " +
			"Other messages are processed, unless ORDERING makes them wait.",
		Remedy: "The log names each message and the limit to raise: this process's memory, or the broker's max_message_size.",
	}
}

// settingHint returns a notice if the service's responses suggest changing a setting.
func settingHint(s *Snapshot) *Notice {
	if s.Hint == "" {
		return nil
	}

	notice := &Notice{
		What:      "the service has answered 409 several times in a row",
		Meanwhile: "Processing continues.",
		Remedy:    remedy.Prose(output.Sentence(s.Hint)),
	}
	if s.HintIsForDeferrals {
		notice.What = hint.DeferralProblem
		notice.Remedy = remedy.Prose(output.Sentence(hint.DeferralRemedy))
	}
	if s.Symptoms.IsCaughtUp() { // the hint outlasts the messages that it was about
		notice.Severity = SeverityInfo
	}
	return notice
}
