package republish

import (
	"rabbitonce/dedup"
	"rabbitonce/proxy/broker"
)

// Headers of dead letters.
const HeaderPrefix = "x-rabbitonce-"

func Envelope(d *broker.Delivery) dedup.Envelope {
	return dedup.Envelope{
		MessageID: d.MessageId, CorrelationID: d.CorrelationId, Type: d.Type,
		Exchange: d.Exchange, RoutingKey: d.RoutingKey, Headers: d.Headers, Body: d.Body,
	}
}
