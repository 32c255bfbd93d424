package check

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/internal/batchcodec"
)

// sendDryRequest POSTs body and reports what the response would mean for a real message.
func sendDryRequest(ctx context.Context, subject about, client *forward.Client, q *config.Queue, body []byte) finding {
	post := postDryRequest
	if q.Forward.Batches() {
		post = postDryBatch
	}
	f, res := post(ctx, subject, client, &forward.Request{
		Queue: q.Name, RoutingKey: q.Name, Attempt: 1, Body: body, Diagnose: true,
		MessageID: "rabbitonce-check", IdempotencyKey: "rabbitonce-check-" + dedup.NewDeadID(),
	})
	if q.Forward.LongWork() && res.Status == http.StatusServiceUnavailable {
		f = subject.info("the dry request was answered 503, as a service with long work should: it has no Delivery-Report")
	}
	if res.Status != 0 {
		f.Message += " (" + describeBody(res.ContentType, string(res.Excerpt), client.Redact) + ")"
	}
	return f
}

func postDryRequest(ctx context.Context, subject about, client *forward.Client, r *forward.Request) (finding, forward.Result) {
	res := client.Post(ctx, r)
	if res.Outcome == forward.Done && batchcodec.ListsOutcomes(res.Excerpt) {
		return subject.fail("the handler answers with a list of outcomes, but batches are off: a message would count as done whatever it lists",
			"set FORWARD_BATCH=100, and let the handler answer 503 to a request without the header Delivery-Batch"), res
	}
	return judgeDryRequest(subject, res), res
}

// describeBody returns the content type and the first line of a response. It redacts twice, because a page's title is unescaped.
func describeBody(contentType, body string, redact func(string) string) string {
	line := redact(answer.FirstLine(redact(body)))
	if line == "" {
		return "empty body"
	}
	return answer.OneLine(fmt.Sprintf("%.80s: %.120s", cmp.Or(contentType, "no content type"), line))
}

var (
	errorText = regexp.MustCompile(`Fatal error|Parse error|Uncaught |Traceback \(most recent call last\)|Stack trace|` +
		`[Uu]nhandled exception|Internal Server Error|Whitelabel Error Page`)
	sourceCode = regexp.MustCompile(`<\?php|^#!/`)
	webPage    = regexp.MustCompile(`(?i)<!doctype html|<html|type=.?password`)
)

var byteOrderMark = []byte("\ufeff")

const markRemedy = "in PHP, save the script and its includes without a byte order mark, which sends the status 200 before the script can set another"

// judgeSuccess warns of a response that counts as done but does not look like it.
func judgeSuccess(subject about, message string, body []byte) finding {
	switch text := bytes.TrimSpace(errorText.Find(body)); {
	case sourceCode.Match(body):
		return subject.warn(message+", but the response looks like source code", "make the web server run the script")
	case len(text) > 0:
		return subject.warn(message+", but the response looks like an error page",
			"make the service answer 500 for errors, or set FORWARD_FAIL_TEXT to: "+string(text))
	case webPage.Match(body):
		return subject.warn(message+", but the response is a web page", "check that FORWARD_URL names the handler, not a login or default page")
	case bytes.HasPrefix(body, byteOrderMark):
		return subject.warn(message+", but the response starts with a byte order mark", markRemedy)
	}
	return subject.ok("%s", message)
}

// dryRemedy prefers the running process's hint where the response points to a particular cause.
func dryRemedy(res forward.Result, general string) string {
	unlisted := res.Outcome == forward.Unknown && res.Status/100 == 2 && res.Err == nil
	if unlisted && bytes.HasPrefix(res.Excerpt, byteOrderMark) {
		return markRemedy
	}
	if unlisted {
		return "check that FORWARD_URL names the handler, and that it answers a status of FORWARD_STATUS_DONE. " +
			"In PHP, look for output before the status is set"
	}

	if forward.FastCGIHint(res.Err) != "" || res.Outcome == forward.Unknown && res.Status == 0 && !errors.Is(res.Err, forward.ErrTimeout) {
		return flow.ResponseHint(res)
	}
	if res.Status/100 == 3 || slices.Contains([]int{403, 409, 413, 415, 419, 421}, res.Status) ||
		errors.Is(res.Err, forward.ErrFailText) || errors.Is(res.Err, forward.ErrNotHTTP) || errors.Is(res.Err, forward.ErrNotOffered) {
		return flow.ResponseHint(res)
	}
	if res.Status == http.StatusBadRequest {
		return general + ". " + forward.HostHint
	}
	if res.Status == http.StatusUnprocessableEntity {
		return general + ". In Rails, 422 may come from CSRF protection: exempt the route from it"
	}
	return general
}

func judgeDryRequest(subject about, res forward.Result) finding {
	result := fmt.Sprintf("the dry request was answered %d", res.Status)
	if res.Status == 0 {
		result = "the dry request got no answer: " + answer.ErrText(res.Err)
	}
	const orRemap = ", or change the meaning of this status with FORWARD_STATUS_*"
	switch res.Outcome {
	case forward.Done:
		return judgeSuccess(subject, result+": a message would succeed", res.Excerpt)
	case forward.Defer:
		return subject.warn(result+": a message would be retried later", dryRemedy(res, "wait until the service is ready"+orRemap))
	case forward.Fail:
		return subject.fail(result+": a message would be retried, and dead-lettered after RETRY_MAX_ATTEMPTS",
			dryRemedy(res, "check the path of FORWARD_URL and the credentials"+orRemap))
	case forward.Reject:
		return subject.fail(result+": a message would be dead-lettered at once", dryRemedy(res, "send a body that the service accepts"+orRemap))
	case forward.Unknown:
		return subject.fail(result+": the outcome of a message would be unknown",
			dryRemedy(res, "check that the service answers within FORWARD_TIMEOUT"))
	}
	return subject.fail(result, "start the service, or correct FORWARD_URL")
}
