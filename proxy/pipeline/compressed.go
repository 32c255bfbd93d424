package pipeline

import (
	"context"
	"errors"

	"rabbitonce/dedup"
	"rabbitonce/proxy/broker/publish"
	"rabbitonce/proxy/republish"
)

// publishToFit publishes a dead letter, compressed if the broker refuses its size. If that does not help, it returns the first refusal.
func (d *deadLetters) publishToFit(drainCtx context.Context, m *message, info DeadLetterInfo) error {
	o := d.oversized
	refusal := d.publishOnce(drainCtx, m, info)
	if !errors.Is(refusal, publish.ErrTooLarge) || o.trying.Load() == m { // compression has been tried
		return refusal
	}
	o.compressing.Lock()
	defer o.compressing.Unlock()
	if drainCtx.Err() != nil {
		return context.Cause(drainCtx)
	}
	compressed := republish.Compress(m.Delivery, int(min(o.memory.LargestBody()/4, int64(len(m.Body)))))
	if compressed == nil {
		return refusal
	}
	err := d.publishOnce(drainCtx, &message{Delivery: compressed, id: m.id}, info)
	if errors.Is(err, publish.ErrTooLarge) {
		return refusal
	}
	if err == nil {
		d.log.Warn("a dead letter was too large for the broker and was compressed: raise max_message_size before you redrive it",
			"id", m.logID(), "bytes", len(m.Body))
	}
	return err
}

// returnCompressed sends back a compressed dead letter that another tool has moved to the source queue. Its ID and fingerprint
// could differ from the original's, so it gets no claim. It keeps the token that reopens its record.
func (d *deadLetters) returnCompressed(drainCtx context.Context, m *message) result {
	deadID, _ := m.Headers[republish.HeaderPrefix+"dead-id"].(string)
	return d.publish(drainCtx, m, DeadLetterInfo{
		Reason: dedup.ReasonRejected, DeadID: deadID, keepRecord: true,
		Problem: "this dead letter was moved back with its body still compressed: put it back with rabbitonce redrive",
	})
}
