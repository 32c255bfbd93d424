package contract

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"rabbitonce/proxy/internal/kit/testkit"
)

// TestCheckService asks as the program does before it consumes, and POSTs nothing.
func TestCheckService(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		settings env
		code     int
		line     []string
	}{
		"unreachable":  {env{"FORWARD_URL": "http://" + serviceUser + ":Kx9%23service%2Fpw%40@" + nobody + "/messages"}, 1, []string{"FAIL", "service of ", nobody, "connection refused", "FORWARD_URL"}},
		"not healthy":  {env{"FORWARD_HEALTH_PATH": "/unhealthy"}, 1, []string{"FAIL", "service of ", "/unhealthy", "503"}},
		"healthy":      {env{"FORWARD_HEALTH_PATH": "/healthz"}, 0, []string{"ok", "service of ", "answers at /healthz"}},
		"no such host": {env{"FORWARD_URL": "http://service.invalid/messages"}, 1, []string{"FAIL", "service of ", "service.invalid"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := idleBench(t)
			b.service.Other(func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path == "/unhealthy" {
					w.WriteHeader(http.StatusServiceUnavailable)
				}
			})
			b.lines(c.settings, c.code, [][]string{c.line, {"ok", "queue " + b.queue}, {"ok", "store"}})
			b.assertPosts(0)
		})
	}
}

// TestCheckSendsADryRequest when it is asked to, marked so that the service need not work, and says what the answer would mean.
func TestCheckSendsADryRequest(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "body.json")
	must(t, os.WriteFile(file, []byte(`{"order":1}`), 0o600))
	for name, c := range map[string]struct {
		status   int
		settings env
		body     string // of the option
		want     string
		code     int
		line     []string
	}{
		"done":       {200, nil, `{"order":1}`, `{"order":1}`, 0, []string{"ok", "service of ", "answered 200: a message would succeed"}},
		"of a file":  {204, nil, "@" + file, `{"order":1}`, 0, []string{"ok", "service of ", "answered 204"}},
		"wrong path": {404, nil, "", "", 1, []string{"FAIL", "service of ", "answered 404: a message would be retried", "FORWARD_URL"}},
		"refused":    {422, nil, "{}", "{}", 1, []string{"FAIL", "service of ", "answered 422: a message would be dead-lettered at once"}},
		"done by us": {422, env{"FORWARD_STATUS_DONE": "200-299,422"}, "{}", "{}", 0, []string{"ok", "service of ", "answered 422: a message would succeed"}},
		"busy":       {503, nil, "{}", "{}", 0, []string{"warn", "service of ", "answered 503: a message would be retried later"}},
		"bad gateway": {
			502, nil, "{}", "{}", 1, []string{"FAIL", "service of ", "answered 502: the outcome of a message would be unknown", "FORWARD_TIMEOUT"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := idleBench(t)
			b.service.KeepBodies()
			b.service.Behave(func(testkit.Received) testkit.Action { return testkit.Action{Status: c.status} })
			b.lines(c.settings, c.code, [][]string{c.line}, "--dry-request", c.body)
			posts := b.service.Journal.Entries()
			if len(posts) != 1 || string(posts[0].Body) != c.want || posts[0].Header.Get("Rabbitonce-Dry-Run") != "true" || !strings.HasPrefix(posts[0].Key, "rabbitonce-check-") {
				t.Errorf("the service received %+v", posts)
			}
		})
	}
	b := idleBench(t)
	b.lines(nil, 2, [][]string{{"invalid value", "no such file"}}, "--dry-request", "@"+file+".none")
	b.assertPosts(0)
}
