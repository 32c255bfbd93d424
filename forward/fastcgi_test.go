package forward

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/fcgi"
	"strings"
	"sync"
	"testing"
	"time"
)

func TestFastCGITarget(t *testing.T) {
	for raw, want := range map[string][]string{ // addresses, script, request, as shown
		"fastcgi://php/app/hook.php":                   {"[php:9000]", "/app/hook.php", "/hook.php", "fastcgi://php/app/hook.php"},
		"fastcgi://u:p@[::1]:1/a%20b/c%20d.php?k=s":    {"[[::1]:1]", "/a b/c d.php", "/c%20d.php?k=s", "fastcgi://[::1]:1/a%20b/c%20d.php"},
		"fastcgi://php:1/index.php/":                   {"[php:1]", "/index.php", "/", "fastcgi://php:1/index.php/"},
		"fastcgi://php:1/a.phpx/b.php/{queue}/c.php":   {"[php:1]", "/a.phpx/b.php", "/q/c.php", "fastcgi://php:1/a.phpx/b.php/q/c.php"},
		"fastcgi://php:1/a.php/{type}?id={id}":         {"[php:1]", "/a.php", "/x?id=x", "fastcgi://php:1/a.php/{type}"},
		"fastcgi+unix:/run/p.sock:/a.php?h={header:a}": {"[/run/p.sock]", "/a.php", "/a.php?h=x", "fastcgi+unix:/run/p.sock:/a.php"},
		"fastcgi+unix:///run/p.php:/a.php/b:c":         {"[/run/p.php]", "/a.php", "/b:c", "fastcgi+unix:/run/p.php:/a.php/b:c"},
	} {
		target, err := newTarget("FORWARD_URL", raw, "q")
		must(t, err)
		wantEqual(t, raw, want, []string{fmt.Sprint(target.addresses), target.php.script.File, target.url.RequestURI(), target.String()})
	}
}

func TestFastCGITargetRefuses(t *testing.T) {
	for raw, want := range map[string]string{
		"fastcgi://me:s3cret@php:9000":             "names no script",
		"fastcgi://php/api/hook?f=s3cret.php":      "names no script",
		"fastcgi://a.php/":                         "names no script",
		"fastcgi:/a.php":                           "names no script",
		"fastcgi+unix:/run/p.sock":                 "names no script",
		"fastcgi://php/app/{type}.php":             "publisher could choose",
		"fastcgi://php/{queue}/a.php":              "publisher could choose",
		"fastcgi+unix:/p.sock:/{header:a}/a.php":   "publisher could choose",
		"fastcgi://php/app/%2e%2e/a.php":           "with . or ..",
		"fastcgi://php/a%00.php":                   "invalid character",
		"fastcgi://php/a#b.php":                    "invalid character",
		"fastcgi://php/%zz.php":                    "invalid character",
		"fastcgi://me:s3/cret@php/a.php":           "not a valid FastCGI URL",
		"fastcgi:///a.php":                         "not a valid FastCGI URL",
		"fastcgi+unix:p.sock:/a.php":               "not a valid FastCGI URL",
		"fastcgi://php:0/a.php":                    "invalid port",
		"fastcgi://{queue}/a.php":                  "outside its path",
		"fastcgi://php/a.php/../b":                 "segment . or ..",
		"fastcgi://php/a.php/{nothing}?key=s3cret": "does not exist",
		"fastcgi://php/a.php?key=s3cret#fragment":  "# part",
	} {
		_, err := newTarget("FORWARD_URL", raw, "q")
		if text := fmt.Sprint(err); !strings.HasPrefix(text, "FORWARD_URL ") || !strings.Contains(text, want) || strings.Contains(text, "cret") {
			t.Errorf("%s: %v, want %q", raw, err, want)
		}
	}
}

func TestFastCGIRefusesHeadersThatItCannotCarry(t *testing.T) {
	var dynamic string
	for i := range 32 {
		dynamic += fmt.Sprintf("X-%d: {type}\n", i)
	}
	for headers, want := range map[string]string{
		"X-Token: " + strings.Repeat("s3cret", 6000): "shorten them",
		dynamic:                       "shorten them",
		"Idempotency_Key: {header:a}": "hyphens only",
	} {
		cfg := Config{URL: "fastcgi://127.0.0.1:1/a.php", Headers: headers, Timeout: time.Second, Concurrency: 1, OnUnknown: UnknownRetry}
		_, err := New(cfg, "q")
		if text := fmt.Sprint(err); !strings.HasPrefix(text, "FORWARD_HEADERS ") || !strings.Contains(text, want) || strings.Contains(text, "cret") {
			t.Errorf("%.30s: %v, want %q", headers, err, want)
		}
		newTestClient(t, "http://127.0.0.1:1/", func(c *Config) { c.Headers = headers })
	}
}

// newFastCGIServer serves with the standard library's FastCGI, which is not php-fpm, until the test ends.
func newFastCGIServer(t *testing.T, handler http.HandlerFunc) (url string) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	var serving sync.WaitGroup
	serving.Go(func() { _ = fcgi.Serve(listener, handler) })
	t.Cleanup(func() { _ = listener.Close(); serving.Wait() })
	return "fastcgi://me:pw@" + listener.Addr().String() + "/app/index.php/hook"
}

func TestFastCGISendsTheHeadersOfHTTP(t *testing.T) {
	seen := make(chan http.Header, 2)
	handler := func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		r.Header.Set("Delivery-Deadline", r.Header.Get("Delivery-Deadline")[:2])
		r.Header.Set("Content-Length", fmt.Sprint(r.ContentLength)) // package fcgi sets only the field
		seen <- r.Header
	}
	request := &Request{
		Exchange: "e", RoutingKey: "r: s", IdempotencyKey: "Zürich\r\n", Attempt: 2, OutcomeUnknown: true, ReportURL: "http://h/u",
		MessageID: "m", Type: strings.Repeat("t", 128), ContentEncoding: "gzip", Timestamp: time.Unix(1, 0), Body: []byte("{}"),
		Headers: map[string]any{"a_b": 1, "a-b": 2, "empty": "", "traceparent": "a", "long": strings.Repeat("l", 7000)},
	}
	for _, url := range []string{strings.Replace(newHTTPServer(t, handler).URL, "//", "//me:pw@", 1), newFastCGIServer(t, handler)} {
		result := newTestClient(t, url, func(c *Config) { c.Headers = "X-Static: s\nX-Type: {type}" }).Post(t.Context(), request)
		checkOutcome(t, result, Done)
		wantEqual(t, "dropped headers", 1, result.DroppedHeaders)
	}
	wantEqual(t, "headers", <-seen, <-seen)
}

func TestFastCGISendsNothingThatItMayNot(t *testing.T) {
	client := newTestClient(t, newFastCGIServer(t, func(http.ResponseWriter, *http.Request) { t.Error("a request arrived") }))
	refusal := errors.New("refused")
	result := client.Post(t.Context(), &Request{Permit: func() error { return refusal }})
	if checkOutcome(t, result, Unreachable); !errors.Is(result.Err, refusal) {
		t.Errorf("error %v", result.Err)
	}
	checkOutcome(t, client.Post(t.Context(), &Request{RoutingKey: strings.Repeat("r", 1<<16)}), Reject)
}

func TestProbeScriptNamesTheScriptOnlyToPHPFPM(t *testing.T) {
	url := newFastCGIServer(t, func(http.ResponseWriter, *http.Request) { t.Error("a request arrived") })
	if err := newTestClient(t, url).ProbeScript(t.Context()); !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("error %v", err)
	}
}

func TestFastCGIToAWebServer(t *testing.T) {
	server := newRawServer(t, "tcp", "127.0.0.1:0", func(c *rawConn) {
		_, _ = c.reader.Peek(1)
		c.send(answerOK)
		c.untilClosed()
	})
	result := newTestClient(t, "fastcgi://"+server.listener.Addr().String()+"/a.php").Post(t.Context(), &Request{})
	if checkOutcome(t, result, Unknown); !strings.Contains(FastCGIHint(result.Err), "use http://") {
		t.Errorf("hint %q for %v", FastCGIHint(result.Err), result.Err)
	}
}

// A list stays as it is, because its reader comes later.
func TestPHPErrorsJoinEveryAnswerToABatchButAList(t *testing.T) {
	record := func(kind byte, content string) string {
		return string([]byte{1, kind, 0, 1, 0, byte(len(content)), 0, 0}) + content
	}
	for body, want := range map[string]string{
		`{"message":"Server Error"}`:      `{"message":"Server Error"}` + "\nno database",
		` [{"key":"a","outcome":"fail"}]`: ` [{"key":"a","outcome":"fail"}]`,
	} {
		server := newRawServer(t, "tcp", "127.0.0.1:0", func(c *rawConn) {
			_, _ = c.reader.Peek(1)
			c.send(record(7, "no database") + record(6, "Status: 500\r\n\r\n"+body) + record(3, strings.Repeat("\x00", 8)))
			c.untilClosed()
		})
		client := newTestClient(t, "fastcgi://"+server.listener.Addr().String()+"/a.php", withInbox)
		result := client.Post(t.Context(), &Request{Batch: 1})
		wantEqual(t, "excerpt", want, string(result.Excerpt))
	}
}

func TestFastCGIProbeNamesTheScriptThatItRuns(t *testing.T) {
	for raw, want := range map[string]string{
		"fastcgi://php/a%20b/orders.php":           "fastcgi://php/a%20b/health.php",
		"fastcgi://php/app/index.php/orders":       "fastcgi://php/app/index.php/health.php",
		"fastcgi+unix:/run/p.sock:/app/orders.php": "fastcgi+unix:/run/p.sock:/app/health.php",
	} {
		target, err := newTarget("FORWARD_URL", raw, "q")
		must(t, err)

		wantEqual(t, raw, want, target.describePath("/health.php"))
	}
}
