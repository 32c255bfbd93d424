package broker

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"rabbitonce/proxy/broker/internal/bodies"
	"rabbitonce/proxy/broker/internal/wire"
)

const consumerTag = "rabbitonce"

// Consumer is one channel with one consumer at a time. Only the goroutine of its session uses the channel.
type Consumer struct {
	Declared   bool            // the queue was missing and has just been declared
	Deliveries <-chan Delivery // see AttachBody; closed when either side cancels the consumer, or the channel ends
	Closed     <-chan *AMQPError

	conn      *Connection
	ch        *Channel
	queue     string
	prefetch  int
	window    *window
	firstTag  string
	tag       string
	started   int // consumers on this channel so far
	cancelled <-chan string
}

// Consume starts a consumer on a queue. A consumer that starts after Consume has given up is closed.
func (b *Broker) Consume(ctx context.Context, queue string, prefetch int) (*Consumer, error) {
	if err := b.turn.Take(ctx); err != nil {
		return nil, err
	}
	b.window.full = prefetch
	b.window.store.Clear()
	if err := b.window.awaitRoomForSession(ctx); err != nil {
		b.turn.Release()
		return nil, err
	}
	var c *Consumer
	var refusal error
	start := func(s *seat) { c, refusal = startConsumer(ctx, s, queue, &b.window, b.Declare) }
	undo := func() {
		if c != nil {
			c.Close()
		}
	}
	if err := b.call(ctx, start, undo); err != nil {
		return nil, err
	}
	return c, b.Advise(refusal)
}

func startConsumer(ctx context.Context, s *seat, queue string, w *window, declare Table) (*Consumer, error) {
	conn := s.conn.Connection
	ready, err := checkBacklog(conn, queue, AccessRead)
	declared := declare != nil && EndReasonOf(err) == EndQueueMissing
	if declared {
		err = DeclareQueue(conn, sourceQueue(queue, declare))
	}
	if err := cmp.Or(err, context.Cause(ctx)); err != nil {
		return nil, err
	}
	w.noteBacklog(ready)
	ch, err := conn.Channel()
	if err != nil {
		return nil, fmt.Errorf("open channel: %w", Explain(err))
	}
	c := &Consumer{
		conn: conn, ch: ch, queue: queue, window: w, firstTag: s.tag, tag: s.tag, Declared: declared,
		Closed: ch.NotifyClose(make(chan *AMQPError, 1)), cancelled: ch.NotifyCancel(make(chan string, 1)),
	}
	if err := c.Subscribe(); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// Subscribe starts a consumer with new Deliveries, after Cancel. Earlier deliveries stay valid and do not count against its prefetch.
func (c *Consumer) Subscribe() (err error) {
	if c.started++; c.started > 1 { // a quorum queue would take the same tag for the same consumer
		c.tag = fmt.Sprintf("%s-%d", c.firstTag, c.started)
	}
	c.prefetch = c.window.prefetch()
	if err := c.ch.Qos(c.prefetch, 0, false); err != nil {
		return fmt.Errorf("set prefetch of queue %s: %w", c.queue, Explain(err))
	}
	if c.Deliveries, err = c.ch.Consume(c.queue, c.tag, false, false, false, false, nil); err != nil {
		return fmt.Errorf("consume queue %s: %w", c.queue, ExplainOn(AccessRead, err))
	}
	return nil
}

// Address is the broker's host and port as configured; "" for a nil Consumer.
func (c *Consumer) Address() string {
	if c == nil {
		return ""
	}
	return c.conn.RemoteAddr().String()
}

// Ack acknowledges one delivery, or with multiple all up to tag.
func (c *Consumer) Ack(tag uint64, multiple bool) error { return c.ch.Ack(tag, multiple) }

// Nack returns one delivery to its queue, or without requeue sends it to the queue's dead-letter exchange.
func (c *Consumer) Nack(tag uint64, requeue bool) error { return c.ch.Nack(tag, false, requeue) }

// Sync returns once the broker has received everything sent on the channel so far. The broker answers in order, and
// repeating the prefetch has no effect.
func (c *Consumer) Sync() error { return c.ch.Qos(c.prefetch, 0, false) }

// Transact sends the acks and nacks of f as one transaction. Afterwards the channel settles nothing outside a transaction.
func (c *Consumer) Transact(f func() error) error {
	if err := c.ch.Tx(); err != nil {
		return err
	}
	if err := f(); err != nil {
		return err
	}
	return c.ch.TxCommit()
}

// Cancel stops new deliveries. Those in flight still arrive, then Deliveries is closed.
func (c *Consumer) Cancel() error { return c.ch.Cancel(c.tag, false) }

// Close closes the channel. The broker requeues unsettled deliveries.
func (c *Consumer) Close() {
	_ = c.ch.Close()
	c.window.store.Clear()
	c.window.store.Withdraw()
}

// IsUndecodable reports whether d has lost its properties. It must then be neither processed nor acked.
func (c *Consumer) IsUndecodable(d *Delivery) bool {
	return len(d.MessageId) == bodies.SecretSize && d.MessageId == string(c.window.store.Secret[:])
}

// EndCause returns why the consumer ended, with the broker's message if there is one.
func (c *Consumer) EndCause() error {
	cancelled, timeout := c.cancelled, time.After(NoticeTimeout)
	for {
		select {
		case err := <-c.Closed:
			return ChannelEnd(err)
		case _, ok := <-cancelled:
			if ok {
				return errCancelled
			}
			cancelled = nil // closed with the channel: Closed has the reason
		case <-timeout:
			return errConsumerGone
		}
	}
}

// StreamOffset names both a header of every delivery from a stream and a consumer argument that only streams accept
// (https://www.rabbitmq.com/docs/streams#consuming).
const StreamOffset = wire.StreamOffsetHeader

// IsStream asks the broker whether the queue is a stream.
func (c *Consumer) IsStream() bool {
	return WithChannel(c.conn, func(ch *Channel) error {
		if err := ch.Qos(1, 0, false); err != nil {
			return err
		}
		_, err := ch.Consume(c.queue, "", false, false, false, false, Table{StreamOffset: "next"})
		return err
	}) == nil
}

// A quorum queue drops or dead-letters a message that was returned more often than its delivery limit, by default 20
// (https://www.rabbitmq.com/docs/quorum-queues#poison-message-handling). Up to RabbitMQ 4.2 a requeue counts as a return.
const (
	// ReturnsLimit is the DeliveryCount from which a message goes through a wait queue instead of being requeued. Clients
	// cannot see a limit that a policy sets, so this is low enough for any limit of 2 or more.
	ReturnsLimit = 2
	// ArrivalLimit is the same for a message on arrival. Only crashes and lost connections raise a count above
	// ReturnsLimit, and one more of them could exceed the queue's limit.
	ArrivalLimit = 3
)

// DeliveryCount is how often a quorum queue has delivered the message before. It is not an attempt count. On a first
// delivery the header could only be the publisher's, so it is ignored.
func DeliveryCount(d *Delivery) int64 {
	if !d.Redelivered {
		return 0
	}
	switch n := d.Headers[wire.DeliveryCountHeader].(type) {
	case int64:
		return n
	case int32:
		return int64(n)
	}
	return 0
}
