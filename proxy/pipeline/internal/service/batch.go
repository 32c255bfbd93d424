package service

import (
	"context"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"

	"rabbitonce/forward"
	"rabbitonce/proxy/pipeline/internal/message"
	"rabbitonce/proxy/tracing"
)

// Passenger is one message of a shared request, with the request that it would have alone.
type Passenger struct {
	Message *message.Message
	Request *forward.Request
}

// SendTogether makes one request for several messages. It returns the result of the request, and that of each message.
type SendTogether func(ctx context.Context, messages []*forward.Request) (whole forward.Result, each []forward.Result)

// PostTogether is Post for a shared request. It is listed and measured once, but each message gets a span in its own trace.
func (s *Service) PostTogether(abortCtx context.Context, all []Passenger, send SendTogether) (whole forward.Result, each []forward.Result) {
	requests, spans := make([]*forward.Request, len(all)), make([]trace.Span, len(all))
	for i, p := range all {
		if requests[i], spans[i] = p.Request, s.tracer.StartPost(p.Message.Span, p.Request, s.spanTarget); spans[i] != nil {
			spans[i].SetAttributes(attribute.Int("messaging.batch.message_count", len(all)))
		}
	}
	listed := &message.Request{ID: all[0].Message.ID.Value, Since: time.Now(), Attempt: requests[0].Attempt, Others: len(all) - 1}
	s.InFlight.Add(listed)
	whole, each = send(abortCtx, requests)
	s.journal.CountSharedRequest(each, time.Since(listed.Since))
	s.InFlight.Remove(listed)
	for i, p := range all {
		tracing.EndPost(spans[i], each[i])
		s.noteResult(abortCtx, p.Message, each[i])
	}
	return whole, each
}
