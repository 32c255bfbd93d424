package check

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"rabbitonce/forward"
)

const invalidOnPurpose = "change nothing if the sample is invalid on purpose. Otherwise"

// allowForInvalidSample extends the remedy for an answer that may be the refusal which the user wants to see. A remedy that
// proposes the setting for such refusals stays as it is.
func allowForInvalidSample(verdict finding, result forward.Result) finding {
	proposesSetting := strings.Contains(verdict.Remedy, "set FORWARD_STATUS_REJECT=")
	if verdict.Level == levelFail && mayBeRefusal(result) && !proposesSetting {
		verdict.Remedy = invalidOnPurpose + ": " + verdict.Remedy
	}
	return verdict
}

// mayBeRefusal reports whether services answer an invalid message in this way.
func mayBeRefusal(result forward.Result) bool {
	switch result.Status {
	case 0:
		return false
	case http.StatusNotFound, http.StatusInternalServerError: // an unknown product, or a SOAP fault
		return true
	}

	saysSo := errors.Is(result.Err, forward.ErrFailText) || errors.Is(result.Err, forward.ErrNoDoneText)
	return saysSo || result.Outcome == forward.Reject
}

// explainRefusal corrects the verdict on a dry request whose work the search has not found, if its answer may be how the
// application refuses an invalid message: 200 for JSON-RPC and GraphQL, or 500 for SOAP.
func (d drySearch) explainRefusal(verdict finding, result forward.Result) finding {
	if d.queue.Forward.IsDoubtfulRejection(result) {
		message := fmt.Sprintf("the dry request was answered %d: a message would be searched for, sent once more, "+
			"and then dead-lettered as rejected (%s)", result.Status, describeAnswer(result, d.client.Redact))
		return d.subject.fail(message, invalidOnPurpose+" correct it, or FORWARD_BODY")
	}

	if list := d.rejectListFor(result); list != "" {
		verdict.Remedy = fmt.Sprintf("if this is how the service refuses an invalid message, set FORWARD_STATUS_REJECT=%s "+
			"and leave the other lists as they are: such a message then becomes a dead letter after two requests, "+
			"and can be corrected. If not: %s", list, verdict.Remedy)
	}
	return allowForInvalidSample(verdict, result)
}

// rejectListFor returns the FORWARD_STATUS_REJECT under which a result would be rejected unless its work is found, or ""
// if there is none.
func (d drySearch) rejectListFor(result forward.Result) string {
	cfg := d.queue.Forward // a copy

	var statuses []int
	for status := http.StatusOK; status <= lastStatus; status++ {
		isUsual := status == http.StatusBadRequest || status == http.StatusUnprocessableEntity
		keepsDefault := isUsual && len(cfg.StatusReject) == 0 && !cfg.ListsStatus(status) // a list replaces its default
		stays := cfg.ListsStatus(status) && (d.client.OutcomeOf(status) == forward.Reject || cfg.RejectsUnlessFound(status))

		if status == result.Status || keepsDefault || stays {
			statuses = append(statuses, status)
		}
	}
	list := formatStatuses(statuses)

	result.Outcome = forward.Unknown // with that list, FORWARD_FAIL_TEXT is no longer a plain failure
	err := cfg.StatusReject.EnvDecode(list)
	if err != nil || !cfg.IsDoubtfulRejection(result) {
		return ""
	}
	return list
}
