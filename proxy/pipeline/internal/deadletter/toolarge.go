package deadletter

import (
	"context"
	"errors"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/publish"
	"rabbitonce/proxy/broker/session"
	"rabbitonce/proxy/pipeline/internal/message"
	"rabbitonce/proxy/republish"
)

// maxTrying ends the tries of a dead letter in time for its session to requeue the delivery.
const maxTrying = session.AsideTime - time.Minute

// publishToFit publishes a dead letter, compressed if the broker refuses its size. If that does not help, it returns the first refusal.
func (p *Publisher) publishToFit(drainCtx context.Context, m *message.Message, l message.DeadLetter) error {
	refusal := p.publishOnce(drainCtx, m, l)
	if !errors.Is(refusal, publish.ErrTooLarge) || p.Oversized.Trying.Load() == m { // compression has been tried
		return refusal
	}
	p.compressing.Lock()
	defer p.compressing.Unlock()
	if drainCtx.Err() != nil {
		return context.Cause(drainCtx)
	}
	compressed := republish.Compress(m.Delivery, int(min(p.Oversized.Memory.LargestBody()/4, int64(len(m.Body)))))
	if compressed == nil {
		return refusal
	}
	err := p.publishOnce(drainCtx, &message.Message{Delivery: compressed, ID: m.ID}, l)
	if errors.Is(err, publish.ErrTooLarge) {
		return refusal
	}
	if err == nil {
		p.Log.Warn("a dead letter was too large for the broker and was compressed: raise max_message_size before you redrive it",
			"id", m.LogID(), "bytes", len(m.Body))
	}
	return err
}

// tooLarge decides what follows when even compression does not help. Again means that the dead letter is tried again.
func (p *Publisher) tooLarge(m *message.Message, l message.DeadLetter, err error) message.Next {
	// The limit does not apply to what the broker dead-letters itself. It does apply to a copy with the original key.
	verdict := p.Guard.Verdict()
	if p.Keeper.Facts().DeadLetterExchange && rejectRefusal(verdict, m.Delivered) == nil {
		if needsCopy(verdict, m) {
			p.logUncheckedReject(verdict, m, err)
		}
		l.Problem, l.KeepRecord = err.Error(), true // in case the exchange routes it back
		return settle(message.KindReject, l)
	}
	setAside := message.Next{Kind: message.KindSetAside, Outcome: message.Returned}
	if trying := &p.Oversized.Trying; trying.Load() != m {
		p.Log.Error("a dead letter is too large for the broker, and its message was set aside",
			"id", m.LogID(), "returns", broker.DeliveryCount(m.Delivery), "error", err.Error())
		if !trying.CompareAndSwap(nil, m) {
			return setAside
		}
		m.Session.Vacate(m.DeliveryTag)
		m.Position.Leave() // it is dead, so its successors need not wait
	}
	if p.Oversized.Memory.IsShort() || time.Since(m.Received) > maxTrying {
		return setAside
	}
	return message.Again()
}

// ReturnCompressed sends back a compressed dead letter that another tool has moved to the source queue. Its ID and fingerprint
// could differ from the original's, so it gets no claim. It keeps the token that reopens its record.
func (p *Publisher) ReturnCompressed(drainCtx context.Context, m *message.Message) message.Next {
	return p.Publish(drainCtx, m, message.DeadLetter{
		Reason: dedup.ReasonRejected, DeadID: m.DeadID(), KeepRecord: true,
		Problem: "this dead letter was moved back with its body still compressed: put it back with rabbitonce redrive",
	})
}
