package proxy

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"
)

// pageOf asks a proxy of its own, that connects to nothing, for a path.
func pageOf(t *testing.T, p *Proxy, method, path string) *http.Response {
	t.Helper()
	w := httptest.NewRecorder()
	healthRoutes(p, p.registry).ServeHTTP(w, httptest.NewRequest(method, path, nil))
	return w.Result()
}

func bodyOf(t *testing.T, r *http.Response) string {
	t.Helper()
	b, err := io.ReadAll(r.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// Catches: a name or an error that reaches the browser as markup.
func TestPageEscapes(t *testing.T) {
	const evil = `<script>alert("1")</script>'"&`
	env := four()
	for i, v := range env {
		if strings.HasPrefix(v, "QUEUES=") {
			env[i] = "QUEUES=<script>alert(1)</script>"
		}
	}
	p, err := New(mustLoad(t, env), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	p.storeGate.part.down(errors.New(evil))
	p.queues[0].sessionPart.down(trouble(endChannelClosed, errors.New(evil)))
	p.queues[0].letters.down(errors.New(evil))
	hint := evil
	p.queues[0].hint.Store(&hint)
	p.cfg.Warnings = []string{evil}
	text := bodyOf(t, pageOf(t, p, http.MethodGet, "/"))
	if strings.Contains(text, "<script>") || strings.Contains(text, `alert("1")`) || strings.Count(text, "<script ") != 1 {
		t.Errorf("the page holds markup from outside:\n%s", text)
	}
	if !strings.Contains(text, "&lt;script&gt;alert(&#34;1&#34;)&lt;/script&gt;&#39;&#34;&amp;") || !strings.Contains(text, "&lt;script&gt;alert(1)&lt;/script&gt;") {
		t.Errorf("the page does not show what it was told:\n%s", text)
	}
}

// TestPageIsGuarded: a browser may load the page's own files and nothing else, and nobody can send anything.
func TestPageIsGuarded(t *testing.T) {
	p := documentedProxy(t)
	for path := range pageRoutes(p.situations) {
		for _, method := range []string{http.MethodGet, http.MethodHead} {
			r := pageOf(t, p, method, path)
			if r.StatusCode != http.StatusOK {
				t.Errorf("%s %s: %s", method, path, r.Status)
			}
			for name, want := range map[string]string{
				"Content-Security-Policy": pagePolicy, "X-Content-Type-Options": "nosniff", "Referrer-Policy": "no-referrer",
			} {
				if got := r.Header.Get(name); got != want {
					t.Errorf("%s: %s is %q", path, name, got)
				}
			}
		}
		for _, method := range []string{http.MethodPost, http.MethodPut, http.MethodDelete} {
			if r := pageOf(t, p, method, path); r.StatusCode != http.StatusMethodNotAllowed {
				t.Errorf("%s %s: %s", method, path, r.Status)
			}
		}
	}
	for _, source := range strings.Split(pagePolicy, "; ") {
		_, allowed, _ := strings.Cut(source, " ")
		if allowed != "'none'" && allowed != "'self'" {
			t.Errorf("the policy allows %s", source)
		}
	}
}

// TestPageAsksForNothingElse: what the policy would block is not in the page either.
func TestPageAsksForNothingElse(t *testing.T) {
	p := documentedProxy(t)
	text := bodyOf(t, pageOf(t, p, http.MethodGet, "/"))
	for _, refused := range []string{"<style", " style=", "javascript:", " onclick", " onload", "//"} {
		if strings.Contains(text, refused) {
			t.Errorf("the page has %q", refused)
		}
	}
	for _, m := range regexp.MustCompile(`(?:src|href)="([^"]*)"`).FindAllStringSubmatch(text, -1) {
		if m[1] == "" {
			continue
		}
		if r := pageOf(t, p, http.MethodGet, "/"+m[1]); r.StatusCode != http.StatusOK {
			t.Errorf("the page links to %s: %s", m[1], r.Status)
		}
	}
	for _, file := range []string{"/page.css", "/page.js"} {
		if content := bodyOf(t, pageOf(t, p, http.MethodGet, file)); regexp.MustCompile(`https?:|url\(|@import|innerHTML|eval\(`).MatchString(content) {
			t.Errorf("%s asks for something else, or writes markup", file)
		}
	}
}

// TestPageReloadsWithoutScript, with script it does not.
func TestPageReloadsWithoutScript(t *testing.T) {
	text := bodyOf(t, pageOf(t, documentedProxy(t), http.MethodGet, "/"))
	if !strings.Contains(text, `<noscript><meta http-equiv="refresh" content="10"></noscript>`) || strings.Count(text, "http-equiv") != 1 {
		t.Error("the page does not reload, or always does")
	}
}

// TestPageShowsFigures of queues with traffic, and those of the whole.
func TestPageShowsFigures(t *testing.T) {
	busy, quiet := allWell(), allWell()
	busy.InFlight, busy.Waiting = 4, 12
	busy.Counts = map[string]uint64{"done": 1234567, "duplicates": 12, "unknown": 1, "dead_letters": 3}
	busy.Reasons = map[string]uint64{"rejected": 2, "unknown-outcome": 1, "missing-id": 0}
	busy.recent.Rates[tallyDone], busy.recent.Bars[tallyDone][historyBars-1], busy.recent.Known = 12.34, 20, 30
	quiet.Name = strings.Repeat("long-", 50)
	v := viewOf(busy, quiet)
	if v.Headline != "All 2 queues are consumed" || v.Sub != "12.3/s done in the last minute." {
		t.Errorf("%q, %q", v.Headline, v.Sub)
	}
	text := v.write()
	for _, want := range []string{"1,234,567", "12.3/s", "peak 20.0/s", "M0 0H30V24H0z", "unknown-outcome", "ask the service first", quiet.Name, "<b>12</b> waiting", "All queues together"} {
		if !strings.Contains(text, want) {
			t.Errorf("the page does not show %q", want)
		}
	}
	if strings.Contains(text, "missing-id") {
		t.Error("the page shows a reason that nothing was dead-lettered for")
	}
}

// TestPageOfFiftyQueuesIsSmall enough to be read again every few seconds.
func TestPageOfFiftyQueuesIsSmall(t *testing.T) {
	queues := make([]situation, 50)
	for i := range queues {
		q := allWell()
		q.Name, q.Counts, q.recent.Known = fmt.Sprintf("tenant-%02d.orders", i), map[string]uint64{}, historyBars
		for _, tally := range tallies() {
			q.Counts[tally.String()] = 1000000
			for bar := range historyBars {
				q.recent.Bars[tally][bar] = float64(bar%7 + 1)
			}
		}
		queues[i] = q
	}
	began := time.Now()
	if size := len(viewOf(queues...).write()); size > 700<<10 {
		t.Errorf("the page has %d bytes", size)
	} else {
		t.Logf("%d bytes in %v", size, time.Since(began))
	}
}
