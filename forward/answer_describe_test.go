package forward

import (
	"compress/gzip"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

func TestA503ThatCanFollowACrashIsUnknown(t *testing.T) {
	const (
		apache = "<h1>Service Unavailable</h1>\n<p>The server is temporarily unable to service your\nrequest due to maintenance downtime or capacity\n"
		envoy  = "upstream connect error or disconnect/reset before headers. "
	)
	for name, c := range map[string]struct {
		body, header, value string
		deferred            Statuses
		want                Outcome
	}{
		"Apache":                 {body: apache, want: Unknown},
		"with Retry-After":       {body: apache, header: "Retry-After", value: "5", want: Unknown},
		"with Delivery-Action":   {body: apache, header: actionHeader, value: "defer", want: Defer},
		"a list names 503":       {body: apache, deferred: Statuses{{503, 503}}, want: Defer},
		"a list without 503":     {body: apache, deferred: Statuses{{429, 429}}, want: Unknown},
		"the service's own page": {body: "<h1>Service Unavailable</h1>", want: Defer},
		"Envoy, terminated":      {body: envoy + "reset reason: connection termination", want: Unknown},
		"Envoy, reset":           {body: envoy + "reset reason: remote reset", want: Unknown},
		"Envoy, after retries":   {body: envoy + "retried and the latest reset reason: connection failure", want: Unknown},
		"Envoy, refused":         {body: envoy + "reset reason: remote connection failure, transport failure reason: 111", want: Defer},
		"Envoy, overflow":        {body: envoy + "reset reason: overflow", want: Defer},
		"Envoy, no upstream":     {body: "no healthy upstream", want: Defer},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if c.header != "" {
				w.Header().Set(c.header, c.value)
			}
			w.WriteHeader(http.StatusServiceUnavailable)
			_, _ = io.WriteString(w, c.body)
		}))
		client, err := New(Config{URL: server.URL, Timeout: time.Minute, Concurrency: 1, OnUnknown: UnknownRetry, StatusDefer: c.deferred}, "orders")
		if err != nil {
			t.Fatal(err)
		}
		got := client.Post(t.Context(), &Request{Attempt: 1})
		if got.Outcome != c.want || (got.Why == WhyAmbiguous503) != (c.want == Unknown) || got.RetryAfter != 0 {
			t.Errorf("%s: %+v, want %v", name, got, c.want)
		}
		client.Close()
		server.Close()
	}
}

func TestTheOriginOfAnAnswer(t *testing.T) {
	const varnish = "<h1>Error 503 Backend fetch failed</h1><h3>Guru Meditation:</h3>"

	for name, c := range map[string]struct {
		status  int
		body    string
		gzipped bool
		origin  Origin
		outcome Outcome
	}{
		"the service's 503":            {503, "busy", false, FromService, Defer},
		"a proxy without a backend":    {503, "no healthy upstream", false, FromProxy, Defer},
		"a proxy's ambiguous 503":      {503, varnish, false, FromProxyAmbiguous, Unknown},
		"the same, compressed":         {503, strings.Repeat(varnish, 9), true, FromProxyAmbiguous, Unknown},
		"the same page as a 502":       {502, varnish, false, FromProxy, Unknown},
		"a success that quotes a page": {201, varnish, false, FromService, Done},
	} {
		t.Run(name, func(t *testing.T) {
			server := newHTTPServer(t, func(w http.ResponseWriter, _ *http.Request) {
				var body io.Writer = w
				if c.gzipped {
					w.Header().Set("Content-Encoding", "gzip")
					packer := gzip.NewWriter(w)
					defer packer.Close()
					body = packer
				}
				w.WriteHeader(c.status)
				_, _ = io.WriteString(body, c.body)
			})

			result := newTestClient(t, server.URL).Post(t.Context(), &Request{})

			wantEqual(t, "origin", c.origin, result.Origin)
			wantEqual(t, "outcome", c.outcome, result.Outcome)
		})
	}
}
