package resolve

import (
	"context"
	"errors"

	"rabbitonce/forward"
	"rabbitonce/proxy/pipeline/delivery"
	"rabbitonce/proxy/pipeline/service"
)

// Lookup is the delivery.Resolver that asks FORWARD_LOOKUP_URL.
type Lookup struct {
	Service      *service.Service
	ReadsOwnItem bool // see forward.LooksUpOwnItem
}

// Resolve asks the service whether the work for the message's ID was done.
func (l Lookup) Resolve(ctx, _ context.Context, question delivery.Question) (forward.Finding, error) {
	finding, err := l.Service.Lookup(ctx, question.Message.ID.Value)
	if finding == forward.FoundDone && l.ReadsOwnItem {
		return leaveToOperator(question, errors.New(forward.OwnItemProblem))
	}
	return finding, err
}

// Provisional is usually false: with "never done", the service promises that no earlier request is still running.
// A lookup of the request's own item promises nothing, so the doubt must outlast its answer and an operator's redrive.
func (l Lookup) Provisional() bool { return l.ReadsOwnItem }
