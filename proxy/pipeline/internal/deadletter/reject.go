package deadletter

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/publish"
	"rabbitonce/proxy/internal/policy"
	"rabbitonce/proxy/pipeline/internal/message"
	"rabbitonce/proxy/pipeline/internal/retry"
	"rabbitonce/proxy/republish"
)

// The broker dead-letters a rejected message by the routing key that it was delivered with. After a wait queue or a redrive, that
// is the queue's name, which a dead-letter exchange that is bound by the original key drops. A reject cannot carry another key. So:
//
//  1. If the delivered key is known to reach a queue, the message is rejected.
//  2. Otherwise, if the key has changed, a copy is published to the exchange with the original key, and the message is acked.
//  3. If the broker does not take the copy, or none is possible and a reject is known to be dropped, the message is held (refused.go).
//  4. Otherwise it is rejected, because holding it on a guess would stop a sound setup.

// ExchangePublisher publishes to a queue's own dead-letter exchange.
type ExchangePublisher interface {
	// PublishToExchange returns nil only after a queue has confirmed the message.
	PublishToExchange(ctx context.Context, exchange, key string, msg broker.Publishing) error
}

// errNoCopy marks the failures that a further try would repeat, and that say nothing about the fate of a reject.
var errNoCopy = errors.New("no copy with the original key can be published")

// rejection takes one message to its queue's dead-letter exchange, in one or more tries.
type rejection struct {
	publisher *Publisher
	m         *message.Message

	// A nacked copy still reaches the exchange's other queues, so it is repeated only rarely.
	nack       error
	nackDelays backoff.Backoff
	nextCopyAt time.Time
}

func (p *Publisher) newRejection(m *message.Message) *rejection {
	return &rejection{
		publisher:  p,
		m:          m,
		nackDelays: backoff.Backoff{First: 15 * time.Second, Last: retry.MaxLocalWait},
	}
}

// try returns the settlement that follows if there is no error.
func (r *rejection) try(drainCtx context.Context, l message.DeadLetter) (message.Next, error) {
	p := r.publisher
	verdict := p.Guard.Verdict()
	refusal := rejectRefusal(verdict, r.m.Delivered)
	if !needsCopy(verdict, r.m) {
		return settle(message.KindReject, l), refusal
	}
	if time.Now().Before(r.nextCopyAt) {
		return message.Requeue(), r.nack
	}

	err := p.publishRejected(drainCtx, verdict, r.m)
	switch {
	case err == nil:
		p.Telemetry.DeadLettered(r.m, l, "")
		return settle(message.KindAck, l), nil
	case errors.Is(err, publish.ErrNacked):
		r.nack = err
		r.nextCopyAt = time.Now().Add(r.nackDelays.Next())
		return message.Requeue(), err
	case refusal != nil:
		return message.Requeue(), fmt.Errorf("%w (%w)", refusal, err)
	case errors.Is(err, errNoCopy):
		p.logUncheckedReject(verdict, r.m, err)
		return settle(message.KindReject, l), nil
	}
	return message.Requeue(), err
}

// canRejectAtOnce reports whether the message needs neither a copy nor a wait.
func (p *Publisher) canRejectAtOnce(m *message.Message) bool {
	verdict := p.Guard.Verdict()
	return !needsCopy(verdict, m) && rejectRefusal(verdict, m.Delivered) == nil
}

// needsCopy reports whether the message has lost its routing keys, and the new key is not known to reach a queue.
func needsCopy(verdict *policy.Verdict, m *message.Message) bool {
	changed := !slices.Equal(m.Delivered.All(), message.RoutingKeysOf(m.Delivery).All())
	return changed && verdict.Routes(m.Delivered.Key) != policy.Yes
}

// rejectRefusal returns why a message with these keys must not be rejected, or nil. One key that reaches a queue is enough.
func rejectRefusal(verdict *policy.Verdict, keys message.RoutingKeys) error {
	for _, key := range keys.All() {
		if verdict.RejectRefusal(key) == nil {
			return nil
		}
	}
	return verdict.RejectRefusal(keys.Key)
}

// publishRejected publishes the message to the dead-letter exchange as if it had been rejected before its first wait.
func (p *Publisher) publishRejected(drainCtx context.Context, verdict *policy.Verdict, m *message.Message) error {
	target, known := verdict.DeadLetterTarget()
	switch {
	case !known || p.Exchanges == nil:
		return fmt.Errorf("%w: no dead-letter exchange is known", errNoCopy)
	case target.Exchange == m.Exchange && !target.HasKey: // an unread policy may set the key
		return fmt.Errorf("%w: it came from that exchange, so every subscriber would get it again", errNoCopy)
	case rejectRefusal(verdict, message.RoutingKeysOf(m.Delivery)) != nil: // a delay queue could confirm the copy and drop it later
		return fmt.Errorf("%w: it would be dropped", errNoCopy)
	case m.Headers["x-delay"] != nil && verdict.Routes(m.RoutingKey) != policy.Yes:
		// Every try could add a copy (https://github.com/rabbitmq/rabbitmq-delayed-message-exchange#limitations).
		return fmt.Errorf("%w: it has x-delay, and a delayed exchange does not say whether it routes a message", errNoCopy)
	}

	ctx, cancel := confirmContext(drainCtx)
	defer cancel()
	frameSize, err := p.Broker.FrameSize(ctx)
	if err != nil {
		return err
	}
	msg := rejectedCopy(p.Cfg.Name, m.Delivery, target.HasKey)
	if !republish.FitsWaitQueue(msg, p.Cfg.Name, frameSize) { // the exchange may lead to a delay queue
		return fmt.Errorf("%w: its headers are too large", errNoCopy)
	}

	keys := []string{m.RoutingKey}
	if target.HasKey {
		keys = []string{target.Key}
	} else if target.Exchange != "" && verdict.Routes(m.Delivered.Key) == policy.Unknown { // a reject might have arrived
		keys = append(keys, m.Delivered.Key)
	}
	return p.publishByFirstBoundKey(ctx, target.Exchange, keys, msg)
}

func (p *Publisher) publishByFirstBoundKey(ctx context.Context, exchange string, keys []string, msg broker.Publishing) (err error) {
	for _, key := range keys {
		err = p.Exchanges.PublishToExchange(ctx, exchange, key, msg)
		forbidden := broker.HasCode(err, broker.AccessRefused) // no write permission, or an internal exchange
		invalid := errors.Is(err, publish.ErrTooLarge) || broker.HasCode(err, broker.PreconditionFailed)
		if forbidden || invalid {
			return fmt.Errorf("%w: %s", errNoCopy, err.Error()) // as text: ErrTooLarge would have the message set aside
		}
		if !errors.Is(err, publish.ErrNoBinding) {
			return err
		}
	}
	return fmt.Errorf("%w: bind a queue for dead letters to that exchange with that key. "+
		"If a policy sets dead-letter-routing-key, set RABBITMQ_MANAGEMENT_URL instead", err)
}

// logUncheckedReject names the key by which the dead letter can be traced, or its loss explained.
func (p *Publisher) logUncheckedReject(verdict *policy.Verdict, m *message.Message, whyNoCopy error) {
	if target, known := verdict.DeadLetterTarget(); known && target.HasKey { // the message's own key does not matter
		return
	}
	p.Log.Warn("rejecting a message whose routing key has changed: it is lost unless the dead-letter exchange routes the new key",
		"id", m.LogID(),
		"routing_key", m.Delivered.Key,
		"original_routing_key", m.RoutingKey,
		"error", whyNoCopy.Error(),
		"hint", "bind the queue for dead letters with the new key too. With RABBITMQ_MANAGEMENT_URL, rabbitonce checks the bindings")
}
