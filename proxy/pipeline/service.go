package pipeline

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"go.opentelemetry.io/otel/attribute"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/republish"
	"rabbitonce/proxy/table/resolver"
	"rabbitonce/proxy/tracing"
)

// service makes a queue's HTTP requests: POSTs, lookups and probes.
type service struct {
	cfg        *config.Queue
	client     *forward.Client
	gate       *flow.Gate
	metrics    *queueMetrics
	tracer     *tracing.Tracer // nil without tracing
	spanTarget []attribute.KeyValue
	inFlight   Requests
	table      *resolver.Resolver // nil unless FORWARD_ON_UNKNOWN is table
}

func newService(cfg *config.Queue, log *slog.Logger, metrics *queueMetrics, tracer *tracing.Tracer) (*service, error) {
	client, err := forward.New(cfg.Forward, cfg.Name)
	if err != nil {
		return nil, err
	}
	client.SetLogger(log)
	gate := flow.NewGate(flow.NewDependency("service", log.With("url", client.Target()), metrics.serviceUp), probeService(client))
	gate.Timeout += forward.LookupTimeout
	target := tracing.SpanTarget(cfg.Forward.URL, client.Target())
	return &service{cfg: cfg, client: client, gate: gate, metrics: metrics, tracer: tracer, spanTarget: target}, nil
}

// newRequest builds the request of one attempt. If FORWARD_BODY finds nothing to send, it returns nil and a reject.
func (s *service) newRequest(m *message, attempt int, unknown bool) (*forward.Request, forward.Result) {
	body, contentType, err := s.cfg.Body.Extract(m.Body, m.ContentType, s.cfg.Forward.ContentType)
	if err != nil {
		return nil, forward.Result{Outcome: forward.Reject, Err: err}
	}
	var headers map[string]any
	if len(m.Headers) > 0 {
		headers = republish.PlainHeaders(m.Headers)
	}
	return &forward.Request{
		Queue: s.cfg.Name, Exchange: m.Exchange, RoutingKey: m.RoutingKey,
		IdempotencyKey: m.id.Value, Attempt: attempt, OutcomeUnknown: unknown, Timeout: s.cfg.Forward.Timeout,
		MessageID: m.MessageId, CorrelationID: m.CorrelationId, Type: m.Type, AppID: m.AppId, ReplyTo: m.ReplyTo,
		ContentType: contentType, ContentEncoding: m.ContentEncoding,
		Timestamp: m.Timestamp, Priority: m.Priority, Redelivered: m.Redelivered,
		Headers: headers, Body: body,
	}, forward.Result{}
}

// post sends and measures one request. It closes the gate if the service is unreachable.
func (s *service) post(abortCtx context.Context, m *message, req *forward.Request) forward.Result {
	span := s.tracer.StartPost(m.span, req, s.spanTarget)
	m.request = Request{ID: m.id.Value, Since: time.Now(), Attempt: req.Attempt}
	s.inFlight.Add(&m.request)
	res := s.client.Post(abortCtx, req)
	tracing.EndPost(span, res)
	s.metrics.requests[res.Outcome].Observe(time.Since(m.request.Since).Seconds())
	s.inFlight.Remove(&m.request)
	if res.Outcome != forward.Unreachable {
		m.markBegun()
	}
	if res.Outcome == forward.Unreachable && abortCtx.Err() == nil && !errors.Is(res.Err, errLeaseLost) {
		s.gate.Close(res.Err)
	}
	return res
}

// probeService checks that the service accepts requests and that its lookups can be trusted.
func probeService(client *forward.Client) func(context.Context) error {
	return func(ctx context.Context) error {
		connectCtx, cancel := context.WithTimeout(ctx, flow.ProbeTimeout)
		defer cancel()
		if err := client.Probe(connectCtx); err != nil {
			return err
		}
		return client.ProbeLookup(ctx, UnknownID())
	}
}

// UnknownID returns a message ID that no service has seen.
func UnknownID() string { return "rabbitonce-" + dedup.NewDeadID() }
