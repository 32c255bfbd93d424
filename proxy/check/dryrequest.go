package check

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"

	"rabbitonce/dedup/id"
	"rabbitonce/forward"
	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/internal/base/random"
	"rabbitonce/proxy/internal/request/batchcodec"
	"rabbitonce/proxy/internal/request/hint"
)

// sendDryRequest POSTs body as a test message (--dry-request), and reports what the response would mean for a real
// message.
func sendDryRequest(
	ctx context.Context, subject findingSubject, client *forward.Client, queue *config.Queue, body []byte,
) finding {
	request := &forward.Request{
		Queue:          queue.Name,
		RoutingKey:     queue.Name,
		Attempt:        1,
		Body:           body,
		Message:        &id.Envelope{Body: body},
		Diagnose:       true,
		MessageID:      "rabbitonce-check",
		IdempotencyKey: "rabbitonce-check-" + random.ID(),
	}

	post := postDryRequest
	if queue.Forward.Batches() {
		post = postDryBatch
	}
	verdict, result := post(ctx, subject, client, request)

	// The dry request has no URL for reports, so a service that runs jobs is right to turn it down.
	if queue.Forward.LongWork() && result.Status == http.StatusServiceUnavailable {
		verdict = subject.info("the dry request was answered 503, as a service with long work should: " +
			"it has no Delivery-Report")
	}

	answered := result.Status != 0
	if answered {
		verdict.Message += " (" + describeBody(result.ContentType, string(result.Excerpt), client.Redact) + ")"
	}
	return verdict
}

// postDryRequest sends the dry request as a single message. It returns the finding and the result behind it.
func postDryRequest(
	ctx context.Context, subject findingSubject, client *forward.Client, request *forward.Request,
) (finding, forward.Result) {
	result := client.Post(ctx, request)

	if result.Outcome == forward.Done && batchcodec.ListsOutcomes(result.Excerpt) {
		const message = "the handler answers with a list of outcomes, but batches are off: " +
			"a message would count as done whatever it lists"
		const remedy = "set FORWARD_BATCH=100, and let the handler answer 503 to a request without the header " +
			"Delivery-Batch"
		return subject.fail(message, remedy), result
	}
	return judgeDryRequest(subject, client.Target(), result), result
}

// describeBody returns the content type and the first line of a response, shortened and without secrets.
func describeBody(contentType, body string, redact func(string) string) string {
	line := answer.FirstLine(redact(body))
	line = redact(line) // again, because FirstLine unescapes a page's title, which can reveal a secret
	if line == "" {
		return "empty body"
	}

	contentType = cmp.Or(contentType, "no content type")
	return answer.OneLine(fmt.Sprintf("%.80s: %.120s", contentType, line))
}

// These patterns match responses that probably do not come from a handler that has done its work.
var (
	errorText = regexp.MustCompile(`Fatal error|Parse error|Uncaught |Traceback \(most recent call last\)|Stack trace|` +
		`[Uu]nhandled exception|Internal Server Error|Whitelabel Error Page`)
	sourceCode = regexp.MustCompile(`<\?php|^#!/`)
	webPage    = regexp.MustCompile(`(?i)<!doctype html|<html|type=.?password`)
)

var byteOrderMark = []byte("\ufeff")

const byteOrderMarkRemedy = "in PHP, save the script and its includes without a byte order mark, " +
	"which sends the status 200 before the script can set another"

// judgeSuccess returns the finding for a response whose status counts as success. The finding is a warning if the body
// suggests that the handler did not do its work.
func judgeSuccess(subject findingSubject, message string, body []byte) finding {
	errorPhrase := bytes.TrimSpace(errorText.Find(body))

	switch {
	case sourceCode.Match(body):
		return subject.warn(message+", but the response looks like source code", "make the web server run the script")
	case len(errorPhrase) > 0:
		return subject.warn(message+", but the response looks like an error page",
			"make the service answer 500 for errors, or set FORWARD_FAIL_TEXT to: "+string(errorPhrase))
	case webPage.Match(body):
		return subject.warn(message+", but the response is a web page",
			"check that FORWARD_URL names the handler, not a login or default page")
	case bytes.HasPrefix(body, byteOrderMark):
		return subject.warn(message+", but the response starts with a byte order mark", byteOrderMarkRemedy)
	}
	return subject.ok("%s", message)
}

const unlistedSuccessRemedy = "check that FORWARD_URL names the handler, and that it answers a status of FORWARD_STATUS_DONE. " +
	"Send no output before the status"

// dryRemedy returns the advice for a dry request that did not succeed. If the result points to a particular cause,
// advice for that cause replaces or extends generalAdvice.
func dryRemedy(target string, result forward.Result, generalAdvice string) string {
	switch {
	case result.IsUnlisted2xx() && bytes.HasPrefix(result.Excerpt, byteOrderMark):
		return byteOrderMarkRemedy
	case result.IsUnlisted2xx():
		return unlistedSuccessRemedy
	case hasSpecificHint(result):
		return hint.Setup{Target: target}.For(result)
	case result.Status == http.StatusBadRequest:
		return generalAdvice + ". " + forward.HostHint
	case result.Status == http.StatusUnprocessableEntity:
		return generalAdvice + ". In Rails, 422 may come from CSRF protection: exempt the route from it"
	}
	return generalAdvice
}

// hasSpecificHint reports whether package hint names a particular cause for result, rather than general advice.
func hasSpecificHint(result forward.Result) bool {
	const statusPageExpired = 419 // Laravel's answer to a missing CSRF token

	switch result.Status {
	case http.StatusForbidden, http.StatusConflict, http.StatusRequestEntityTooLarge,
		http.StatusUnsupportedMediaType, statusPageExpired, http.StatusMisdirectedRequest:
		return true
	}

	isRedirect := result.Status/100 == 3
	unanswered := result.Outcome == forward.Unknown && result.Status == 0
	connectionBroke := unanswered && !errors.Is(result.Err, forward.ErrTimeout)
	isKnownError := forward.FastCGIHint(result.Err) != "" ||
		errors.Is(result.Err, forward.ErrFailText) ||
		errors.Is(result.Err, forward.ErrNotHTTP) ||
		errors.Is(result.Err, forward.ErrNotOffered)
	return isRedirect || connectionBroke || isKnownError
}

// judgeDryRequest returns a finding that says what would happen to a real message with this result.
func judgeDryRequest(subject findingSubject, target string, result forward.Result) finding {
	const orRemap = ", or change the meaning of this status with FORWARD_STATUS_*"

	summary := fmt.Sprintf("the dry request was answered %d", result.Status)
	if result.Status == 0 {
		summary = "the dry request got no answer: " + answer.ErrText(result.Err)
	}

	switch result.Outcome {
	case forward.Done:
		return judgeSuccess(subject, summary+": a message would succeed", result.Excerpt)
	case forward.Defer:
		remedy := dryRemedy(target, result, "wait until the service is ready"+orRemap)
		return subject.warn(summary+": a message would be retried later", remedy)
	case forward.Fail:
		remedy := dryRemedy(target, result, "check the path of FORWARD_URL and the credentials in FORWARD_HEADERS"+orRemap)
		return subject.fail(summary+": a message would be retried, and dead-lettered after RETRY_MAX_ATTEMPTS", remedy)
	case forward.Reject:
		remedy := dryRemedy(target, result, "send a body that the service accepts"+orRemap)
		return subject.fail(summary+": a message would be dead-lettered at once", remedy)
	case forward.Unknown:
		remedy := dryRemedy(target, result, "check that the service answers within FORWARD_TIMEOUT")
		return subject.fail(summary+": the outcome of a message would be unknown", remedy)
	}
	// The request did not reach the service.
	return subject.fail(summary, "start the service, or correct FORWARD_URL")
}
