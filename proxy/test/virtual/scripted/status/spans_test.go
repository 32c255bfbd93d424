package status

import (
	"cmp"
	"compress/gzip"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
	common "go.opentelemetry.io/proto/otlp/common/v1"
	spans "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/pipeline/telemetry/tracing"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

const (
	publishersTrace = "0af7651916cd43dd8448eb211c80319c"
	publishersSpan  = "b7ad6b7169203331"
	sampledParent   = "00-" + publishersTrace + "-" + publishersSpan + "-01"
)

// spanReceiver is an OTLP receiver on a real socket. It runs outside the bubble and keeps no connection, so that virtual time
// stands still only during an export.
type spanReceiver struct {
	setting string

	mu       sync.Mutex
	refusals int // the next requests that are answered 503
	spans    []*spans.Span
	about    map[string]string // the resource, the schema and some headers
}

func newSpanReceiver(t *testing.T, refusals int) *spanReceiver {
	r := &spanReceiver{refusals: refusals}
	server := httptest.NewServer(r)
	t.Cleanup(server.Close)
	r.setting = "OTEL_EXPORTER_OTLP_ENDPOINT=" + server.URL + "/"
	return r
}

func (r *spanReceiver) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	w.Header().Set("Connection", "close")
	body := io.Reader(request.Body)
	if request.Header.Get("Content-Encoding") == "gzip" {
		body, _ = gzip.NewReader(request.Body)
	}
	raw, _ := io.ReadAll(body)
	var data spans.TracesData
	if r.refusals--; r.refusals >= 0 || request.URL.Path != "/v1/traces" || proto.Unmarshal(raw, &data) != nil {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	for _, rs := range data.ResourceSpans {
		r.about = spanAttributes(rs.Resource.Attributes)
		r.about["key"], r.about["encoding"] = request.Header.Get("Api-Key"), request.Header.Get("Content-Encoding")
		for _, scope := range rs.ScopeSpans {
			r.about["schema"], r.spans = scope.SchemaUrl, append(r.spans, scope.Spans...)
		}
	}
}

// received returns the spans by their start, parents first.
func (r *spanReceiver) received() []*spans.Span {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.SortedFunc(slices.Values(r.spans), func(a, b *spans.Span) int {
		return cmp.Or(cmp.Compare(a.StartTimeUnixNano, b.StartTimeUnixNano), cmp.Compare(b.Kind, a.Kind))
	})
}

func spanAttributes(attributes []*common.KeyValue) map[string]string {
	all := map[string]string{}
	for _, kv := range attributes {
		switch v := kv.Value.Value.(type) {
		case *common.AnyValue_StringValue:
			all[kv.Key] = v.StringValue
		case *common.AnyValue_IntValue:
			all[kv.Key] = fmt.Sprint(v.IntValue)
		case *common.AnyValue_BoolValue:
			all[kv.Key] = fmt.Sprint(v.BoolValue)
		}
	}
	return all
}

type spanShape struct {
	Name, Parent, Status string
	Kind                 spans.Span_SpanKind
	InPublishersTrace    bool
	Attributes           map[string]string
}

func shapesOf(all []*spans.Span) (shapes []spanShape) {
	names := map[string]string{publishersSpan: "publisher"}
	for i, s := range all {
		names[fmt.Sprintf("%x", s.SpanId)] = fmt.Sprint("span ", i)
		shapes = append(shapes, spanShape{
			s.Name, names[fmt.Sprintf("%x", s.ParentSpanId)], s.Status.GetMessage(), s.Kind,
			fmt.Sprintf("%x", s.TraceId) == publishersTrace, spanAttributes(s.Attributes),
		})
	}
	return shapes
}

func deliverySpan(parent, tag, id, outcome, reason string) spanShape {
	s := spanShape{"process orders", parent, "", spans.Span_SPAN_KIND_CONSUMER, parent != "", map[string]string{
		"messaging.system.name": "rabbitmq", "messaging.operation.name": "process", "messaging.operation.type": "process",
		"messaging.destination.name": "shop:order.created:orders", "rabbitmq.destination.routing_key": "order.created",
		"rabbitmq.message.delivery_tag": tag, "messaging.message.id": id, "messaging.message.conversation_id": "c-1",
		"messaging.message.body.size": "4", "server.address": "broker", "server.port": "5672", "rabbitonce.outcome": outcome,
	}}
	if reason != "" {
		s.Attributes["rabbitonce.dead_letter.reason"], s.Attributes["error.type"], s.Status = reason, reason, "dead letter: "+reason
	}
	return s
}

func requestSpan(parent, attempt, status, outcome string, more map[string]string) spanShape {
	s := spanShape{"POST", parent, "", spans.Span_SPAN_KIND_CLIENT, parent == "span 0", map[string]string{
		"http.request.method": "POST", "url.full": "http://service:8080/work", "server.address": "service", "server.port": "8080",
		"http.response.status_code": status, "rabbitonce.attempt": attempt, "rabbitonce.outcome": outcome, "rabbitonce.outcome_unknown": "false",
	}}
	maps.Copy(s.Attributes, more)
	return s
}

func TestSpansOfARetryADuplicateAndADeadLetter(t *testing.T) {
	receiver := newSpanReceiver(t, 0)
	world.Run(t, world.Options{}.With(world.Fails500), func(_ *testing.T, w *world.World) {
		w.Script("a", story.RepliesWith(500, 200)...)
		w.Script("b", world.Reply{Status: 400})
		r := w.Start("first", receiver.setting, "OTEL_SERVICE_NAME=payments", "OTEL_EXPORTER_OTLP_HEADERS=api-key=a%20b",
			"OTEL_RESOURCE_ATTRIBUTES=deployment.environment.name=test%20bed,service.name=x", "OTEL_EXPORTER_OTLP_COMPRESSION=gzip",
			"FORWARD_URL=http://shop:secret@service:8080/work?token=secret")
		for _, d := range []broker.Delivery{
			{MessageId: "a", Headers: amqp.Table{"traceparent": sampledParent, "tracestate": "vendor=1"}},
			{MessageId: "a", Headers: amqp.Table{"traceparent": sampledParent}},
			{MessageId: "b"},
		} {
			d.Exchange, d.RoutingKey, d.CorrelationId, d.Body = "shop", "order.created", "c-1", []byte("body")
			w.PublishTo(world.Queue, republish.DelayedCopy(&d, time.Now()))
			time.Sleep(3 * time.Second)
		}
		r.Stop()
		all := receiver.received()
		w.Want("spans", shapesOf(all), []spanShape{
			deliverySpan("publisher", "1", "a", "done", ""),
			requestSpan("span 0", "1", "500", "fail", map[string]string{"error.type": "500"}),
			requestSpan("span 0", "2", "200", "done", map[string]string{"http.request.resend_count": "1"}),
			deliverySpan("publisher", "2", "a", "duplicate", ""),
			deliverySpan("", "3", "b", "dead_letter", "rejected"),
			requestSpan("span 4", "1", "400", "reject", map[string]string{"error.type": "400"}),
		})
		for i, request := range w.Requests() {
			s, state := all[[]int{1, 2, 5}[i]], []string{"vendor=1", "vendor=1", ""}[i]
			w.Want("trace headers", request.Header.Get("Traceparent")+request.Header.Get("Tracestate"), fmt.Sprintf("00-%x-%x-01%s", s.TraceId, s.SpanId, state))
			w.Want("the end of the span", time.Unix(0, int64(s.EndTimeUnixNano)).After(request.Ended), true)
		}
		for name, want := range map[string]string{
			"service.name": "payments", "deployment.environment.name": "test bed", "service.version": "simulated", "telemetry.sdk.language": "go",
			"schema": tracing.Conventions, "key": "a b", "encoding": "gzip",
		} {
			w.Want(name, receiver.about[name], want)
		}
	})
}

// The last spans leave only with the shutdown.
func TestATraceContinuesThroughAWaitQueueIntoTheDeadLetter(t *testing.T) {
	receiver := newSpanReceiver(t, 0)
	world.Run(t, world.Options{}.With(world.Fails500), func(_ *testing.T, w *world.World) {
		w.Script("a", world.Reply{Status: 500})
		r := w.Start("first", strings.Replace(receiver.setting, "OTLP_", "OTLP_TRACES_", 1)+"v1/traces", "RETRY_BACKOFF=32s", "RETRY_MAX_ATTEMPTS=2")
		w.PublishTo(world.Queue, amqp.Publishing{MessageId: "a", Headers: amqp.Table{"traceparent": sampledParent}})
		w.Await("the dead letter", func() bool { return len(w.Broker.Messages(world.DeadLetterQueue)) > 0 })
		r.Stop()
		var got []string
		for _, s := range shapesOf(receiver.received()) {
			got = append(got, fmt.Sprint(s.Name, " ", s.InPublishersTrace))
		}
		w.Want("spans in the trace", got, []string{"process orders true", "POST true", "process orders true", "POST true"})
		w.WantText("the dead letter's trace", fmt.Sprint(w.Broker.Messages(world.DeadLetterQueue)[0].Headers["traceparent"]), publishersTrace)
	})
}

func TestATraceThatIsNotRecordedIsPassedOn(t *testing.T) {
	receiver := newSpanReceiver(t, 0)
	for setting, parent := range map[string]string{receiver.setting: strings.TrimSuffix(sampledParent, "1") + "0", "OTEL_SDK_DISABLED=": sampledParent} {
		world.RunSerially(t, world.Options{}, func(_ *testing.T, w *world.World) {
			w.Start("first", setting)
			w.PublishTo(world.Queue, amqp.Publishing{MessageId: "a", Headers: amqp.Table{"traceparent": parent}})
			time.Sleep(time.Minute)
			got, want := strings.Split(w.Requests()[0].Header.Get("Traceparent"), "-"), strings.Split(parent, "-")
			if setting == receiver.setting {
				want[2] = got[2] // the span of the request
			}
			w.Want("traceparent", got, want)
			w.Want("spans", len(receiver.received()), 0)
		})
	}
}

func TestABusyReceiverGetsSpansLaterAndHoldsUpNothing(t *testing.T) {
	for refusals, want := range map[int]int{1: 40, 1000: 0} {
		receiver := newSpanReceiver(t, refusals)
		world.RunCase(t, fmt.Sprint(refusals, " refusals"), world.Options{}, func(_ *testing.T, w *world.World) {
			r := w.Start("first", receiver.setting)
			w.Publish(world.IDs("m", 20)...)
			w.Until(time.Second)
			w.WantSettled()
			w.Until(7 * time.Second)
			w.WantDuration("the end", r.Stop(), "7s..8s")
			w.Want("spans", len(receiver.received()), want)
		})
	}
}

func TestATraceparentOfBytesContinuesTheTrace(t *testing.T) {
	receiver := newSpanReceiver(t, 0)
	for _, setting := range []string{receiver.setting, "OTEL_SDK_DISABLED="} {
		world.RunSerially(t, world.Options{}, func(_ *testing.T, w *world.World) {
			w.Start("first", setting)
			w.PublishTo(world.Queue, amqp.Publishing{MessageId: "a", Headers: amqp.Table{"traceparent": []byte(sampledParent)}})
			time.Sleep(time.Second)

			w.WantText("traceparent", w.Requests()[0].Header.Get("Traceparent"), publishersTrace)
		})
	}
}

func TestASpanHasTheMethodOfItsRequest(t *testing.T) {
	receiver := newSpanReceiver(t, 0)
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		r := w.Start("first", receiver.setting, "FORWARD_METHOD=PUT")
		w.Publish("a")
		time.Sleep(3 * time.Second)
		r.Stop()

		request := shapesOf(receiver.received())[1]
		w.Want("name", request.Name, "PUT")
		w.Want("method", request.Attributes["http.request.method"], "PUT")
	})
}

func TestEachMessageOfABatchHasItsTrace(t *testing.T) {
	receiver := newSpanReceiver(t, 0)
	story.RunBatches(t, "spans", story.BatchOptions(receiver.setting), func(w *world.World, r *world.Replica) {
		story.ListOutcomes(w, "b=reject")
		traced := world.Message("b")
		traced.Headers = amqp.Table{"traceparent": sampledParent}
		story.PublishTogether(w, "a")
		w.PublishTo(world.Queue, traced)
		time.Sleep(time.Minute)
		r.Stop()
		var got []string
		for _, s := range receiver.received() {
			if attributes := spanAttributes(s.Attributes); attributes["messaging.batch.message_count"] == "2" {
				got = append(got, fmt.Sprintf("00-%x-%x-01 %s", s.TraceId, s.SpanId, attributes["rabbitonce.outcome"]))
			}
		}
		entries := story.EntriesOf(w.Requests()[2])
		want := []string{fmt.Sprint(entries[0].Headers["traceparent"], " done"), fmt.Sprint(entries[1].Headers["traceparent"], " reject")}
		w.Want("spans", slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want)))
		w.WantText("the trace of b", want[1], publishersTrace)
	})
}
