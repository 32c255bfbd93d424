package hint

import (
	"cmp"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"rabbitonce/forward"
)

// The hints in this file are for answers that may be the service's success, but do not count as one.

// ForUnconfirmed returns the remedy for an answer that has the status of a success or another 2xx, but confirms nothing, as
// sentences without the last period.
func (s Setup) ForUnconfirmed(result forward.Result) string {
	mayBeSetting := slices.Contains([]forward.Why{
		forward.WhyUnlisted2xx, forward.WhyNoDoneText, forward.WhyWebPage, forward.WhyErrorBody, forward.WhyTroubleText,
	}, result.Why)

	switch {
	case mayBeSetting && s.HasWorked:
		return "Earlier messages have succeeded with these settings. Read in the response or in the service's log why these have not"
	case result.Why == forward.WhyUnlisted2xx:
		return s.forUnlisted(result)
	case result.Why == forward.WhyNoDoneText:
		return "Read in the response why the service has not confirmed the work. " +
			"If the service did the work, set FORWARD_DONE_TEXT to a text that every success has, " + doneTextPlace
	default:
		return s.ForFalseSuccess(result.Why)
	}
}

// forUnlisted returns the remedy for a 2xx that FORWARD_STATUS_DONE does not list.
func (s Setup) forUnlisted(result forward.Result) string {
	remedy := fmt.Sprintf("If %d is your service's success, set %s (keep any other status of success in the list)",
		result.Status, s.SuccessSettings(result))

	switch {
	case result.Status != http.StatusOK:
		return remedy
	case s.StatusDone.String() == "204":
		return "In a handler of your own, answer 204 after the commit, and send no output before it. " + remedy
	default:
		return remedy + ". If a form refuses invalid input with 200, set FORWARD_STATUS_REJECT=200,400,422, and name these in no other list"
	}
}

// doneTextPlace follows each advice to choose a text of the body. An earlier text confirms work that may never be saved,
// and a later one is not found.
const doneTextPlace = "printed after the work is saved and within the first 64 KiB"

// AnyDoneText proposes a FORWARD_DONE_TEXT from the body. It completes "set ...".
const AnyDoneText = "FORWARD_DONE_TEXT to a text that only a success has, " + doneTextPlace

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
		return AnyDoneText
	}

	text := textBeforeItem(cmp.Or(result.FullLocation, result.Location))

	// A refusal may redirect back to the form, whose path may be a secret.
	mayBeInForm := strings.Contains(s.Target, text) || strings.Contains(s.Target, "***")

	switch {
	case text == "" || mayBeInForm:
		return "FORWARD_DONE_TEXT to a part of the Location that only a success has (compare it with that of a refused message)"
	case strings.HasPrefix(text, "#"):
		return "FORWARD_DONE_TEXT='" + text + "'"
	}
	return "FORWARD_DONE_TEXT=" + text
}

var (
	newComment = regexp.MustCompile(`(#[a-z]*(?:comment|note)[_-]?)[0-9]+$`)
	newItem    = regexp.MustCompile(`(/[A-Za-z_-]+/)[0-9]+/?(?:#.*)?$`)
	// outcomeName matches the name of a number that may say how a request went, as in /success/0.
	outcomeName = regexp.MustCompile(`(?i)success|status|result|error|/(ok|done|sent|saved|code|msg|step|page|form|edit)/`)
)

// textBeforeItem returns the text before the number of the item that location ends with, as in /ticket/15 or #comment-15.
// It returns "" if a refusal may have that text too. Any parameter may tell the two apart, as ?success=0 and ?id=0 do.
func textBeforeItem(location string) string {
	if strings.Contains(location, "?") {
		return ""
	}

	if comment := newComment.FindStringSubmatch(location); comment != nil {
		return comment[1]
	}

	item := newItem.FindStringSubmatch(location)
	if item == nil || outcomeName.MatchString(item[0]) {
		return ""
	}
	return item[1]
}
