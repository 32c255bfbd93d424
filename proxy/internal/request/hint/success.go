package hint

import (
	"cmp"
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"rabbitonce/forward"
)

// The hints in this file are for answers that may be the service's success, but do not count as one.

// RefusalPage names the setting for a form that shows itself again when its input is invalid.
const RefusalPage = "If a form refuses invalid input with 200, set FORWARD_STATUS_REJECT=200,400,422"

// Unlisted returns the remedy for a 2xx that FORWARD_STATUS_DONE does not list, as sentences without the last period.
func Unlisted(status int) string {
	settings := Setup{}.SuccessSettings(forward.Result{Status: status})
	remedy := fmt.Sprintf("If %d is your service's success, set %s (keep any other status of success in the list). ", status, settings)

	if status == http.StatusOK {
		remedy += RefusalPage + ". "
	}
	return remedy + "In a handler of your own, answer a status of FORWARD_STATUS_DONE after the commit, and send no output before it"
}

// NoDoneText is the remedy for answers that lack FORWARD_DONE_TEXT, as sentences without the last period.
const NoDoneText = "If the service did the work, set FORWARD_DONE_TEXT to a text that every success has. " +
	"If the login has ended, renew it in FORWARD_HEADERS, and set FORWARD_HEALTH_PATH to a page that needs it. " +
	"Otherwise the answer shows why the service refused the message"

// SuccessSettings names the settings that would make this answer a success. It completes "set ...".
func (s Setup) SuccessSettings(result forward.Result) string {
	settings := fmt.Sprint("FORWARD_STATUS_DONE=", result.Status)

	// Login and error pages answer with these statuses too.
	if result.Status == http.StatusOK || result.Status/100 == 3 {
		settings += " and " + s.DoneText(result)
	}
	return settings
}

// DoneText proposes a FORWARD_DONE_TEXT for this answer. It completes "set ...".
func (s Setup) DoneText(result forward.Result) string {
	if result.Status/100 != 3 {
		return "FORWARD_DONE_TEXT to a text that only a success has"
	}

	text := textBeforeNumber(cmp.Or(result.FullLocation, result.Location))

	switch {
	case text == "", strings.Contains(s.Target, text): // a refusal may redirect back to the form
		return "FORWARD_DONE_TEXT to a part of the Location that only a success has"
	case strings.ContainsAny(text, "#?&"):
		return "FORWARD_DONE_TEXT='" + text + "'"
	}
	return "FORWARD_DONE_TEXT=" + text
}

// itemNumber matches the number of an item in an address, as in /ticket/15, view.php?id=15 or #comment-15.
var itemNumber = regexp.MustCompile(`(/[A-Za-z_-]+/|[A-Za-z_.-]*[?&][A-Za-z_]+=|#[A-Za-z_-]+)[0-9]+\b`)

// textBeforeNumber returns the text before the last number of an item in location, or "".
func textBeforeNumber(location string) string {
	matches := itemNumber.FindAllStringSubmatch(location, -1)
	if len(matches) == 0 {
		return ""
	}
	return matches[len(matches)-1][1]
}
