package hint

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"rabbitonce/forward"
	"rabbitonce/proxy/test/kit/must"
)

func TestAHintLeavesOutWhatIsRuledOut(t *testing.T) {
	fresh := Setup{Target: "http://127.0.0.1:8000/orders"}
	withSlash := Setup{Target: fresh.Target + "/"}
	worked := Setup{HasWorked: true}
	probed := Setup{HasHealthPath: true}
	dry := Setup{IsDryRequest: true}
	unoffered := forward.Result{Outcome: forward.Unknown, Status: 202, Why: forward.WhyNotOffered}
	failedByText := forward.Result{Outcome: forward.Unknown, Status: 200, Why: forward.WhyFailText}

	redirect := func(location string) forward.Result { return forward.Result{Status: 307, Location: location} }
	answer := func(status int, page string) forward.Result {
		return forward.Result{Status: status, Excerpt: []byte(page)}
	}

	refusal := func(outcome forward.Outcome, page string) forward.Result {
		return forward.Result{Outcome: outcome, Status: 422, Excerpt: []byte(page)}
	}
	const railsPage = "<title>The change you wanted was rejected (422)</title>"
	const railsJSON = `{"status":422,"error":"Unprocessable Content"}`

	unlisted200 := forward.Result{Status: 200, Why: forward.WhyUnlisted2xx}
	noText := forward.Result{Status: 200, Why: forward.WhyNoDoneText}

	for name, c := range map[string]struct {
		setup       Setup
		result      forward.Result
		says, omits string
	}{
		"a missing slash":        {fresh, redirect(withSlash.Target), "add the final slash", "FORWARD_HEADERS"},
		"a surplus slash":        {withSlash, redirect("/orders"), "remove the final slash", "FORWARD_HEADERS"},
		"a redirect to https":    {fresh, redirect("https://shop/orders"), "X-Forwarded-Proto", "credentials"},
		"a redirect to a login":  {fresh, redirect("/users/sign_in"), "credentials", "X-Forwarded-Proto"},
		"a redirect home":        {fresh, redirect("/"), "only if it is the handler itself", "slash"},
		"401 at the start":       {fresh, answer(401, ""), "requires credentials", "earlier messages"},
		"401 after successes":    {worked, answer(401, ""), "login has expired", "requires credentials"},
		"Django's CSRF page":     {fresh, answer(403, "CSRF verification failed."), "CSRF", "credentials"},
		"a deferred 409":         {fresh, answer(409, ""), "FORWARD_STATUS_REJECT=400,409,422", "rejects"},
		"a rejected 409":         {worked, forward.Result{Outcome: forward.Reject, Status: 409}, "rejects these messages", "FORWARD_STATUS"},
		"a framework's 404":      {fresh, answer(404, "Cannot POST /orders"), "FORWARD_URL", "Traefik"},
		"a deleted customer":     {worked, answer(410, "customer deleted"), "what it cannot find", "does not know the path"},
		"502 with a health path": {probed, answer(502, ""), "proxy's timeout", "FORWARD_HEALTH_PATH"},
		"200 at the start":       {fresh, unlisted200, "set FORWARD_STATUS_DONE=200", "have succeeded"},
		"200 after successes":    {worked, unlisted200, "have succeeded", "set FORWARD_"},
		"no text at the start":   {fresh, noText, "set FORWARD_DONE_TEXT", "have succeeded"},
		"no text any more":       {worked, noText, "have succeeded", "set FORWARD_"},
		"500 with a health path": {probed, answer(500, ""), "the health path must check the database", "FORWARD_HEALTH_PATH"},
		"500 without one":        {fresh, answer(500, ""), "FORWARD_HEALTH_PATH to a path that checks the database", "must check"},
		"a crash":                {worked, forward.Result{Why: forward.WhyBroken}, "crash", "https://"},
		"a dry request's 401":    {dry, answer(401, ""), "requires credentials", "FORWARD_STATUS_"},
		"a dry request's 429":    {dry, forward.Result{Outcome: forward.Defer, Status: 429}, "wait until", "FORWARD_CONCURRENCY"},
		"a dry request's job":    {dry, unoffered, "set FORWARD_WORK_MAX", "the service fails"},
		"a dry request's text":   {dry, failedByText, "FORWARD_FAIL_TEXT", readLog},

		"a bare 422":              {fresh, refusal(forward.Reject, ""), "FORWARD_BODY", "CSRF"},
		"any page with 422":       {fresh, refusal(forward.Reject, "<html>Unprocessable Entity"), "FORWARD_BODY", "CSRF"},
		"Rails' page with 422":    {fresh, refusal(forward.Reject, railsPage), "CSRF", "FORWARD_STATUS_"},
		"a dry request's 422":     {dry, refusal(forward.Reject, "no such customer"), "FORWARD_BODY", "CSRF"},
		"a dry request to Rails":  {dry, refusal(forward.Reject, railsJSON), "CSRF", "FORWARD_TIMEOUT"},
		"a dry request's 502":     {dry, forward.Result{Outcome: forward.Unknown, Status: 502}, "a proxy", "FORWARD_TIMEOUT"},
		"a dry request's timeout": {dry, forward.Result{Outcome: forward.Unknown, Why: forward.WhyTimeout}, "FORWARD_TIMEOUT", "response"},
	} {
		t.Run(name, func(t *testing.T) {
			hint := c.setup.For(c.result)

			must.Contain(t, hint, c.says)
			must.Omit(t, hint, c.omits)
		})
	}
}

func TestARateLimitOrHTTPSRulesOutTheUsualHint(t *testing.T) {
	setup := Setup{Target: "https://app/orders"}

	for want, result := range map[string]forward.Result{
		"FORWARD_RATE":          {Outcome: forward.Defer, Status: 403, RetryAfter: time.Minute},
		"FORWARD_TLS_CERT_FILE": {Why: forward.WhyBroken},
	} {
		if got := setup.For(result); !strings.Contains(got, want) {
			t.Errorf("%q lacks %s", got, want)
		}
	}
}

func TestEveryFalseSuccessHasARemedyThatFitsIntoADeadLetter(t *testing.T) {
	const maxErrorHeader = 512
	longestProblem := errors.New("the script's output came before its headers, so its status may be lost")

	for why := range forward.WhyBatchRefused {
		for _, setup := range []Setup{{}, {HasLongWork: true}} {
			must.Equal(t, fmt.Sprint("reason ", why, " has a remedy"), why.IsFalseSuccess(), setup.ForFalseSuccess(why) != "")

			stored := setup.ForDeadLetter(forward.Result{Why: why, Err: longestProblem})
			if len(stored) > maxErrorHeader {
				t.Errorf("%q has %d bytes", stored, len(stored))
			}
		}
	}
}

func TestTheDeadLetterOfABrokenConnectionNamesTheDrain(t *testing.T) {
	for why, want := range map[forward.Why]bool{forward.WhyBroken: true, forward.WhyTimeout: false, forward.WhyIncomplete: false} {
		stored := Setup{}.ForDeadLetter(forward.Result{Why: why, Err: errors.New("no answer")})
		must.Equal(t, stored, want, strings.Contains(stored, "run rabbitonce drain before each restart"))
	}
}
