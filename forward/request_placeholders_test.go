package forward

import (
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
)

func TestURLFor(t *testing.T) {
	message := &Request{
		RoutingKey: "eu.orders/new", Type: "order created", IdempotencyKey: "id?1",
		Headers: map[string]any{"tenant": "ümit", "n": int32(7), "a/b": "x", "dot": ".", "empty": ""},
	}
	cases := map[string]struct{ raw, want string }{
		"fixed":           {"http://app/{queue}?a=1", "/q?a=1"},
		"routing key":     {"http://app/k/{routing_key}/x", "/k/eu.orders%2Fnew/x"},
		"type and id":     {"http://app/{type}/{id}", "/order%20created/id%3F1"},
		"header":          {"http://app/{header:tenant}/{header:n}", "/%C3%BCmit/7"},
		"header, slash":   {"http://app/{header:a/b}", "/x"},
		"within":          {"http://app/v1.{header:n}-{queue}", "/v1.7-q"},
		"query":           {"http://app/p?t={type}&m={header:missing}&i={id}", "/p?t=order+created&m=&i=id%3F1"},
		"no path":         {"http://app?k={routing_key}", "/?k=eu.orders%2Fnew"},
		"a dot in a name": {"http://app/.{header:n}", "/.7"},
		"socket":          {"unix:/s.sock:/a/{id}", "/a/id%3F1"},
	}
	for name, c := range cases {
		target, err := newTarget("FORWARD_URL", c.raw, "q")
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		got, err := target.urlFor(message)
		if err != nil || got.RequestURI() != c.want {
			t.Errorf("%s: %v, %v, want %s", name, got, err, c.want)
		}
	}
	for _, raw := range []string{
		"http://app/{header:missing}", "http://app/{header:empty}/x", "http://app/{header:dot}", "http://app/.{header:dot}",
	} {
		target, err := newTarget("FORWARD_URL", raw, "q")
		if err != nil {
			t.Errorf("%s: %v", raw, err)
			continue
		}
		if got, err := target.urlFor(message); !errors.Is(err, errNoURL) {
			t.Errorf("%s became %v, %v, want it refused", raw, got, err)
		}
	}
	target, _ := newTarget("FORWARD_URL", "http://u:p@app/a/{header:tenant}?k={id}", "q")
	wantEqual(t, "shown", "http://app/a/{header:tenant}", target.String())
}

// places is a message whose values are the names of their places.
type places struct{}

func (places) ValueAt(place string) string { return "at " + place }

func TestEveryPlaceIsAPlaceholder(t *testing.T) {
	message := &Request{RoutingKey: "k", MessageID: "m", CorrelationID: "c", Message: places{}}

	target, err := newTarget("FORWARD_URL", "http://app/{routing-key}/{message-id}/{correlation-id}/{json:/a/b~1c}?h={hash}", "q")
	must(t, err)
	got, err := target.urlFor(message)
	must(t, err)
	wantEqual(t, "URL", "/k/m/c/at%20json:%2Fa%2Fb~1c?h=at+hash", got.RequestURI())

	for _, placeholder := range []string{"{json:}", "{json:type}", "{json:/a~2}"} {
		_, urlErr := newTarget("FORWARD_URL", "http://app/"+placeholder, "q")
		_, headerErr := parseCustomHeaders("X-Type: "+placeholder, "q")
		if !errors.Is(urlErr, errPlaceholder) || !errors.Is(headerErr, errPlaceholder) {
			t.Errorf("%s: %v, %v", placeholder, urlErr, headerErr)
		}
	}
}

func TestAnUnknownPlaceholderInAURLLeadsToLiteralBraces(t *testing.T) {
	for _, uri := range []string{"/search/CF.{Reference}/{id}", "/search?query=CF.{Reference}={id}"} {
		_, err := newTarget("FORWARD_LOOKUP_URL", "http://app"+uri, "q")
		if !errors.Is(err, errPlaceholder) || !strings.Contains(err.Error(), "%7B and %7D") {
			t.Errorf("%s: %v", uri, err)
		}

		escaped := strings.Replace(uri, "{Reference}", "%7BReference%7D", 1)
		target, err := newTarget("FORWARD_LOOKUP_URL", "http://app"+escaped, "q")
		must(t, err)
		got, err := target.urlFor(&Request{IdempotencyKey: "7"})
		must(t, err)
		wantEqual(t, "URL", strings.Replace(escaped, "{id}", "7", 1), got.RequestURI())
	}
}

// FuzzURLFor: whatever a message holds stays one segment and one value.
func FuzzURLFor(f *testing.F) {
	for _, text := range []string{"orders", "..", ".", "", "a/b", "a?b=c&d", "%2e%2e", "é", "{id}", "\r\nHost: x", "#"} {
		f.Add(text)
	}
	target, err := newTarget("FORWARD_URL", "http://app/a/{type}/b?q={type}", "queue")
	must(f, err)
	f.Fuzz(func(t *testing.T, text string) {
		u, err := target.urlFor(&Request{Type: text})
		if err != nil {
			if text != "" && len(text) < maxURI/8 && !slices.ContainsFunc(strings.FieldsFunc(text, func(r rune) bool { return r == '/' || r == '\\' }), func(part string) bool { return part == "." || part == ".." }) {
				t.Errorf("%q: %v", text, err)
			}
			return
		}
		path, query, _ := strings.Cut(u.RequestURI(), "?")
		segment, err := url.PathUnescape(strings.Split(path, "/")[2])
		if strings.Count(path, "/") != 3 || err != nil || segment != text || u.Query().Get("q") != text || strings.ContainsAny(query, "&#") {
			t.Errorf("%q became %s", text, u.RequestURI())
		}
	})
}

// A message that the URL cannot be made for is rejected without a request.
func TestPostWithoutURL(t *testing.T) {
	requests := 0
	server := newHTTPServer(t, func(http.ResponseWriter, *http.Request) { requests++ })
	client := newTestClient(t, server.URL+"/{type}")
	result := client.Post(t.Context(), &Request{IdempotencyKey: "k"})
	if result.Outcome != Reject || !errors.Is(result.Err, errNoURL) || !strings.Contains(result.Err.Error(), "{type}") || result.Status != 0 {
		t.Errorf("%+v", result)
	}
	for _, typ := range []string{"a/../../admin", `a\..\admin`, "./b", strings.Repeat("x", 4001)} { // some servers decode before they resolve
		if result := client.Post(t.Context(), &Request{Type: typ}); result.Outcome != Reject || !errors.Is(result.Err, errNoURL) {
			t.Errorf("%.20s: %+v", typ, result)
		}
	}
	checkOutcome(t, client.Post(t.Context(), &Request{Type: "t"}), Done)
	if requests != 1 {
		t.Errorf("%d requests, want 1", requests)
	}
}
