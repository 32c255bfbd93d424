package check

import (
	"context"

	"rabbitonce/forward"
	"rabbitonce/forward/batchcodec"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/status/hint"
)

// postDryBatch sends the dry request as a batch of one message, and judges whether the handler understands batches:
// it must answer with a list of outcomes. The returned result is that of the whole request.
func postDryBatch(
	ctx context.Context, subject findingSubject, client *forward.Client, setup hint.Setup, request *forward.Request,
) (finding, forward.Result) {
	sender := batchcodec.Sender{Poster: client}
	batch, entries := sender.Send(ctx, []*forward.Request{request})
	return judgeDryBatch(subject, setup, batch, entries[0]), batch
}

// judgeDryBatch turns the result of a test batch (--dry-request) into a finding. batch is the result of the whole
// request, and entry is the result of its only message.
func judgeDryBatch(subject findingSubject, setup hint.Setup, batch, entry forward.Result) finding {
	if entry.Why == forward.WhyNotListed {
		return subject.fail("the handler does not understand batches: "+output.ErrText(entry.Err), batchcodec.NotListedRemedy)
	}

	if batch.Outcome != forward.Done {
		verdict := judgeDryRequest(subject, setup, entry)
		verdict.Message = "not known whether the handler understands batches: " + verdict.Message
		// A handler that expects single messages may have refused the batch's format.
		if batch.Outcome == forward.Fail || batch.Outcome == forward.Reject {
			verdict.Remedy = batchcodec.UnsetBatchHint + verdict.Remedy
		}
		return verdict
	}

	if entry.Outcome != forward.Done {
		message := "the handler understands batches, but listed the dry request's message as " + entry.Outcome.String()
		return subject.warn(message, "send a body that the service accepts, or look at its log")
	}
	return subject.ok("the handler understands batches: it listed the dry request's message as done")
}
