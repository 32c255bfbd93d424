// Package service sends a queue's requests over a transport, and holds work back while the service is down.
package service

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/attribute"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/pipeline/internal/message"
	"rabbitonce/proxy/pipeline/internal/telemetry"
	"rabbitonce/proxy/republish"
	"rabbitonce/proxy/tracing"
)

// Service is that of one queue. It is safe for concurrent use.
type Service struct {
	Transport Transport // a feature may wrap it before the queue runs
	Gate      *flow.Gate
	InFlight  message.Requests

	cfg        *config.Queue
	journal    *telemetry.Telemetry
	tracer     *tracing.Tracer // nil without tracing
	spanTarget []attribute.KeyValue
}

// New returns a service whose gate is closed until it runs.
func New(cfg *config.Queue, log *slog.Logger, t Transport, j *telemetry.Telemetry, up prometheus.Gauge, tracer *tracing.Tracer) *Service {
	s := &Service{cfg: cfg, Transport: t, journal: j, tracer: tracer, spanTarget: tracing.SpanTarget(cfg.Forward.URL, t.Target())}
	s.Gate = flow.NewGate(flow.NewDependency("service", log.With("url", t.Target()), up), s.probe)
	s.Gate.Timeout += forward.LookupTimeout
	return s
}

// NewRequest builds the request of one attempt. It fails if FORWARD_BODY finds nothing to send.
func (s *Service) NewRequest(m *message.Message, attempt int, unknown bool) (*forward.Request, error) {
	body, contentType, err := s.cfg.Body.Extract(m.Body, m.ContentType, s.cfg.Forward.ContentType)
	if err != nil {
		return nil, err
	}
	var headers map[string]any
	if len(m.Headers) > 0 {
		headers = republish.PlainHeaders(m.Headers)
	}
	return &forward.Request{
		Queue: s.cfg.Name, Exchange: m.Exchange, RoutingKey: m.RoutingKey,
		IdempotencyKey: m.ID.Value, Attempt: attempt, OutcomeUnknown: unknown, Timeout: s.cfg.Forward.Timeout,
		MessageID: m.MessageId, CorrelationID: m.CorrelationId, Type: m.Type, AppID: m.AppId, ReplyTo: m.ReplyTo,
		ContentType: contentType, ContentEncoding: m.ContentEncoding,
		Timestamp: m.Timestamp, Priority: m.Priority, Redelivered: m.Redelivered,
		Headers: headers, Body: body,
	}, nil
}

// ErrLeaseLost ends a request whose claim may have passed to another holder. It says nothing about the service.
var ErrLeaseLost = errors.New("the lease of the claim was lost")

// Post sends and measures one request. It closes the gate if the service is unreachable.
func (s *Service) Post(abortCtx context.Context, m *message.Message, req *forward.Request) forward.Result {
	span := s.tracer.StartPost(m.Span, req, s.spanTarget)
	m.Request = message.Request{ID: m.ID.Value, Since: time.Now(), Attempt: req.Attempt}
	s.InFlight.Add(&m.Request)
	res := s.Transport.Post(abortCtx, req)
	tracing.EndPost(span, res)
	s.journal.CountRequest(res.Outcome, time.Since(m.Request.Since))
	s.InFlight.Remove(&m.Request)
	s.noteResult(abortCtx, m, res)
	return res
}

func (s *Service) noteResult(abortCtx context.Context, m *message.Message, res forward.Result) {
	if res.Outcome != forward.Unreachable {
		m.MarkBegun()
	} else if abortCtx.Err() == nil && !errors.Is(res.Err, ErrLeaseLost) {
		s.Gate.Close(res.Err)
	}
}

// probe checks that the service accepts requests and that its lookups can be trusted.
func (s *Service) probe(ctx context.Context) error {
	connectCtx, cancel := context.WithTimeout(ctx, flow.ProbeTimeout)
	defer cancel()
	if err := s.Transport.Probe(connectCtx); err != nil {
		return err
	}
	return s.Transport.ProbeLookup(ctx, UnknownID())
}

// UnknownID returns a message ID that no service has seen.
func UnknownID() string { return "rabbitonce-" + dedup.NewDeadID() }
