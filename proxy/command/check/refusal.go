package check

import (
	"fmt"
	"net/http"

	"rabbitonce/forward"
	"rabbitonce/proxy/output/remedy"
)

const invalidOnPurpose = "change nothing if the sample is invalid on purpose"

// allowForInvalidSample ends the remedy for an answer that may be the refusal which the user wants to see.
func allowForInvalidSample(verdict finding, result forward.Result, client *forward.Client, cfg *forward.Config) finding {
	switch {
	case verdict.Level != levelFail:
	case result.Status == http.StatusForbidden && result.Outcome == forward.Fail:
		proposal := fmt.Sprintf("But if a valid sample passes, 403 is how the service refuses this one: set FORWARD_STATUS_REJECT=%s, "+
			"so that such a message becomes a dead letter at once", rejectListWith(result.Status, client, cfg))
		verdict.Remedy += ". " + remedy.Prose(proposal)
	case mayBeRefusal(result):
		verdict.Remedy += ". But " + invalidOnPurpose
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

	saysSo := result.Why == forward.WhyFailText || result.Why == forward.WhyNoDoneText
	return saysSo || result.Outcome == forward.Reject
}

// explainRefusal corrects the verdict on a dry request whose work the search has not found, if its answer may be how the
// application refuses an invalid message: 200 for JSON-RPC and GraphQL, or 500 for SOAP.
func (d drySearch) explainRefusal(verdict finding, result forward.Result) finding {
	if d.queue.Forward.IsDoubtfulRejection(result) {
		message := fmt.Sprintf("the dry request was answered %d: a message would be searched for, sent once more, "+
			"and then dead-lettered as rejected (%s)", result.Status, describeAnswer(result, d.client.Redact))
		return d.subject.fail(message, "correct the sample, or FORWARD_BODY. But "+invalidOnPurpose)
	}

	list := d.rejectListFor(result)
	if list == "" {
		return allowForInvalidSample(verdict, result, d.client, &d.queue.Forward)
	}

	proposal := "this is how the service refuses an invalid message, set FORWARD_STATUS_REJECT=" + list +
		" and leave the other lists as they are: such a message then becomes a dead letter after two requests, and can be corrected"
	if result.Status == http.StatusOK {
		verdict.Remedy = remedy.Sprintf("if %s. If not: %s", proposal, verdict.Remedy)
	} else { // a crash is likelier
		verdict.Remedy += ". If " + remedy.Prose(proposal)
	}
	return verdict
}

// rejectListFor returns the FORWARD_STATUS_REJECT under which a result would be rejected unless its work is found, or ""
// if there is none.
func (d drySearch) rejectListFor(result forward.Result) string {
	cfg := d.queue.Forward // a copy
	list := rejectListWith(result.Status, d.client, &cfg)

	result.Outcome = forward.Unknown // with that list, FORWARD_FAIL_TEXT is no longer a plain failure
	err := cfg.StatusReject.EnvDecode(list)
	if err != nil || !cfg.IsDoubtfulRejection(result) {
		return ""
	}
	return list
}

// rejectListWith returns the present FORWARD_STATUS_REJECT with one more status.
func rejectListWith(added int, client *forward.Client, cfg *forward.Config) string {
	var statuses []int
	for status := http.StatusOK; status <= lastStatus; status++ {
		isUsual := status == http.StatusBadRequest || status == http.StatusUnprocessableEntity
		keepsDefault := isUsual && len(cfg.StatusReject) == 0 && !cfg.ListsStatus(status) // a list replaces its default
		stays := cfg.ListsStatus(status) && (client.OutcomeOf(status) == forward.Reject || cfg.RejectsUnlessFound(status))

		if status == added || keepsDefault || stays {
			statuses = append(statuses, status)
		}
	}
	return formatStatuses(statuses)
}
