package check

import (
	"context"
	"errors"

	"rabbitonce/forward"
	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/internal/batchcodec"
)

// postDryBatch sends a list of one message, and reports whether the service has answered with a list.
func postDryBatch(ctx context.Context, subject about, client *forward.Client, r *forward.Request) (finding, forward.Result) {
	sender := batchcodec.Sender{Poster: client}
	whole, each := sender.Send(ctx, []*forward.Request{r})
	res := each[0]
	switch f := judgeDryRequest(subject, res); {
	case errors.Is(res.Err, batchcodec.ErrNotListed):
		return subject.fail("the handler does not understand batches: "+answer.ErrText(res.Err), batchcodec.Remedy), whole
	case whole.Outcome != forward.Done:
		f.Message = "not known whether the handler understands batches: " + f.Message
		if whole.Outcome == forward.Fail || whole.Outcome == forward.Reject {
			f.Remedy = batchcodec.OrUnset + f.Remedy
		}
		return f, whole
	case res.Outcome == forward.Done:
		return subject.ok("the handler understands batches: it listed the dry request's message as done"), whole
	}
	return subject.warn("the handler understands batches, but listed the dry request's message as "+res.Outcome.String(),
		"send a body that the service accepts, or look at its log"), whole
}
