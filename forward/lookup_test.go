package forward

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
)

func TestLookup(t *testing.T) {
	var asked, auth string
	status := 200
	server := newHTTPServer(t, func(w http.ResponseWriter, r *http.Request) {
		asked, auth = r.Method+" "+r.RequestURI, r.Header.Get("Authorization")
		w.Header().Set("Location", "/elsewhere")
		w.WriteHeader(status)
	})
	client := newClient(t, Config{
		URL: "http://127.0.0.1:1/", OnUnknown: UnknownLookup, LookupURL: strings.Replace(server.URL, "http://", "http://me:pw@", 1) + "/{queue}/{id}?full",
	})
	for code, want := range map[int]Finding{200: FoundDone, 204: FoundDone, 299: FoundDone, 404: NeverDone, 410: NotKnown, 302: NotKnown, 500: NotKnown, 503: NotKnown, 401: NotKnown} {
		status = code
		got, err := client.Lookup(t.Context(), "a/b")
		if got != want || (err == nil) != (want != NotKnown) {
			t.Errorf("%d is %s, %v, want %s", code, got, err, want)
		}
		if err != nil && strings.Contains(err.Error(), "pw") {
			t.Errorf("%v shows the password", err)
		}
		if asked != "GET /orders/a%2Fb?full" || auth != "Basic bWU6cHc=" {
			t.Errorf("asked %s with %s", asked, auth)
		}
		if err := client.ProbeLookup(t.Context(), "random"); (err == nil) != (code == 404) {
			t.Errorf("probe with %d: %v", code, err)
		}
	}
	server.Close()
	if got, err := client.Lookup(t.Context(), "a"); got != NoAnswer || err == nil {
		t.Errorf("nobody there: %s, %v", got, err)
	}
	here := newClient(t, Config{URL: server.URL, OnUnknown: UnknownLookup, LookupURL: server.URL + "/{id}"})
	if got, err := here.Lookup(t.Context(), "a"); got != NoService || err == nil {
		t.Errorf("the service itself is not there: %s, %v", got, err)
	}
	if got, err := client.Lookup(t.Context(), ".."); got != NotKnown || err == nil {
		t.Errorf("an ID that is no name in a path: %s, %v", got, err)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if got, err := client.Lookup(ended, "a"); got != NoAnswer || err == nil {
		t.Errorf("ended: %s, %v", got, err)
	}
	if err := newClient(t, Config{URL: "http://app/"}).ProbeLookup(t.Context(), "a"); err != nil {
		t.Errorf("without lookups: %v", err)
	}
}

// A lookup uses the key of the POST. Values from FORWARD_HEADERS and the URL are sent only to the service.
func TestLookupAsksForTheKey(t *testing.T) {
	var sent, asked, host, auth string
	handler := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			sent = r.Header.Get("Idempotency-Key")
			return
		}
		asked, host, auth = strings.TrimPrefix(r.URL.Path, "/done/"), r.Host, r.Header.Get("Authorization")
	})
	server, other := newHTTPServer(t, handler), newHTTPServer(t, handler)
	cfg := Config{
		URL: strings.Replace(server.URL, "http://", "http://me:pw@", 1), OnUnknown: UnknownLookup, LookupURL: server.URL + "/done/{id}", Headers: "Host: payments.internal",
	}
	client := newClient(t, cfg)
	for _, id := range []string{"plain", "100%", "Zürich", "a/b", "sha256:1", strings.Repeat("x", 600), "a b"} {
		checkOutcome(t, client.Post(t.Context(), &Request{IdempotencyKey: id}), Done)
		if _, err := client.Lookup(t.Context(), id); err != nil || asked != sent || sent == "" {
			t.Errorf("ID %.20q: sent as %.40q, asked for %.40q, %v", id, sent, asked, err)
		}
		if host != "payments.internal" || auth == "" {
			t.Errorf("asked %q with %q", host, auth)
		}
	}
	cfg.LookupURL = other.URL + "/done/{id}"
	if _, err := newClient(t, cfg).Lookup(t.Context(), "a"); err != nil || host == "payments.internal" || auth != "" {
		t.Errorf("another server was asked as %q with %q, %v", host, auth, err)
	}
}

func TestErrorPageIsNoFinding(t *testing.T) {
	server := newHTTPServer(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "Fatal error") })
	client := newClient(t, Config{URL: server.URL, LookupURL: server.URL + "/{id}", FailText: "Fatal"})
	if finding, err := client.Lookup(t.Context(), "a"); finding != NotKnown || !errors.Is(err, ErrFailText) {
		t.Errorf("%v, %v", finding, err)
	}
}
