package contract

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"rabbitonce/proxy/internal/kit/testkit"
)

// waitLogText waits for a log line that contains all words.
func (r *replica) waitLogText(words ...string) {
	r.t.Helper()
	_, err := r.Logs.Wait(within(r.t), func(l testkit.LogLine) bool { return hasLine(l.Text, append([]string{""}, words...)) })
	if err != nil {
		r.t.Fatalf("no log line with %q: %v", words, err)
	}
}

func TestUnusualResponses(t *testing.T) {
	t.Parallel()
	const ok, end = "HTTP/1.1 200 OK\r\nConnection: close\r\n", "Content-Length: 0\r\n\r\n"
	raw := func(text string) testkit.Action { return testkit.Action{Raw: []byte(text)} }
	fatal := []byte("Fatal error: Uncaught")
	cases := map[string]struct {
		first   testkit.Action
		outcome string
	}{
		"interim":         {raw(strings.Repeat("HTTP/1.1 102 Processing\r\n\r\n", 600) + ok + end), "done"},
		"chunked-twice":   {raw(ok + strings.Repeat("Transfer-Encoding: chunked\r\n", 2) + "\r\n0\r\n\r\n"), "done"},
		"no-colon":        {raw(ok + "oops\r\n" + end), "done"},
		"long-headers":    {raw(ok + "A: " + strings.Repeat("x", 70<<10) + "\r\n" + end), "done"},
		"error-page":      {testkit.Action{Body: fatal}, "fail"},
		"late-error":      {testkit.Action{Body: append(make([]byte, 64<<10-len(fatal)), fatal...)}, "fail"},
		"unread-error":    {testkit.Action{Body: append(make([]byte, 64<<10), fatal...)}, "done"},
		"malformed-error": {raw(ok + "oops\r\n\r\nFatal error"), "fail"},
		"action-wins":     {testkit.Action{Body: fatal, Header: http.Header{"Delivery-Action": {"done"}}}, "done"},
		"error-in-400":    {testkit.Action{Status: 400, Body: fatal}, "reject"},
		"413-for-now":     {testkit.Action{Status: 413, Header: http.Header{"Retry-After": {"1"}}}, "defer"},
		"413":             {testkit.Action{Status: 413}, "reject"},
		"421":             {testkit.Action{Status: 421}, "fail"},
		"quotes-tls":      {testkit.Action{Status: 400, Body: []byte("Client sent an HTTP request to an HTTPS server.")}, "reject"},
	}
	b := newBench(t, env{"QUEUE_" + strings.ToUpper(nameOf(t)) + "_FORWARD_FAIL_TEXT": "Fatal error"})
	b.service.Behave(func(r testkit.Received) testkit.Action {
		if r.Header.Get("Delivery-Attempt") == "1" {
			return cases[r.Key].first
		}
		return testkit.Action{}
	})
	for id, c := range cases {
		b.publish(text(id, "x"))
		b.waitLogText(`"id":"`+id+`"`, `"attempt":1`, `"outcome":"`+c.outcome+`"`)
	}
	b.waitPosts(len(cases) + 5) // the failed and deferred ones twice
}

// The running process and the dry request both name the likely cause.
func TestHintsForRefusedRequests(t *testing.T) {
	t.Parallel()
	for code, words := range map[int][]string{
		302: {"redirects to /login,", "credentials", "Accept: application/json", "X-Forwarded-Proto: https", "would be lost"},
		403: {"CSRF", "exempt the route"},
		409: {"two meanings. If the work is still in progress, change nothing", "FORWARD_STATUS_DONE=200-299,409"},
		415: {"Content-Type: application/json to FORWARD_HEADERS"},
		419: {"CSRF", "exempt the route"},
		422: {"CSRF", "exempt the route"},
	} {
		t.Run(strconv.Itoa(code), func(t *testing.T) {
			t.Parallel()
			b := newBench(t, env{"FORWARD_BRAKE_AFTER": "1"})
			b.service.Behave(func(testkit.Received) testkit.Action {
				return testkit.Action{Status: code, Header: http.Header{"Location": {"/login;jsessionid=1?token=2"}}}
			})
			b.publish(text("one", "x"))
			b.waitLogText(words...)
			if _, output := b.check(nil, "--dry-request", "{}"); !hasLine(output, append([]string{"", "dry request"}, words...)) {
				t.Errorf("no line with %q:\n%s", words, output)
			}
		})
	}
}

func TestCheckDoubtsASuccess(t *testing.T) {
	t.Parallel()
	b := idleBench(t)
	for body, line := range map[string][]string{
		"":                              {"ok", "would succeed (empty body)"},
		"stored\nsecond":                {"ok", "(text/plain; charset=utf-8: stored)"},
		"<br />\n<b>Fatal error</b>: x": {"warn", "error page", "text/html", "FORWARD_FAIL_TEXT to: Fatal error"},
		"<?php charge();":               {"warn", "source code"},
		"<html>Sign in":                 {"warn", "login"},
	} {
		b.answer(200, body)
		if output := b.lines(nil, 0, [][]string{line}, "--dry-request", "{}"); strings.Contains(output, "cannot exist") {
			t.Errorf("warning despite a 404:\n%s", output)
		}
	}
	b.answer(200, "Fatal error")
	b.lines(env{"FORWARD_FAIL_TEXT": "Fatal error"}, 1, [][]string{{"FAIL", "would be retried", "FORWARD_FAIL_TEXT"}}, "--dry-request", "{}")
	b.service.Other(func(http.ResponseWriter, *http.Request) {})
	b.lines(nil, 0, [][]string{{"warn", "a path that cannot exist", "200 with an empty body"}})
}

func TestPlainHTTPToATLSPort(t *testing.T) {
	t.Parallel()
	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	server.StartTLS()
	t.Cleanup(server.Close)
	settings := env{"FORWARD_URL": "http://" + server.Listener.Addr().String()}
	b := newBench(t, settings)
	b.lines(settings, 1, [][]string{{"FAIL", "service of ", "use https://"}})
	b.publish(text("one", "x"))
	b.waitLogText("WARN", "use https://")
	b.stop()

	b.replica = launch(t, b.env())
	if h := b.waitPosts(1)[0].Header; h.Get("Delivery-Attempt") != "1" || h.Get("Delivery-Outcome-Unknown") != "" {
		t.Errorf("the refused request was counted: %v", h)
	}
}
