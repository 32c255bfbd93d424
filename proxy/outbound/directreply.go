package outbound

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
)

const directReplyPrefix = "amq.rabbitmq.reply-to."

// IsDirectReply reports whether m goes to a requester's channel instead of a queue
// (https://www.rabbitmq.com/docs/direct-reply-to).
func (m *Message) IsDirectReply() bool {
	return m.Exchange == config.DefaultExchange && strings.HasPrefix(m.Key, directReplyPrefix)
}

// requesterProbe finds out whether a direct reply has a receiver. A return does not show that: RabbitMQ 3.10 returns a
// reply that it has delivered, and 4.3 does not return one whose requester is gone. A passive declare of the address
// gives the right answer on both.
//
// RabbitMQ 3.10 closes the connection on which it reads a malformed address. So the probes are sent one at a time, on a
// connection of their own that opens with the first probe.
type requesterProbe struct {
	broker  *broker.Broker
	channel *broker.Channel // may be nil or closed; used only within broker.WithConnection
	seen    *recentAddresses
}

// check returns a Failure if m is a direct reply whose requester is gone or cannot be probed, and otherwise nil.
func (r *requesterProbe) check(ctx context.Context, m *Message) *Failure {
	if !m.IsDirectReply() {
		return nil
	}

	exists, err := r.exists(ctx, m.Key)
	switch {
	case err != nil && ctx.Err() != nil:
		return Failf(NoRoom, "not sent: the broker did not say within PUBLISH_TIMEOUT whether the requester is there")
	case err != nil:
		return Failf(BrokerAway, "not sent: cannot ask the broker whether the requester is there: %v", r.broker.Advise(err))
	case !exists:
		return Failf(Unrouted, "no requester waits at this reply address: it is gone, or the address was changed; "+
			"add ?unrouted=ok to discard the reply")
	default:
		return nil
	}
}

// exists asks the broker whether a requester waits at the reply address.
func (r *requesterProbe) exists(ctx context.Context, address string) (bool, error) {
	// The broker removes line breaks from a declared name, but not from a routing key, so the reply would not arrive.
	if strings.ContainsAny(address, "\r\n") {
		return false, nil
	}
	if r.seen.has(address) {
		return true, nil
	}

	var declareErr error
	err := r.broker.WithConnection(ctx, func(conn *broker.Connection) { declareErr = r.declarePassively(conn, address) })
	if err == nil { // otherwise the call may still be writing declareErr
		err = declareErr
	}

	if isUnknownAddress(err) {
		return false, nil
	}
	return err == nil, err
}

// isUnknownAddress reports whether err is the broker's answer to a reply address that is gone or malformed.
func isUnknownAddress(err error) bool {
	reply, ok := errors.AsType[*broker.AMQPError](err)
	if !ok || reply == nil || !reply.Server {
		return false
	}
	// RabbitMQ 3.10 answers a malformed address with an internal error.
	return reply.Code == broker.NotFound || reply.Code == broker.InternalError
}

// declarePassively fails if no requester waits at the address. It keeps its channel, so that it takes one round trip.
func (r *requesterProbe) declarePassively(conn *broker.Connection, address string) error {
	const (
		durable    = false
		autoDelete = false
		exclusive  = false
		noWait     = false
	)

	if r.seen.has(address) { // another probe has found it while this one waited for its turn
		return nil
	}

	if r.channel == nil || r.channel.IsClosed() {
		opened, err := conn.Channel()
		if err != nil {
			return fmt.Errorf("open channel: %w", broker.Explain(err))
		}
		r.channel = opened
	}

	if _, err := r.channel.QueueDeclarePassive(address, durable, autoDelete, exclusive, noWait, nil); err != nil {
		_ = r.channel.Close()
		r.channel = nil
		return err
	}

	r.seen.add(address)
	return nil
}
