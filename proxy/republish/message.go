package republish

import (
	"rabbitonce/dedup/id"
	"rabbitonce/proxy/broker"
)

// Headers of dead letters.
const HeaderPrefix = "x-rabbitonce-"

func Envelope(d *broker.Delivery) id.Envelope {
	return id.Envelope{
		MessageID: d.MessageId, CorrelationID: d.CorrelationId, Type: d.Type,
		Exchange: d.Exchange, RoutingKey: d.RoutingKey, Headers: d.Headers, Body: d.Body,
	}
}
