package status

import (
	"fmt"
	"time"

	"rabbitonce/proxy/output/remedy"
)

// The conditions in this file are 2xx answers that do not count as a success.

// WhyStranger is the Why of a service whose health path gets a 2xx that FORWARD_HEALTH_STATUS does not list.
const WhyStranger = "stranger"

// Unlisted describes the latest 2xx that FORWARD_STATUS_DONE does not list, or success that lacks FORWARD_DONE_TEXT or
// looks like an error, unless an outage explains it.
type Unlisted struct {
	Status      int       `json:"status"`
	ContentType string    `json:"content_type,omitempty"`
	Done        string    `json:"done"`  // FORWARD_STATUS_DONE
	Since       time.Time `json:"since"` // the first of these answers
	Last        time.Time `json:"last"`

	LacksText bool   `json:"lacks_text,omitempty"` // the status is listed, but FORWARD_DONE_TEXT is missing
	Problem   string `json:"problem,omitempty"`    // the answer looks like an error: see forward.Why.IsFalseSuccess
	Remedy    string `json:"remedy,omitempty"`
}

// WaitingPrefix begins a Notice.What that goes on with the words of its error.
const WaitingPrefix = "waiting: "

// otherServerAnswers returns a notice if something other than the service, such as a login page, answers at its
// address.
func otherServerAnswers(s *Snapshot) *Notice {
	if s.Service.Up {
		return nil
	}
	return &Notice{
		What:      WaitingPrefix + "something other than your service answers",
		Meanwhile: "Messages wait in the queue. Those that got this answer have an unknown outcome.",
		Remedy: "Look for a login or maintenance page: the queue resumes within seconds of its end. " +
			"If this is your health path's own answer, correct FORWARD_HEALTH_STATUS.",
		Said:  s.Service.Problem + "; since " + Clock(s.Service.Since) + s.quote2xx(),
		Since: s.Service.Since,
	}
}

// unlistedAnswers returns a notice if the service has given an answer that Unlisted describes, and no success since.
func unlistedAnswers(s *Snapshot) *Notice {
	unlisted := s.Unlisted
	if unlisted == nil {
		return nil
	}

	answered := fmt.Sprint("status ", unlisted.Status)
	if unlisted.ContentType != "" {
		answered += " (" + unlisted.ContentType + ")"
	}

	notice := &Notice{
		Meanwhile: "These outcomes are unknown. By default, each message becomes a dead letter, even if its work was done.",
		Remedy:    remedy.Prose(unlisted.Remedy) + ".",
		Said:      answered + "; last at " + Clock(unlisted.Last) + s.quote2xx(),
		Since:     unlisted.Since,
	}

	switch {
	case unlisted.Problem != "":
		notice.What = fmt.Sprintf("the service answered %d, but %s", unlisted.Status, unlisted.Problem)
		notice.Page = "5-reference/http.md#answers-that-look-like-errors"
	case unlisted.LacksText:
		notice.What = fmt.Sprintf("your service answered %d without FORWARD_DONE_TEXT", unlisted.Status)
	default:
		notice.What = fmt.Sprintf("your handler answered %d, but only %s counts", unlisted.Status, unlisted.Done)
	}
	return notice
}

// quote2xx returns a suffix for Notice.Said that quotes the latest 2xx response that did not count as a success, or "".
// s.Failures holds no responses if the client may not see them.
func (s *Snapshot) quote2xx() string {
	for _, recent := range s.Failures {
		is2xx := recent.Failure.Status/100 == 2
		if is2xx && recent.Response != "" {
			return "; response: " + recent.Response
		}
	}
	return ""
}
