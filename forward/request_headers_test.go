package forward

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"rabbitonce/forward/internal/ascii"
)

// receive posts a request and returns the headers as the service gets them.
func receive(t *testing.T, r *Request) (http.Header, Result) {
	t.Helper()
	var got http.Header
	server := newHTTPServer(t, func(_ http.ResponseWriter, r *http.Request) { got = r.Header })
	result := newTestClient(t, server.URL).Post(t.Context(), r)
	checkOutcome(t, result, Done)
	return got, result
}

func TestHeadersFull(t *testing.T) {
	started := time.Now()
	got, result := receive(t, &Request{
		Queue: "orders", Exchange: "shop", RoutingKey: "order.created", IdempotencyKey: "id-1",
		Attempt: 3, OutcomeUnknown: true, Timeout: 10 * time.Second,
		MessageID: "id-1", CorrelationID: "c", Type: "Order", AppID: "shop", ReplyTo: "amq.reply",
		ContentType: "text/plain", ContentEncoding: "gzip",
		Timestamp: time.Unix(1700000000, 0), Priority: 9, Redelivered: true,
		Headers: map[string]any{
			"tenant": "acme", "x-retries": int32(2), "nested": map[string]any{"a": []byte{1}},
			"odd name": "ü", "under_score": true, "": nil,
			"traceparent": "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01",
			"tracestate":  "a=1", "baggage": "user=%41",
		},
		Body: []byte("x"),
	})
	deadline, err := time.Parse(time.RFC3339, got.Get("Delivery-Deadline"))
	if err != nil || deadline.Before(started.Add(9900*time.Millisecond)) || deadline.After(time.Now().Add(10*time.Second)) {
		t.Errorf("Delivery-Deadline = %q, want ten seconds from the start", got.Get("Delivery-Deadline"))
	}
	got.Del("Delivery-Deadline")
	want := http.Header{
		"User-Agent": {"rabbitonce"}, "Content-Length": {"1"}, "Content-Type": {"text/plain"}, "Content-Encoding": {"gzip"},
		"Idempotency-Key": {"id-1"}, "Delivery-Attempt": {"3"}, "Delivery-Outcome-Unknown": {"true"},
		"Rabbitmq-Queue": {"orders"}, "Rabbitmq-Exchange": {"shop"}, "Rabbitmq-Routing-Key": {"order.created"},
		"Rabbitmq-Message-Id": {"id-1"}, "Rabbitmq-Correlation-Id": {"c"}, "Rabbitmq-Type": {"Order"}, "Rabbitmq-App-Id": {"shop"},
		"Rabbitmq-Reply-To": {"amq.reply"}, "Rabbitmq-Content-Encoding": {"gzip"},
		"Rabbitmq-Timestamp": {"2023-11-14T22:13:20Z"}, "Rabbitmq-Priority": {"9"}, "Rabbitmq-Redelivered": {"true"},
		"Rabbitmq-Header-Tenant": {"acme"}, "Rabbitmq-Header-X-Retries": {"2"}, "Rabbitmq-Header-Nested": {`{"a":"AQ=="}`},
		"Rabbitmq-Headers": {`{"":null,"odd name":"%C3%BC","under_score":true}`},
		"Traceparent":      {"00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"},
		"Tracestate":       {"a=1"}, "Baggage": {"user=%41"},
	}
	wantEqual(t, "headers", want, got)
	if result.DroppedHeaders != 0 {
		t.Errorf("dropped %d headers, want 0", result.DroppedHeaders)
	}
}

func TestHeadersEmptyOnesAreOmitted(t *testing.T) {
	got, _ := receive(t, &Request{Attempt: 1})
	got.Del("Delivery-Deadline")
	want := http.Header{
		"User-Agent": {"rabbitonce"}, "Content-Length": {"0"}, "Content-Type": {"application/octet-stream"},
		"Delivery-Attempt": {"1"}, "Rabbitmq-Queue": {"orders"},
	}
	wantEqual(t, "headers", want, got)
}

func TestHeadersCredentials(t *testing.T) {
	server := newHTTPServer(t, func(w http.ResponseWriter, r *http.Request) {
		if user, password, ok := r.BasicAuth(); !ok || user != "me" || password != "p:w" {
			w.WriteHeader(http.StatusUnauthorized)
		}
	})
	client := newTestClient(t, strings.Replace(server.URL, "http://", "http://me:p%3Aw@", 1), func(c *Config) { c.HealthPath = "/health" })
	checkOutcome(t, client.Post(t.Context(), &Request{}), Done)
	must(t, client.Probe(t.Context()))
}

func TestIdempotencyKey(t *testing.T) {
	long := strings.Repeat("ü", 5000)
	sum := sha256.Sum256([]byte(long))
	cases := map[string]string{
		"":                       "",
		"id-1":                   "id-1",
		" a\nü% ":                "%20a%0A%C3%BC%25%20",
		strings.Repeat("a", 512): strings.Repeat("a", 512),
		long:                     "sha256:" + hex.EncodeToString(sum[:]),
	}
	for id, want := range cases {
		got, _ := receive(t, &Request{IdempotencyKey: id, MessageID: id})
		wantEqual(t, fmt.Sprintf("key of %.20q", id), want, got.Get("Idempotency-Key"))
	}
	if key := SentKey(strings.Repeat("a", 513)); !strings.HasPrefix(key, "sha256:") {
		t.Errorf("key of 513 bytes = %q, want its digest", key)
	}
}

// FuzzHeaders: whatever a publisher writes, the request is legal, says the same to
// a server as to us, and stays in its bounds.
func FuzzHeaders(f *testing.F) {
	f.Add("id", "text/plain", "utf-8", "name", "value", "Name", []byte("x"))
	f.Add("\r\n\r\nGET / HTTP/1.1", "a\nb", "gzip", "Host", "\x00", "host", []byte{})
	f.Add(" ü%", "é", "x\r\ny: z", "a\r\nb", "ü", "", []byte(" {"))
	client, err := New(Config{
		URL: "http://h/", Timeout: time.Minute, Concurrency: 1, OnUnknown: UnknownRetry,
		Headers: "X-Tenant: {type}\nX-Trail: <{header:tenant}, {id}>",
	}, "q")
	must(f, err)
	f.Fuzz(func(t *testing.T, id, contentType, encoding, name, value, other string, body []byte) {
		r := &Request{
			Queue: other, Exchange: value, RoutingKey: name, IdempotencyKey: id, MessageID: id, CorrelationID: value,
			Type: name, AppID: other, ReplyTo: value, ContentType: contentType, ContentEncoding: encoding, Body: body,
			Headers: map[string]any{name: value, other: []any{value, []byte(value), map[string]any{other: value}}, "traceparent": value, "tenant": value},
		}
		header := headersOf(client, r)
		size := 0
		for field, values := range header {
			if !isToken(field) || len(values) != 1 || (values[0] != "" && !ascii.IsLegalValue(values[0])) {
				t.Fatalf("illegal header %q: %q", field, values)
			}
			if strings.HasPrefix(field, jsonHeader[:len(jsonHeader)-1]) {
				size += len(field) + len(values[0]) + 4
			}
		}
		if size > maxMessageHeaderBytes || len(header["Idempotency-Key"]) > 0 && len(header["Idempotency-Key"][0]) > maxKey {
			t.Fatalf("out of bounds: %d bytes of message headers", size)
		}
		head, _ := client.appendHead(nil, "/", client.headers.Load(), r, time.Unix(0, 0))
		checkRead(t, append(head, body...), len(header), body, id)
	})
}

// headersOf returns the headers of a request in the spelling in which they are sent.
func headersOf(c *Client, r *Request) map[string][]string {
	var s headerWriter
	c.writeHeaders(&s, c.headers.Load(), r, time.Unix(0, 0))
	header := map[string][]string{}
	for line := range strings.SplitSeq(strings.TrimSuffix(string(s.text), "\r\n"), "\r\n") {
		name, value, _ := strings.Cut(line, ": ")
		header[name] = append(header[name], value)
	}
	return header
}

// checkRead reads the request as a server would.
func checkRead(t *testing.T, request []byte, headers int, body []byte, id string) {
	t.Helper()
	wire := bytes.NewBuffer(request)
	read, err := http.ReadRequest(bufio.NewReader(wire))
	if err != nil {
		t.Fatalf("a server cannot read the request: %v", err)
	}
	got, err := io.ReadAll(read.Body)
	if err != nil || !bytes.Equal(got, body) {
		t.Fatalf("body came out as %q, %v", got, err)
	}
	if key, _ := url.PathUnescape(read.Header.Get("Idempotency-Key")); key != id && !strings.HasPrefix(key, "sha256:") {
		t.Fatalf("key came out as %q", key)
	}
	want := headers + 1 // Content-Length
	if len(read.Header) != want || wire.Len() != 0 {
		t.Fatalf("%d headers came out as %d, %d bytes too many", want, len(read.Header), wire.Len())
	}
}

func isToken(s string) bool {
	for i := range len(s) {
		if !ascii.IsPlainName(s[i : i+1]) {
			return false
		}
	}
	return s != ""
}

func TestIdempotencyKeyQuoted(t *testing.T) {
	for id, want := range map[string]string{
		"": "", "a": `"a"`, `a"b\c`: `"a\"b\\c"`, "é": `"%C3%A9"`, " a ": `"%20a%20"`,
	} {
		wantEqual(t, id, want, KeyQuoted.format(SentKey(id)))
	}
}

// FuzzIdempotencyKey: an ID becomes a header value that HTTP carries and that a
// service can store, and percent-decoding gives the ID back, byte for byte. Only
// an ID that is too long is replaced by its digest.
func FuzzIdempotencyKey(f *testing.F) {
	for _, id := range []string{
		"", " ", "order-1", "5b1c9f0e-8d6a-4a57-9d0e-0c7b8e5f3a21", "Zürich 100%", "a+b%20c", "\x00\xff\r\n", `"quoted"`, "sha256:short",
		strings.Repeat("x", maxKey), strings.Repeat("x", maxKey+1), strings.Repeat("é", maxKey/6), strings.Repeat("é", maxKey/6+1),
	} {
		f.Add(id)
	}
	f.Fuzz(func(t *testing.T, id string) {
		key := SentKey(id)
		switch {
		case id == "" && key == "":
			return // sent without a key
		case !ascii.IsLegalValue(key), len(key) > maxKey:
			t.Fatalf("%q becomes %q, which HTTP or a service cannot take", id, key)
		case SentKey(id) != key:
			t.Fatalf("%q does not always become %q", id, key)
		}
		back, err := url.PathUnescape(key) // plain percent-decoding: + stays +
		if err == nil && back == id {
			return
		}
		sum := sha256.Sum256([]byte(id))
		if len(encodeValue(id)) <= maxKey || key != "sha256:"+hex.EncodeToString(sum[:]) {
			t.Errorf("%q becomes %q and comes back as %q, %v", id, key, back, err)
		}
	})
}

func TestContentTypeSetting(t *testing.T) {
	var got string
	server := newHTTPServer(t, func(_ http.ResponseWriter, r *http.Request) { got = r.Header.Get("Content-Type") })
	client := newClient(t, Config{URL: server.URL, ContentType: "text/xml"})
	for sent, want := range map[string]string{"": "text/xml", "application/x": "application/x", "b\x01d": "text/xml"} {
		checkOutcome(t, client.Post(t.Context(), &Request{ContentType: sent, Body: []byte("{}")}), Done)
		if got != want {
			t.Errorf("%q was sent as %q, want %q", sent, got, want)
		}
	}
}
