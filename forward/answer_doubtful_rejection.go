package forward

import "net/http"

// JSON-RPC and GraphQL report an invalid message with 200, and SOAP with 500. Such an error can also follow the saving,
// or pass. With a search, FORWARD_STATUS_REJECT may therefore share 200 with FORWARD_STATUS_DONE, and 500 with
// FORWARD_STATUS_UNKNOWN. The answer is then a doubtful rejection: its outcome stays Unknown, and package delivery
// rejects the message only if the search does not find its work.
//
// An operator may turn a broken search off by FORWARD_ON_UNKNOWN alone. The lists then stay valid, and the answer is an
// ordinary unknown outcome.

// RejectsUnlessFound reports whether FORWARD_STATUS_REJECT shares a status with another list, for the search to decide.
func (c *Config) RejectsUnlessFound(status int) bool {
	return c.Searches() && c.sharesRejection(status)
}

// HasDoubtfulRejections reports whether any status rejects a message unless the search finds it.
func (c *Config) HasDoubtfulRejections() bool {
	return c.RejectsUnlessFound(http.StatusOK) || c.RejectsUnlessFound(http.StatusInternalServerError)
}

// sharesRejection is like RejectsUnlessFound, but also holds while the search is turned off.
func (c *Config) sharesRejection(status int) bool {
	if c.LookupText == "" || !c.StatusReject.contains(status) {
		return false
	}

	switch status {
	case http.StatusOK:
		tellsErrors := c.DoneText != "" || c.FailText != ""
		return tellsErrors && c.StatusDone.contains(status)
	case http.StatusInternalServerError:
		return c.StatusUnknown.contains(status)
	default:
		return false
	}
}

// IsDoubtfulRejection reports whether a result is a complete answer of the service that rejects the message, unless the
// search finds its work.
func (c *Config) IsDoubtfulRejection(r Result) bool {
	isComplete := r.Why == WhyListed || r.Why == WhyFailText || r.Why == WhyNoDoneText
	return r.Outcome == Unknown && isComplete && r.Origin == FromService && c.RejectsUnlessFound(r.Status)
}

// sharingHint says when two lists may share a status, or returns "" if they never may.
func sharingHint(a, b statusList, status int) string {
	switch {
	case status == http.StatusOK && a.outcome == Done && b.outcome == Reject:
		return ". Both may have it only with a search (FORWARD_LOOKUP_TEXT), and with FORWARD_DONE_TEXT or FORWARD_FAIL_TEXT"
	case status == http.StatusInternalServerError && a.outcome == Reject && b.outcome == Unknown:
		return ". Both may have it only with a search (FORWARD_LOOKUP_TEXT)"
	default:
		return ""
	}
}
