//go:build e2e

package commands

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// TestCheckSendsADryRequest when it is asked to, marked so that the service need not work, and says what the answer would mean.
func TestCheckSendsADryRequest(t *testing.T) {
	const errorAfterSuccess = "<p>Saved</p><br />\n<b>Fatal error</b>: x"

	t.Parallel()
	for name, c := range map[string]struct {
		status   int
		response string
		settings fixture.Env
		line     []string
	}{
		"done":         {200, "", nil, []string{"ok", "answered 200: a message would succeed (empty body)"}},
		"with a body":  {200, "stored\nsecond", nil, []string{"ok", "(text/plain; charset=utf-8: stored)"}},
		"headers file": {204, "", fixture.Env{"FORWARD_HEADERS_FILE": fixture.TempFile(t, "X-Token: a\n")}, []string{"ok", "answered 204"}},
		"error page":   {200, errorAfterSuccess, nil, []string{"warn", "error page", "text/html", "FORWARD_FAIL_TEXT to: Fatal error"}},
		"fail text":    {200, "Fatal error", fixture.Env{"FORWARD_FAIL_TEXT": "Fatal error"}, []string{"FAIL", "would be retried", "FORWARD_FAIL_TEXT"}},
		"source code":  {200, "<?php charge();", nil, []string{"FAIL", "source code"}},
		"web page":     {200, "<html>Sign in", nil, []string{"FAIL", "login"}},
		"redirect":     {302, "", nil, []string{"FAIL", "redirects to /login,"}},
		"forbidden":    {403, "", nil, []string{"FAIL", "CSRF"}},
		"wrong path":   {404, "", nil, []string{"FAIL", "answered 404: a message would be retried", "FORWARD_URL"}},
		"conflict":     {409, "", nil, []string{"FAIL", "dead-lettered at once", "FORWARD_STATUS_DONE=200-299,409"}},
		"inbox's 409":  {409, "", fixture.RetryPolicy, []string{"warn", "FORWARD_STATUS_DONE=200-299,409"}},
		"wrong type":   {415, "", nil, []string{"FAIL", "Content-Type: application/json to FORWARD_HEADERS"}},
		"page expired": {419, "", nil, []string{"FAIL", "CSRF"}},
		"rejected":     {422, "", nil, []string{"FAIL", "answered 422: a message would be dead-lettered at once", "FORWARD_BODY"}},
		"own statuses": {422, "", fixture.Env{"FORWARD_STATUS_DONE": "200-299,422"}, []string{"ok", "answered 422: a message would succeed"}},
		"bad gateway":  {502, "", nil, []string{"FAIL", "answered 502: the outcome of a message would be unknown", "a proxy"}},
		"busy":         {503, "", nil, []string{"warn", "answered 503: a message would be retried later"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := fixture.NewSecuredDeployment(t)
			d.Declare(d.Queue)
			d.Service.Behave(fixture.Always(testkit.Action{Status: c.status, Body: []byte(c.response), Header: http.Header{"Location": {"/login;jsessionid=1?token=2"}}}))
			code := map[string]int{"FAIL": 1}[c.line[0]]
			output := d.WantCheck(c.settings, code, [][]string{append(c.line, "service of ")}, "--dry-request", "@"+fixture.TempFile(t, `{"order":1}`))
			must.Omit(t, output, "cannot exist")
			posts := d.Service.Journal.Entries()
			if len(posts) != 1 || string(posts[0].Body) != `{"order":1}` || posts[0].Header.Get("Rabbitonce-Dry-Run") != "true" || !strings.HasPrefix(posts[0].Key, "rabbitonce-check-") {
				t.Errorf("the service received %+v", posts)
			}
		})
	}
}

func TestCheckDoubtsAServiceThatAcceptsEveryPath(t *testing.T) {
	t.Parallel()
	d := fixture.NewSecuredDeployment(t)
	d.Declare(d.Queue)
	d.Service.Other(func(http.ResponseWriter, *http.Request) {})
	d.WantCheck(nil, 0, [][]string{{"warn", "a path that cannot exist", "200 with an empty body"}}, "--dry-request", "{}")
}

func TestPlainHTTPToATLSPort(t *testing.T) {
	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	server.StartTLS()
	t.Cleanup(server.Close)
	settings := fixture.Env{"FORWARD_URL": "http://" + server.Listener.Addr().String()}
	t.Parallel()
	d := fixture.NewSecuredDeployment(t)
	d.Declare(d.Queue)
	r := d.Start(settings)
	r.WaitConsuming()
	d.WantCheck(settings, 1, [][]string{{"FAIL", "service of ", "use https://"}}, "--dry-request", "{}")
	d.PublishMessages(fixture.Text("one", "x"))
	r.WaitWarning("use https://")
	r.Stop()

	r = d.Start()
	r.WaitOutcomes(map[string]float64{"done": 1})
	if h := d.Service.Journal.Entries()[0].Header; h.Get("Delivery-Attempt") != "1" || h.Get("Delivery-Outcome-Unknown") != "" {
		t.Errorf("the refused request was counted: %v", h)
	}
}
