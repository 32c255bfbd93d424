package redrive

import (
	"maps"
	"math"
	"slices"

	"rabbitonce/dedup"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/pipeline"
	"rabbitonce/proxy/republish"
)

// letterHeaders are the names that a letter can carry, from one that carries all of them.
func letterHeaders() []string {
	m := &broker.Delivery{Expiration: "60000", UserId: "guest"}
	full := pipeline.DeadLetterInfo{Reason: dedup.ReasonRejected, DeadID: "0123456789abcdef", Status: 400, Problem: "why", Response: []byte("what")}
	sent, _ := pipeline.ComposeDeadLetter("orders", m, full, math.MaxInt)
	return append(slices.Collect(maps.Keys(sent.Headers)), republish.HeaderPrefix+"left-out")
}
