package forward

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

func TestHeadersLongIDTravelsWhenItFits(t *testing.T) {
	id := strings.Repeat("x", 5000)
	got, result := receive(t, &Request{IdempotencyKey: id, MessageID: id})
	if got.Get("RabbitMQ-Message-Id") != id || result.DroppedHeaders != 0 {
		t.Error("an ID of 5000 bytes did not travel in RabbitMQ-Message-Id")
	}
	id = strings.Repeat("x", 10<<10)
	got, result = receive(t, &Request{IdempotencyKey: id, MessageID: id})
	if got.Get("RabbitMQ-Message-Id") != "" || result.DroppedHeaders != 1 {
		t.Errorf("an ID of 10 KB: %d dropped, want 1", result.DroppedHeaders)
	}
}

func TestMessageHeaderNames(t *testing.T) {
	got, _ := receive(t, &Request{IdempotencyKey: "k", Headers: map[string]any{
		"a-b": 1, "A-B": 2, "single": 3,
		"Host": "evil", "Content-Length": 7, "Connection": "close", "Transfer-Encoding": "chunked", "Idempotency-Key": "evil",
		"a:b": 4, "a\r\nb": 5, "é": 6, "Traceparent": "x", "tracestate": "bad\nvalue", "baggage": 7,
	}})
	want := map[string]string{
		"RabbitMQ-Header-single": "3", "RabbitMQ-Header-Host": "evil", "RabbitMQ-Header-Content-Length": "7",
		"RabbitMQ-Header-Connection": "close", "RabbitMQ-Header-Transfer-Encoding": "chunked", "RabbitMQ-Header-Idempotency-Key": "evil",
		"RabbitMQ-Header-Traceparent": "x", "RabbitMQ-Header-tracestate": "bad%0Avalue", "RabbitMQ-Header-baggage": "7",
		"Idempotency-Key": "k", "Content-Length": "0", "Traceparent": "", "Connection": "", "RabbitMQ-Header-a-b": "",
		"RabbitMQ-Headers": `{"A-B":2,"a\r\nb":5,"a-b":1,"a:b":4,"%C3%A9":6}`,
	}
	for name, value := range want {
		if got.Get(name) != value {
			t.Errorf("%s = %q, want %q", name, got.Get(name), value)
		}
	}
}

func TestMessageHeaderBudget(t *testing.T) {
	headers := map[string]any{"small": "s", "odd name": "o"}
	for i := range 10 {
		headers[fmt.Sprintf("h%d", i)] = strings.Repeat("v", 600+i)
	}
	headers["huge"] = strings.Repeat("v", 20000)
	headers["huge odd"] = strings.Repeat("v", 20000)
	got, result := receive(t, &Request{MessageID: "m", Headers: headers})
	if result.DroppedHeaders != 3 { // both huge ones, and the largest of the rest
		t.Errorf("dropped %d, want 3", result.DroppedHeaders)
	}
	for name, want := range map[string]bool{"small": true, "h0": true, "h8": true, "h9": false, "huge": false} {
		wantEqual(t, "has the header "+name, want, got.Get("RabbitMQ-Header-"+name) != "")
	}
	if got.Get("RabbitMQ-Headers") != `{"odd name":"o"}` || got.Get("RabbitMQ-Message-Id") != "m" {
		t.Errorf("small ones are missing: %v", got)
	}
}

func TestMessageHeaderCount(t *testing.T) {
	headers := map[string]any{}
	for i := range 200 {
		headers[fmt.Sprintf("h%d", i)] = i
	}
	got, result := receive(t, &Request{Headers: headers})
	var rest map[string]int
	must(t, json.Unmarshal([]byte(got.Get("RabbitMQ-Headers")), &rest))
	if len(rest) != 200-maxSeparateHeaders || len(got) > 70 || result.DroppedHeaders != 0 {
		t.Errorf("%d in JSON, %d headers in all, %d dropped", len(rest), len(got), result.DroppedHeaders)
	}
}
