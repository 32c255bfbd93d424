package forward

import (
	"bufio"
	"net/http"
	"strings"
	"testing"
	"time"
)

func TestCustomHeaders(t *testing.T) {
	var got http.Header
	host := ""
	server := newHTTPServer(t, func(_ http.ResponseWriter, r *http.Request) { got, host = r.Header, r.Host })
	client := newClient(t, Config{URL: strings.Replace(server.URL, "http://", "http://user:pw@", 1), HealthPath: "/healthz", Headers: strings.Join([]string{
		"Authorization: Bearer abc", "x-tenant: {header:tenant}", "", "X-From:  {queue}/{routing_key} ", "Host: shop.internal", "X-Nothing: {type}", "User-Agent: mine",
		`X-Json: {"user":"u","list":[{}]}`, "X-Long: {header:long}",
	}, "\r\n")})
	result := client.Post(t.Context(), &Request{RoutingKey: "a\nb", Headers: map[string]any{"tenant": "ü", "long": strings.Repeat("x", 1025)}})
	if checkOutcome(t, result, Done); result.DroppedHeaders != 1 {
		t.Errorf("%d headers left out, want the long one", result.DroppedHeaders)
	}
	want := map[string]string{
		"Authorization": "Bearer abc", "X-Tenant": "%C3%BC", "X-From": "orders/a%0Ab", "X-Nothing": "", "User-Agent": "mine", "X-Json": `{"user":"u","list":[{}]}`, "X-Long": "",
	}
	for name, value := range want {
		wantEqual(t, name, value, strings.Join(got.Values(name), "|"))
	}
	if host != "shop.internal" {
		t.Errorf("Host: %s", host)
	}
	got = nil
	if err := client.Probe(t.Context()); err != nil || got.Get("Authorization") != "Bearer abc" || host != "shop.internal" {
		t.Errorf("health check: %v with %v", err, got)
	}
}

// Host is sent as HTTP has it, whatever the URL's host looks like.
func TestHostHeader(t *testing.T) {
	for raw, want := range map[string]string{
		"http://service:8080/":             "service:8080",
		"http://b\u00fccher.example/":      "xn--bcher-kva.example",
		"http://[fe80::1%25eth0]:8080/":    "[fe80::1]:8080",
		"http://[::1]/":                    "[::1]",
		"unix:/run/service.sock:/messages": "localhost",
	} {
		client := newTestClient(t, raw)
		head, _ := client.appendHead(nil, "/", client.headers.Load(), &Request{}, time.Time{})
		if !strings.Contains(string(head), "\r\nHost: "+want+"\r\n") {
			t.Errorf("%s: want Host %s in\n%s", raw, want, head)
		}
	}
}

func TestOnlyTheWorkHasPreconditions(t *testing.T) {
	server := newHTTPServer(t, func(w http.ResponseWriter, r *http.Request) {
		isConditional := r.Header.Get("If-None-Match") == "*"
		if isConditional != (r.Method == http.MethodPut) {
			w.WriteHeader(http.StatusNotModified)
		}
	})
	client := newClient(t, Config{
		URL: server.URL, Method: "PUT", Headers: "if-none-match: *", HealthPath: "/me", LookupURL: server.URL + "/{id}",
	})

	checkOutcome(t, client.Post(t.Context(), &Request{}), Done)
	must(t, client.Probe(t.Context()))

	_, err := client.Lookup(t.Context(), "a")
	must(t, err)
}

func TestSOAPActionKeepsItsSpelling(t *testing.T) {
	server := newRawServer(t, "tcp", "127.0.0.1:0", func(c *rawConn) {
		status := "500"
		for lines := bufio.NewScanner(c.reader); lines.Scan() && lines.Text() != ""; {
			if lines.Text() == `SOAPAction: "urn:Create"` {
				status = "204"
			}
		}
		c.send("HTTP/1.1 " + status + " \r\nConnection: close\r\n\r\n")
	})

	fixed := newClient(t, Config{URL: server.url(), Headers: `SOAPAction: "urn:Create"`, HealthPath: "/me"})
	checkOutcome(t, fixed.Post(t.Context(), &Request{}), Done)
	must(t, fixed.Probe(t.Context()))

	filled := newClient(t, Config{URL: server.url(), Headers: `soapaction: "urn:{type}"`})
	checkOutcome(t, filled.Post(t.Context(), &Request{Type: "Create"}), Done)
}
