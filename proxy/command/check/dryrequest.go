package check

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"rabbitonce/dedup/id"
	"rabbitonce/forward"
	"rabbitonce/forward/batchcodec"
	"rabbitonce/forward/errorpage"
	"rabbitonce/forward/proxyprobe"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow/pace"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/output/remedy"
	"rabbitonce/proxy/pipeline/resolve/search"
	"rabbitonce/proxy/status/hint"
)

// checkDryRequest sends body as a test message (--dry-request). If the queue has a search, it must find the work.
func checkDryRequest(
	ctx context.Context, subject findingSubject, client *forward.Client, queue *config.Queue,
	serviceSearch *search.Search, body []byte, pacer *pace.Pacer,
) []finding {
	request := newDryRequest(queue, body)

	if queue.Forward.Searches() {
		proof := drySearch{subject: subject, client: client, queue: queue, search: serviceSearch, pacer: pacer, says: wordingFor(queue, body)}
		return proof.run(ctx, request)
	}

	if !awaitDryTurn(ctx, client, pacer) {
		return []finding{noTimeToSend(subject)}
	}

	verdict, result := sendDryRequest(ctx, subject, client, queue, request)
	return blameTimeout(ctx, subject, []finding{allowForInvalidSample(verdict, result, client, &queue.Forward)})
}

func noTimeToSend(subject findingSubject) finding {
	return subject.fail("the dry request was not sent, because the checks before it used up --timeout",
		"repeat the check with a longer limit, such as --timeout 2m")
}

// blameTimeout replaces the last finding if --timeout has cut its step off. Such a failure says nothing about the service.
func blameTimeout(ctx context.Context, subject findingSubject, findings []finding) []finding {
	last := &findings[len(findings)-1]
	if isTimedOut(ctx) && last.Level == levelFail {
		*last = subject.fail("the test with the dry request was cut off by --timeout, which all checks share",
			"look in the service, because the work may be done. Then repeat the check with a longer --timeout")
	}
	return findings
}

func newDryRequest(queue *config.Queue, body []byte) *forward.Request {
	key := "rabbitonce-check-" + id.Random()

	messageID := "rabbitonce-check"
	if queue.Forward.Searches() {
		messageID = key // a search for {message-id} must not find an earlier check's work
	}

	idempotencyKey := key
	if sampleID, hasID := queue.Dedup.IDFrom.Identify(id.Envelope{Body: body}); hasID && queue.Query.Shown == "id" {
		idempotencyKey = sampleID.Value // the query's {id} must be what the service stores
	}

	return &forward.Request{
		Queue:          queue.Name,
		RoutingKey:     queue.Name,
		Attempt:        1,
		Body:           body,
		Message:        &id.Envelope{Body: body},
		Diagnose:       true,
		KeepAnswer:     queue.ReplyTo.Enabled(), // an error is a valid reply
		MessageID:      messageID,
		IdempotencyKey: idempotencyKey,
		RecordKey:      id.Key(queue.Dedup.Prefix, queue.Dedup.Consumer, id.ID{Value: key}),
	}
}

// sendDryRequest reports what came back, and what that would mean for a real message.
func sendDryRequest(
	ctx context.Context, subject findingSubject, client *forward.Client, queue *config.Queue, request *forward.Request,
) (finding, forward.Result) {
	post := postDryRequest
	if queue.Forward.Batches() {
		post = postDryBatch
	}
	verdict, result := post(ctx, subject, client, dryHints(client, &queue.Forward), request)

	verdict = withLoginRemedy(verdict, &queue.Forward, result)

	// FORWARD_DONE_TEXT tells more than the looks of the answer.
	isConfirmed := queue.Forward.DoneText != "" && !errorpage.IsFault(result.Excerpt)
	if isConfirmed && result.Outcome == forward.Done && verdict.Level == levelWarn {
		verdict = subject.ok("the dry request was answered %d: a message would succeed", result.Status)
	}

	if result.Why == forward.WhyEarlyDoneText {
		message := fmt.Sprintf("the dry request was answered %d: a message would succeed, but the answer had not ended", result.Status)
		verdict = subject.warn(message, hint.EarlyDoneText)
	}

	// The dry request has no URL for reports, so a service that runs jobs is right to turn it down.
	if queue.Forward.LongWork() && result.Status == http.StatusServiceUnavailable {
		verdict = subject.info("the dry request was answered 503, as a service with long work should: " +
			"it has no Delivery-Report")
	}

	verdict.Remedy = remedy.Prose(withoutOverlap(verdict.Remedy.String(), result.Status, client, &queue.Forward))

	if verdict.Level >= levelWarn && queue.Forward.HealthPath == "" && suggestsOutage(result) {
		verdict.Remedy += ". " + proxyprobe.UnnoticedRemedy
	}
	if result.Outcome == forward.Done {
		verdict.timing = &dryTiming{address: client.Address(), target: client.Target(), took: result.Elapsed, timeout: queue.Forward.Timeout}
	}

	answered := result.Status != 0
	if answered {
		verdict.Message += remedy.Sprintf(" (%s)", describeAnswer(result, client.Redact))
	}
	return verdict, result
}

func dryHints(client *forward.Client, cfg *forward.Config) hint.Setup {
	return hint.Setup{
		Target:        client.Target(),
		HasHealthPath: cfg.HealthPath != "",
		HasLongWork:   cfg.LongWork(),
		HasBatches:    cfg.Batches(),
		StatusDone:    cfg.StatusDone,
		IsDryRequest:  true,
	}
}

// suggestsOutage reports whether the service, or a load balancer in its place, has answered 503 or hung up.
func suggestsOutage(result forward.Result) bool {
	unanswered := result.Outcome == forward.Unknown && result.Status == 0
	hungUp := unanswered && result.Why != forward.WhyTimeout
	return hungUp || result.Status == http.StatusServiceUnavailable
}

// postDryRequest sends the dry request as a single message. It returns the finding and the result behind it.
func postDryRequest(
	ctx context.Context, subject findingSubject, client *forward.Client, setup hint.Setup, request *forward.Request,
) (finding, forward.Result) {
	result := client.Post(ctx, request)

	if result.Outcome == forward.Done && batchcodec.ListsOutcomes(result.Excerpt) {
		const message = "the handler answers with a list of outcomes, but batches are off: " +
			"a message would count as done whatever it lists"
		const remedy = "set FORWARD_BATCH=100, choose the FORWARD_ON_UNKNOWN that batches require, " +
			"and let the handler answer 503 to a request without the header Delivery-Batch"
		return subject.fail(message, remedy), result
	}
	return judgeDryRequest(subject, setup, result), result
}

// describeAnswer returns where a redirect points, or else the start of the body.
func describeAnswer(result forward.Result, redact func(string) string) string {
	if result.Location != "" {
		return "Location: " + output.OneLine(result.Location)
	}

	if xml := errorpage.XMLLine(result.ContentType, string(result.Excerpt), result.PageText); xml != "" {
		return output.OneLine(fmt.Sprintf("XML: %.400s", xml))
	}

	body := string(result.Excerpt)
	if result.PageText != "" && webPage.Match(result.Excerpt) {
		body = strings.ReplaceAll(result.PageText, "\n", " ")
	}
	if result.Outcome != forward.Done {
		body = errorpage.Line(redact(body)) // the error may follow a traceback
	}
	return describeBody(result.ContentType, body, redact)
}

// describeBody returns the content type and the first line of a response, shortened and without secrets.
func describeBody(contentType, body string, redact func(string) string) string {
	line := errorpage.FirstLine(redact(body))
	line = redact(line) // again, because FirstLine unescapes a page's title, which can reveal a secret
	if line == "" {
		return "empty body"
	}

	contentType = cmp.Or(contentType, "no content type")
	return output.OneLine(fmt.Sprintf("%.80s: %.200s", contentType, line))
}

// These patterns match responses that probably do not come from a handler that has done its work. They are looser than
// the rules of package forward, because a warning harms no message.
var (
	errorText = regexp.MustCompile(`Fatal error|Parse error|Uncaught |Traceback \(most recent call last\)|Stack trace|` +
		`[Uu]nhandled exception|Internal Server Error|Whitelabel Error Page`)
	sourceCode    = regexp.MustCompile(`<\?php|^#!/`)
	passwordField = regexp.MustCompile(`(?i)type=.?password`)
)

// webPage matches a response whose text says more than its markup.
var webPage = regexp.MustCompile(`(?i)<!doctype html|<html|type=.?password`)

var byteOrderMark = []byte("\ufeff")

// judgeSuccess returns the finding for a response whose status counts as success. The finding is a warning if the body
// suggests that the handler did not do its work.
func judgeSuccess(subject findingSubject, message string, body []byte) finding {
	errorPhrase := bytes.TrimSpace(errorText.Find(body))

	switch {
	case sourceCode.Match(body):
		return subject.warn(message+", but the response looks like source code", "make the web server run the script")
	case errorpage.IsFault(body):
		return subject.warn(message+", but the response is a fault", "set "+hint.AnyDoneText)
	case len(errorPhrase) > 0:
		return subject.warn(message+", but the response looks like an error page",
			"set "+hint.AnyDoneText+". Or, if such an error never follows saved work, set FORWARD_FAIL_TEXT to: "+string(errorPhrase))
	case passwordField.Match(body):
		return subject.warn(message+", but the response asks for a password",
			"if the service did the work, set "+hint.AnyDoneText+". "+
				"Otherwise check that FORWARD_URL names no login or default page, and whether FORWARD_BODY must make a form")
	case bytes.HasPrefix(body, byteOrderMark):
		return subject.warn(message+", but the response starts with a byte order mark", hint.ByteOrderMark)
	}
	return subject.ok("%s", message)
}

const unsentRemedy = "give the sample every field that the settings name. " +
	"It has no AMQP headers or properties, so put fixed text in place of their placeholders for this check. " +
	"To see how the service refuses a message, use a complete sample with an unknown product or customer"

// judgeDryRequest returns a finding that says what would happen to a real message with this result.
func judgeDryRequest(subject findingSubject, setup hint.Setup, result forward.Result) finding {
	if result.Outcome == forward.Reject && result.Status == 0 {
		return subject.fail("the dry request was not sent, and a message would be dead-lettered: "+output.ErrText(result.Err), unsentRemedy)
	}

	summary := fmt.Sprintf("the dry request was answered %d", result.Status)
	if result.Status == 0 {
		summary = "the dry request got no answer: " + output.ErrText(result.Err)
	}
	if result.Why.IsFalseSuccess() {
		summary += ", but " + output.ErrText(result.Err)
	}

	remedy := orRateLimit(setup.For(result), result.Status)

	switch result.Outcome {
	case forward.Done:
		if result.Status/100 == 3 {
			return subject.warn(summary+": a message would succeed, wherever the redirect leads",
				"if the service did the work, set "+setup.DoneText(result))
		}
		return judgeSuccess(subject, summary+": a message would succeed", result.Excerpt)
	case forward.Defer:
		return subject.warn(summary+": a message would be retried later", remedy)
	case forward.Fail:
		return subject.fail(summary+": a message would be retried, and dead-lettered after RETRY_MAX_ATTEMPTS", remedy)
	case forward.Reject:
		return subject.fail(summary+": a message would be dead-lettered at once", remedy)
	case forward.Unknown:
		return subject.fail(summary+": the outcome of a message would be unknown", remedy)
	}
	// The request did not reach the service.
	return subject.fail(summary, "start the service, or correct FORWARD_URL")
}
