package delivery

import (
	"context"
	"errors"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/session"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/pipeline/message"
	"rabbitonce/proxy/pipeline/rescue"
	"rabbitonce/proxy/pipeline/retry"
)

// A shutdown, a pause, an outage of the service and the end of the session all interrupt a delivery by ending its
// drainCtx:
//
//   - A request in flight continues, and its outcome is recorded. A success is acked if the session is still open.
//   - At shutdown, abortCtx finally cuts that request off. Its outcome is recorded as unknown (unknown.go).
//   - A claim under which nothing was sent is released, so it uses up no attempt.
//   - A dead letter that is being published gets two more seconds for its confirm. Without a confirm, the message's
//     next consumer publishes the dead letter.
//   - A move to a wait queue that has begun gets up to five more seconds, unless the message can expire.
//   - Every other wait ends, and the delivery is requeued, unless returnToBroker finds a requeue unsafe. Under
//     ORDERING, a pause holds the delivery instead.

// returnToBroker decides how an interrupted delivery leaves this process. Usually it is requeued. If a requeue could
// lose the message or make it a dead letter, it is moved to a wait queue and acked instead.
func (d *Deliverer) returnToBroker(abortCtx, drainCtx context.Context, m *message.Message) message.Next {
	if m.Position.MayLackBody() {
		return message.Requeue() // a copy would need the body
	}

	interruption := context.Cause(drainCtx)
	moved := false

	switch {
	case m.Expiry == message.ExpiryBegun: // work has begun on a message that can expire
		moved = d.Rescuer.Rescue(abortCtx, m, interruption)
	case d.shouldMove(m, interruption), d.wouldRaiseDoubt(drainCtx, m):
		ctx, cancel := context.WithTimeout(context.Background(), rescue.PublishTimeout) // outlasts abortCtx
		defer cancel()
		moved = d.Waits.Move(ctx, m, config.ReturnStep) == nil
	}

	if moved {
		return message.Ack(message.Moved)
	}
	return message.Requeue()
}

// shouldMove reports whether an interrupted delivery should be replaced by a copy rather than requeued.
func (d *Deliverer) shouldMove(m *message.Message, interruption error) bool {
	if errors.Is(interruption, session.ErrEnded) {
		return false // the broker has already taken the delivery back
	}
	if errors.Is(interruption, message.ErrConsumerTimeout) {
		return true // a delivery that has waited this long leaves through a wait queue
	}
	if errors.Is(interruption, retry.ErrBrakeChanged) && m.Unclaimed.Attempts > 0 {
		return true // only a copy keeps the count of these attempts
	}

	nearDeliveryLimit := !d.Guard.Verdict().Source.DeliveryLimit().MayReturn(broker.DeliveryCount(m.Delivery))
	followsJobInSourceQueue := m.Job.Following && !m.Job.InWorkQueue // a requeue could put it behind the backlog
	return nearDeliveryLimit || followsJobInSourceQueue
}
