package redrive

import (
	"maps"
	"slices"

	"rabbitonce/dedup"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/publish"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/pipeline"
	"rabbitonce/proxy/republish"
)

// letterHeaders are the names that a letter can carry, from one that carries all of them.
func letterHeaders() []string {
	m := &pipeline.Message{Delivery: &broker.Delivery{Expiration: "60000", UserId: "guest"}}
	full := pipeline.DeadLetterInfo{Reason: dedup.ReasonRejected, DeadID: "0123456789abcdef", Status: 400, Problem: "why", Response: []byte("what")}
	q := &pipeline.Queue{Cfg: config.Queue{Name: "orders"}, Publisher: publish.New(&broker.Broker{})}
	sent, _ := q.Compose(m, full)
	return append(slices.Collect(maps.Keys(sent.Headers)), republish.HeaderPrefix+"left-out")
}
