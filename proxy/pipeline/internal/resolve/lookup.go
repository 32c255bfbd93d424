package resolve

import (
	"context"

	"rabbitonce/forward"
	"rabbitonce/proxy/pipeline/internal/delivery"
	"rabbitonce/proxy/pipeline/internal/service"
)

// Lookup is the delivery.Resolver that asks FORWARD_LOOKUP_URL.
type Lookup struct {
	Service *service.Service
}

// Resolve asks the service whether the work for the message's ID was done.
func (l Lookup) Resolve(ctx, _ context.Context, question delivery.Question) (forward.Finding, error) {
	return l.Service.Lookup(ctx, question.Message.ID.Value)
}

// Provisional is false: with "never done", the service promises that no earlier request is still running.
func (Lookup) Provisional() bool { return false }
