package pipeline

import (
	"compress/gzip"
	"context"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	common "go.opentelemetry.io/proto/otlp/common/v1"
	spans "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/tracing"
)

// receiver is an OTLP receiver that keeps what it gets.
type receiver struct {
	mu       sync.Mutex
	spans    []*spans.Span
	resource map[string]string
	schema   string
	headers  http.Header
	refusals int // how many requests are answered 503 first
	server   *httptest.Server
}

func newReceiver(t *testing.T) *receiver {
	r := &receiver{}
	r.server = httptest.NewServer(r)
	t.Cleanup(r.server.Close)
	return r
}

func (r *receiver) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.refusals > 0 {
		r.refusals--
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	body := io.Reader(req.Body)
	if req.Header.Get("Content-Encoding") == "gzip" {
		body, _ = gzip.NewReader(req.Body)
	}
	raw, _ := io.ReadAll(body)
	var data spans.TracesData
	if req.URL.Path != "/v1/traces" || proto.Unmarshal(raw, &data) != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	r.headers = req.Header.Clone()
	for _, rs := range data.ResourceSpans {
		r.resource = attributesOf(rs.Resource.Attributes)
		for _, scope := range rs.ScopeSpans {
			r.schema = scope.SchemaUrl
			r.spans = append(r.spans, scope.Spans...)
		}
	}
}

func attributesOf(attributes []*common.KeyValue) map[string]string {
	m := map[string]string{}
	for _, kv := range attributes {
		switch v := kv.Value.Value.(type) {
		case *common.AnyValue_StringValue:
			m[kv.Key] = v.StringValue
		case *common.AnyValue_IntValue:
			m[kv.Key] = fmt.Sprint(v.IntValue)
		case *common.AnyValue_BoolValue:
			m[kv.Key] = fmt.Sprint(v.BoolValue)
		}
	}
	return m
}

// tracedBench is a bench whose spans go to the receiver once flush is called.
func tracedBench(t *testing.T, r *receiver, service http.Handler, more ...string) (b *bench, flush func()) {
	b = newBench(t, service, append([]string{"OTEL_EXPORTER_OTLP_ENDPOINT=" + r.server.URL + "/"}, more...)...)
	if b.queue.service.tracer == nil {
		t.Fatal("traces are off")
	}
	b.queue.service.tracer.Start()
	closed := sync.OnceFunc(func() {
		b.queue.handlers.Wait()
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		b.queue.service.tracer.Close(ctx)
	})
	t.Cleanup(closed)
	return b, closed
}

const published = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"

// One message that fails once and is done then, a copy of it, and one that is rejected: the shape of their traces.
func TestTraceShape(t *testing.T) {
	r := newReceiver(t)
	var mu sync.Mutex
	var told []string
	answers := &fakeService{}
	b, flush := tracedBench(t, r, http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		mu.Lock()
		told = append(told, req.Header.Get("Traceparent")+" "+req.Header.Get("Tracestate"))
		mu.Unlock()
		answers.ServeHTTP(w, req)
	}), "OTEL_RESOURCE_ATTRIBUTES=deployment.environment.name=test%20bed,service.name=x", "OTEL_SERVICE_NAME=payments", "DEADLETTER_MODE=reject",
		"OTEL_EXPORTER_OTLP_HEADERS=api-key=a%20b", "OTEL_EXPORTER_OTLP_COMPRESSION=gzip")
	deliver := func(tag uint64, id, body string, headers broker.Table) {
		b.queue.receive(b.abortCtx, b.drainCtx, b.session, &broker.Delivery{
			DeliveryTag: tag, MessageId: id, CorrelationId: "c-1", Exchange: "shop", RoutingKey: "order.created", Body: []byte(body), Headers: headers,
		})
		b.settled(t, 1)
	}
	deliver(1, "a", "500 200", broker.Table{"traceparent": published, "tracestate": "vendor=1"})
	deliver(2, "a", "500 200", broker.Table{"traceparent": published})
	deliver(3, "b", "400", nil)
	flush()

	type shape struct {
		Name, Kind, Trace, Parent, Status string
		Attributes                        map[string]string
	}
	var got []shape
	parents := map[string]string{strings.Split(published, "-")[2]: "publisher"}
	slices.SortFunc(r.spans, func(a, b *spans.Span) int { return int(a.StartTimeUnixNano) - int(b.StartTimeUnixNano) })
	for i, s := range r.spans {
		parents[hex.EncodeToString(s.SpanId)] = fmt.Sprint("span ", i)
	}
	for _, s := range r.spans {
		one := shape{Name: s.Name, Kind: s.Kind.String(), Parent: parents[hex.EncodeToString(s.ParentSpanId)], Status: s.Status.GetMessage(), Attributes: attributesOf(s.Attributes)}
		if hex.EncodeToString(s.TraceId) == strings.Split(published, "-")[1] {
			one.Trace = "publisher's"
		}
		for _, varies := range []string{"url.full", "server.port"} {
			if _, ok := one.Attributes[varies]; ok {
				one.Attributes[varies] = "*"
			}
		}
		if s.EndTimeUnixNano < s.StartTimeUnixNano {
			t.Errorf("span %s ends before it begins", s.Name)
		}
		got = append(got, one)
	}
	consumer := func(trace, tag, id, size, outcome string, more ...string) shape {
		a := map[string]string{
			"messaging.system.name": "rabbitmq", "messaging.operation.name": "process", "messaging.operation.type": "process", "messaging.destination.name": "shop:order.created:orders",
			"rabbitmq.destination.routing_key": "order.created", "rabbitmq.message.delivery_tag": tag, "messaging.message.id": id,
			"messaging.message.conversation_id": "c-1", "messaging.message.body.size": size, "rabbitonce.outcome": outcome,
		}
		s := shape{Name: "process orders", Kind: "SPAN_KIND_CONSUMER", Trace: trace, Attributes: a}
		if trace != "" {
			s.Parent = "publisher"
		}
		for _, reason := range more {
			a["rabbitonce.dead_letter.reason"], a["error.type"], s.Status = reason, reason, "dead letter: "+reason
		}
		return s
	}
	post := func(trace, parent, attempt, status, outcome string) shape {
		a := map[string]string{
			"http.request.method": "POST", "url.full": "*", "server.address": "127.0.0.1", "server.port": "*", "http.response.status_code": status,
			"rabbitonce.attempt": attempt, "rabbitonce.outcome": outcome, "rabbitonce.outcome_unknown": "false",
		}
		if status != "200" {
			a["error.type"] = status
		}
		if attempt == "2" {
			a["http.request.resend_count"] = "1"
		}
		return shape{Name: "POST", Kind: "SPAN_KIND_CLIENT", Trace: trace, Parent: parent, Attributes: a}
	}
	want := []shape{
		consumer("publisher's", "1", "a", "7", "done"),
		post("publisher's", "span 0", "1", "500", "fail"),
		post("publisher's", "span 0", "2", "200", "done"),
		consumer("publisher's", "2", "a", "7", "duplicate"),
		consumer("", "3", "b", "3", "dead_letter", "rejected"),
		post("", "span 4", "1", "400", "reject"),
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("spans (-want +got):\n%s", diff)
	}
	if len(r.spans) == len(want) {
		for i, of := range []int{1, 2, 5} {
			s := r.spans[of]
			want := "00-" + hex.EncodeToString(s.TraceId) + "-" + hex.EncodeToString(s.SpanId) + "-01 "
			if of < 5 {
				want += "vendor=1"
			}
			if told[i] != want {
				t.Errorf("request %d was told %q, want %q", i, told[i], want)
			}
		}
	}
	if r.resource["service.name"] != "payments" || r.resource["deployment.environment.name"] != "test bed" || r.resource["service.version"] == "" || r.resource["telemetry.sdk.language"] != "go" {
		t.Errorf("resource %v", r.resource)
	}
	if r.schema != tracing.Conventions {
		t.Errorf("schema %q", r.schema)
	}
	if r.headers.Get("Api-Key") != "a b" || r.headers.Get("Content-Encoding") != "gzip" {
		t.Errorf("headers of the export %v", r.headers)
	}
}

// Where requests go is in the spans, without what is secret of it; a port that the URL leaves out is there, too.
func TestSpansShowNoCredentials(t *testing.T) {
	b := newBench(t, http.NotFoundHandler(), "FORWARD_URL=https://shop:secret@127.0.0.1/work?token=secret")
	got := map[string]string{}
	for _, a := range b.queue.service.spanTarget {
		got[string(a.Key)] = a.Value.String()
	}
	if strings.Contains(fmt.Sprint(got), "secret") || !strings.Contains(got["url.full"], "127.0.0.1/work") || got["server.address"] != "127.0.0.1" || got["server.port"] != "443" {
		t.Errorf("%v", got)
	}
}

// A publisher that does not sample has its wish, and the service hears of it; nothing is exported.
func TestAnUnsampledTraceIsPassedOn(t *testing.T) {
	r := newReceiver(t)
	told := make(chan string, 1)
	b, flush := tracedBench(t, r, http.HandlerFunc(func(_ http.ResponseWriter, req *http.Request) { told <- req.Header.Get("Traceparent") }))
	b.queue.receive(b.abortCtx, b.drainCtx, b.session, &broker.Delivery{
		DeliveryTag: 1, MessageId: "a", Headers: broker.Table{"traceparent": strings.TrimSuffix(published, "01") + "00"},
	})
	b.settled(t, 1)
	flush()
	if got := <-told; !strings.HasPrefix(got, published[:36]) || !strings.HasSuffix(got, "-00") {
		t.Errorf("traceparent %q", got)
	}
	if len(r.spans) > 0 {
		t.Errorf("%d spans were exported", len(r.spans))
	}
}

// Without traces the publisher's traceparent is forwarded unchanged.
func TestWithoutTracesTraceparentPassesThrough(t *testing.T) {
	told := make(chan string, 1)
	b := newBench(t, http.HandlerFunc(func(_ http.ResponseWriter, req *http.Request) { told <- req.Header.Get("Traceparent") }))
	b.queue.receive(b.abortCtx, b.drainCtx, b.session, &broker.Delivery{DeliveryTag: 1, MessageId: "a", Headers: broker.Table{"traceparent": published}})
	b.settled(t, 1)
	if got := <-told; got != published {
		t.Errorf("traceparent %q", got)
	}
}

// A receiver that is busy gets the spans later; one that is gone holds up no message and no shutdown.
func TestReceiverTroubles(t *testing.T) {
	r := newReceiver(t)
	r.refusals = 1
	ok := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
	b, flush := tracedBench(t, r, ok)
	b.deliver(1, "a", "")
	b.settled(t, 1)
	flush()
	if len(r.spans) != 2 {
		t.Errorf("%d spans after a refusal, want 2", len(r.spans))
	}

	gone := newReceiver(t)
	b, _ = tracedBench(t, gone, ok)
	gone.server.Close()
	for i := range 20 {
		b.deliver(uint64(i+1), fmt.Sprint(i), "")
	}
	b.settled(t, 20)
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	began := time.Now()
	b.queue.service.tracer.Close(ctx)
	if took := time.Since(began); took > 5*time.Second {
		t.Errorf("closing took %v", took)
	}
}
