package pipeline

import (
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"

	"rabbitonce/dedup"
)

// dead notes why a message was given up.
func (m *Message) dead(reason dedup.Reason) {
	if m.span != nil {
		m.span.SetAttributes(attribute.String("rabbitonce.dead_letter.reason", reason.String()), attribute.String("error.type", reason.String()))
		m.span.SetStatus(codes.Error, "dead letter: "+reason.String())
	}
}

// spanEnds ends the span of a delivery.
func (m *Message) spanEnds(end fate) {
	if m.span != nil {
		m.span.SetAttributes(attribute.String("rabbitonce.outcome", end.String()))
		m.span.End()
	}
}
