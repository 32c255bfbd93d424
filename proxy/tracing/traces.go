package tracing

import (
	"context"
	"log/slog"
	"net"
	"net/url"
	"strconv"
	"strings"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"rabbitonce/forward"
	brokerpkg "rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
)

// Tracer makes a span of each delivery, from its arrival to its settlement, and one of each POST, which the service is told
// in traceparent. A delivery's span belongs to the trace that the publisher's traceparent names. The attributes are those of
// the conventions for RabbitMQ (https://opentelemetry.io/docs/specs/semconv/messaging/rabbitmq/) and HTTP clients, and a few
// of our own. Spans leave in the background; when there are too many they are dropped, and no message waits for them.
//
// A nil traces makes no spans. Safe for concurrent use between start and close.
type Tracer struct {
	provider *sdk.TracerProvider
	tracer   trace.Tracer
	uploader *traceUploader
	exporter *otlptrace.Exporter
}

// conventions are those that the names of attributes follow. A receiver translates them by it.
const Conventions = "https://opentelemetry.io/schemas/1.45.0"

// New returns nil when traces are off.
func New(cfg *config.Traces, version string, log *slog.Logger) *Tracer {
	settings, err := cfg.Settings()
	if settings == nil || err != nil { // the configuration's warnings tell
		return nil
	}
	uploader := newTraceUploader(settings, version, log)
	t := &Tracer{uploader: uploader, exporter: otlptrace.NewUnstarted(uploader)}
	about, err := resource.New(context.Background(), resource.WithTelemetrySDK(),
		resource.WithAttributes(append(settings.Attributes, attribute.String("service.version", version))...))
	if err != nil { // no detector that is used here fails
		about = resource.NewSchemaless(settings.Attributes...)
	}
	t.provider = sdk.NewTracerProvider(sdk.WithSampler(settings.Sampler), sdk.WithResource(about))
	t.tracer = t.provider.Tracer("rabbitonce", trace.WithInstrumentationVersion(version), trace.WithSchemaURL(Conventions))
	return t
}

// start begins to export. It is called before the first delivery.
func (t *Tracer) Start() {
	if t != nil {
		_ = t.exporter.Start(context.Background()) // only an exporter that was started before fails
		t.provider.RegisterSpanProcessor(sdk.NewBatchSpanProcessor(t.exporter))
	}
}

// close exports what is left, for as long as ctx lives.
func (t *Tracer) Close(ctx context.Context) {
	if t != nil {
		_ = t.provider.Shutdown(ctx) // the uploader logs what fails
		t.uploader.abandon()
	}
}

// traceFields carry a trace from one process to the next.
var traceFields = propagation.TraceContext{}

// StartDelivery begins the span of a delivery: nil when there are no traces.
func (t *Tracer) StartDelivery(queue string, m *brokerpkg.Delivery, broker string, received time.Time) trace.Span {
	if t == nil {
		return nil
	}
	sent := propagation.MapCarrier{}
	for _, name := range traceFields.Fields() {
		if text, ok := m.Headers[name].(string); ok {
			sent[name] = text
		}
	}
	attributes := []attribute.KeyValue{
		attribute.String("messaging.system.name", "rabbitmq"),
		attribute.String("messaging.operation.name", "process"),
		attribute.String("messaging.operation.type", "process"),
		attribute.String("messaging.destination.name", destinationName(m.Exchange, m.RoutingKey, queue)),
		attribute.Int64("rabbitmq.message.delivery_tag", int64(m.DeliveryTag)),
		attribute.Int("messaging.message.body.size", len(m.Body)),
	}
	for name, value := range map[string]string{
		"rabbitmq.destination.routing_key": m.RoutingKey, "messaging.message.id": m.MessageId, "messaging.message.conversation_id": m.CorrelationId,
	} {
		if value != "" {
			attributes = append(attributes, attribute.String(name, value))
		}
	}
	attributes = append(attributes, addressAttributes(broker)...)
	_, span := t.tracer.Start(traceFields.Extract(context.Background(), sent), "process "+queue,
		trace.WithSpanKind(trace.SpanKindConsumer), trace.WithTimestamp(received), trace.WithAttributes(attributes...))
	return span
}

// destinationName is exchange, routing key and queue, as far as each says something.
func destinationName(exchange, key, queue string) string {
	parts := []string{exchange, key, queue}[:0]
	if exchange != "" {
		parts = append(parts, exchange)
	}
	if key != "" && key != queue {
		parts = append(parts, key)
	}
	return strings.Join(append(parts, queue), ":")
}

// StartPost begins the span of a request and puts it into the request's headers: nil when there are no traces.
func (t *Tracer) StartPost(parent trace.Span, r *forward.Request, target []attribute.KeyValue) trace.Span {
	if t == nil || parent == nil {
		return nil
	}
	attributes := append([]attribute.KeyValue{
		attribute.String("http.request.method", "POST"), attribute.Int("rabbitonce.attempt", r.Attempt),
		attribute.Bool("rabbitonce.outcome_unknown", r.OutcomeUnknown),
	}, target...)
	if r.Attempt > 1 {
		attributes = append(attributes, attribute.Int("http.request.resend_count", r.Attempt-1))
	}
	ctx, span := t.tracer.Start(trace.ContextWithSpan(context.Background(), parent), "POST",
		trace.WithSpanKind(trace.SpanKindClient), trace.WithAttributes(attributes...))
	for _, name := range traceFields.Fields() {
		delete(r.Headers, name)
	}
	into := propagation.MapCarrier{}
	traceFields.Inject(ctx, into)
	if r.Headers == nil {
		r.Headers = map[string]any{}
	}
	for name, value := range into {
		r.Headers[name] = value
	}
	return span
}

// EndPost ends the span of a request.
func EndPost(span trace.Span, res forward.Result) {
	if span == nil {
		return
	}
	span.SetAttributes(attribute.String("rabbitonce.outcome", res.Outcome.String()))
	if res.Status != 0 {
		span.SetAttributes(attribute.Int("http.response.status_code", res.Status))
	}
	switch {
	case res.Err != nil:
		span.SetAttributes(attribute.String("error.type", res.Outcome.String()))
		span.SetStatus(codes.Error, res.Err.Error())
	case res.Status >= 400:
		span.SetAttributes(attribute.String("error.type", strconv.Itoa(res.Status)))
		span.SetStatus(codes.Error, "")
	}
	span.End()
}

// spanTarget is where the requests of a queue go, for their spans: without credentials and query.
func SpanTarget(address, shown string) []attribute.KeyValue {
	all := []attribute.KeyValue{attribute.String("url.full", shown)}
	u, err := url.Parse(address)
	if err != nil || u.Host == "" {
		return all
	}
	address = u.Host
	if u.Port() == "" {
		address = net.JoinHostPort(u.Hostname(), map[string]string{"http": "80", "https": "443"}[u.Scheme])
	}
	return append(all, addressAttributes(address)...)
}

// addressAttributes name a server by its host:port; there are none of an address that is not known.
func addressAttributes(address string) []attribute.KeyValue {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil
	}
	number, _ := strconv.Atoi(port)
	return []attribute.KeyValue{attribute.String("server.address", host), attribute.Int("server.port", number)}
}
