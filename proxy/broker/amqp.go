package broker

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/config"
)

// This file is the only one that knows the AMQP library. Its own recovery is not used: after a reconnect it re-opens
// the same channel object, whose delivery tags start at 1 again, so that the ack of an old delivery would settle a
// new one. Here every session has a channel of its own that is never re-opened.

type (
	// delivery is a message as the broker handed it over, bound to the channel it came on.
	Delivery = amqp.Delivery
	// Publishing is a message as it is published.
	Publishing = amqp.Publishing
	// table holds AMQP headers.
	Table = amqp.Table
	// connection, channel and returned let publisher.go speak of the library's types.
	Connection = amqp.Connection
	Channel    = amqp.Channel
	Returned   = amqp.Return
	Blocking   = amqp.Blocking
	AMQPError  = amqp.Error
	Decimal    = amqp.Decimal
)

// Reply codes and words of the protocol that callers tell apart
// (https://www.rabbitmq.com/amqp-0-9-1-reference#constants).
const (
	NotFound           = amqp.NotFound
	AccessRefused      = amqp.AccessRefused
	PreconditionFailed = amqp.PreconditionFailed
)

// syntaxErrorReason is what the library says of a frame that it cannot decode.
func syntaxErrorReason() string { return amqp.ErrSyntax.Reason }

// isNoMechanism tells whether the broker offers no kind of login that we have.
func isNoMechanism(e *AMQPError) bool { return e == amqp.ErrSASL }

// defaultFrameSize is RabbitMQ's (frame_max, https://www.rabbitmq.com/docs/configure).
const DefaultFrameSize = 128 << 10

// openConnection does the handshake of AMQP on a connection and logs in. The library clears the connection's deadline
// when it is over, and closes the connection only when the connection was open.
func openConnection(conn net.Conn, vhost string, who config.Login, name, version string) (*Connection, error) {
	properties := amqp.Table{"product": "rabbitonce", "version": version, "platform": "Go"}
	properties.SetClientConnectionName(name)
	var auth amqp.Authentication = &amqp.PlainAuth{Username: who.Username, Password: who.Password}
	if who.External {
		auth = &amqp.ExternalAuth{}
	}
	return amqp.Open(conn, amqp.Config{
		Vhost: vhost, SASL: []amqp.Authentication{wordedAuth{auth, properties}}, Properties: properties,
		Heartbeat: heartbeat, FrameSize: DefaultFrameSize, Locale: "en_US",
	})
}

// wordedAuth makes the broker say why it refuses a login instead of closing the connection without a word: it does so
// for clients that announce it (https://www.rabbitmq.com/docs/auth-notification). The library sets the announced
// capabilities itself, just before it asks for the response.
type wordedAuth struct {
	amqp.Authentication
	properties amqp.Table
}

func (a wordedAuth) Response() string {
	if capabilities, ok := a.properties["capabilities"].(amqp.Table); ok {
		capabilities["authentication_failure_close"] = true
	}
	return a.Authentication.Response()
}

// consumer is one channel with one consumer. It is used by one goroutine, its session's.
type Consumer struct {
	conn       *amqp.Connection
	queue      string
	prefetch   int
	Declared   bool // the queue was missing, and is new
	ch         *amqp.Channel
	tag        string
	Deliveries <-chan Delivery // closed when the broker or we cancel the consumer, and when the channel or connection ends
	Closed     chan *amqp.Error
	cancelled  chan string
}

// consume starts a consumer on a queue. A queue that is missing, or one of a kind that cannot work, is an error that
// says so. The end of ctx ends the connection, whatever the broker is being asked.
func (b *Broker) Consume(ctx context.Context, queue string, prefetch int) (*Consumer, error) {
	conn, err := b.consuming(ctx)
	if err != nil {
		return nil, b.Grants.Advise(err)
	}
	stop := context.AfterFunc(ctx, func() { _ = conn.CloseDeadline(time.Now().Add(CloseTimeout)) })
	defer stop()
	c, err := startConsumer(conn, queue, prefetch, b.Declare)
	if err != nil {
		return nil, b.Grants.Advise(err)
	}
	return c, nil
}

func startConsumer(conn *amqp.Connection, queue string, prefetch int, declare Table) (*Consumer, error) {
	err := CheckQueue(conn, queue, AccessRead)
	declared := declare != nil && EndReasonOf(err) == EndQueueMissing
	if declared {
		err = DeclareQueue(conn, Destination{Queue: queue, Arguments: declare})
	}
	if err != nil {
		return nil, err
	}
	ch, err := conn.Channel()
	if err != nil {
		return nil, fmt.Errorf("open channel: %w", Explain(err))
	}
	c := &Consumer{
		conn: conn, queue: queue, prefetch: prefetch, Declared: declared, ch: ch, tag: "rabbitonce",
		Closed: ch.NotifyClose(make(chan *amqp.Error, 1)), cancelled: ch.NotifyCancel(make(chan string, 1)),
	}
	if err := ch.Qos(prefetch, 0, false); err != nil {
		_ = ch.Close()
		return nil, fmt.Errorf("set prefetch of queue %s: %w", queue, Explain(err))
	}
	c.Deliveries, err = ch.Consume(queue, c.tag, false, false, false, false, nil)
	if err != nil {
		_ = ch.Close()
		return nil, fmt.Errorf("consume queue %s: %w", queue, ExplainOn(AccessRead, err))
	}
	return c, nil
}

// declareQueue makes sure that a queue is there. One that exists is used as it is; a missing one is declared, durable,
// with these arguments; one without arguments is never declared.
// Unless it has to be exact, of course: then the broker compares.
func DeclareQueue(conn *amqp.Connection, to Destination) error {
	if !to.exact {
		err := CheckQueue(conn, to.Queue, AccessConfigure)
		if err == nil || EndReasonOf(err) != EndQueueMissing || to.Arguments == nil {
			return err
		}
	}
	ch, err := conn.Channel()
	if err != nil {
		return fmt.Errorf("open channel: %w", Explain(err))
	}
	defer func() { _ = ch.Close() }()
	_, err = ch.QueueDeclare(to.Queue, true, false, false, false, to.Arguments)
	if err != nil {
		return fmt.Errorf("declare queue %s: %w", to.Queue, ExplainOn(AccessToDeclare(to.Arguments), err))
	}
	return nil
}

// checkQueue asks for the queue passively on a channel of its own: a failed declare closes the channel it was made on.
// needed is the permission that what comes next takes.
func CheckQueue(conn *amqp.Connection, queue string, needed Access) error {
	ch, err := conn.Channel()
	if err != nil {
		return fmt.Errorf("open channel: %w", Explain(err))
	}
	defer func() { _ = ch.Close() }()
	if _, err := ch.QueueDeclarePassive(queue, true, false, false, false, nil); err != nil {
		return fmt.Errorf("check queue %s: %w", queue, ExplainOn(needed, err))
	}
	return nil
}

// frameSize is how many bytes a frame may have on the connection: what was agreed with the broker.
func FrameSize(conn *amqp.Connection) int {
	if n := conn.Config.FrameSize; n > 0 {
		return n
	}
	return DefaultFrameSize
}

// arrived returns once the broker has taken in what was sent on the channel so far: it answers in order, and this
// setting, which holds for later consumers only, changes nothing.
func (c *Consumer) Arrived() error { return c.ch.Qos(c.prefetch, 0, false) }

// address is the broker's.
func (c *Consumer) Address() string {
	if c == nil {
		return ""
	}
	return c.conn.RemoteAddr().String()
}

func (c *Consumer) Ack(tag uint64, multiple bool) error { return c.ch.Ack(tag, multiple) }

// Requeue returns one delivery to its queue, for another time or another replica.
func (c *Consumer) Requeue(tag uint64) error { return c.ch.Nack(tag, false, true) }

// reject gives one delivery to its queue's dead-letter exchange.
func (c *Consumer) Reject(tag uint64) error { return c.ch.Nack(tag, false, false) }

// cancel stops new deliveries; those that were on their way still arrive, then deliveries is closed.
func (c *Consumer) Cancel() error { return c.ch.Cancel(c.tag, false) }

// close ends the channel: the broker takes back what is not settled.
func (c *Consumer) Close() { _ = c.ch.Close() }

// ended tells why the consumer ended, in the broker's words where it gave some.
func (c *Consumer) Ended() error {
	cancelled := c.cancelled
	patience := time.After(100 * time.Millisecond) // the notices come just before or just after deliveries is closed
	for {
		select {
		case err := <-c.Closed:
			return ChannelEnd(err)
		case _, ok := <-cancelled:
			if ok {
				return errCancelled
			}
			cancelled = nil // closed with the channel: the reason is in closed
		case <-patience:
			return errConsumerGone
		}
	}
}

// fromStream tells whether a delivery looks like one of a stream's, which state their offset. A publisher can write
// that header too: see isStream.
func FromStream(d *Delivery) bool {
	_, ok := d.Headers["x-stream-offset"]
	return ok
}

// isStream asks the broker, on a channel of its own: only a stream accepts a consumer with an offset, any other queue
// refuses the argument (https://www.rabbitmq.com/docs/streams#consuming).
func (c *Consumer) IsStream() bool {
	ch, err := c.conn.Channel()
	if err != nil {
		return false
	}
	defer func() { _ = ch.Close() }()
	if err := ch.Qos(1, 0, false); err != nil {
		return false
	}
	_, err = ch.Consume(c.queue, "", false, false, false, false, amqp.Table{"x-stream-offset": "next"})
	return err == nil
}

// Source is a queue from which letters are taken one at a time, on a connection of its own. What was taken stays
// unacknowledged until it is acknowledged or the shelf is closed. It is used by one goroutine.
type Source struct {
	Conn   *Connection
	ch     *Channel
	queue  string
	closed chan *AMQPError
	grants grants // what its user needs
}

// OpenSource connects and tells how many letters are ready. ctx ends the connection too: an operation that waits for the
// broker then fails.
func (b *Broker) OpenSource(ctx context.Context, queue string) (s *Source, ready int, err error) {
	conn, err := b.Dial(ctx, "redrive")
	if err != nil {
		return nil, 0, fmt.Errorf("connect: %w", err)
	}
	stop := context.AfterFunc(ctx, func() { _ = conn.CloseDeadline(time.Now().Add(CloseTimeout)) })
	defer stop()
	ch, err := conn.Channel()
	if err != nil {
		_ = conn.CloseDeadline(time.Now().Add(CloseTimeout))
		return nil, 0, fmt.Errorf("open channel: %w", Explain(err))
	}
	s = &Source{Conn: conn, ch: ch, queue: queue, closed: ch.NotifyClose(make(chan *AMQPError, 1)), grants: b.Grants}
	declared, err := ch.QueueDeclarePassive(queue, true, false, false, false, nil)
	if err != nil {
		_ = conn.CloseDeadline(time.Now().Add(CloseTimeout))
		return nil, 0, fmt.Errorf("look into queue %s: %w", queue, Explain(err))
	}
	return s, declared.Messages, nil
}

// take takes the letter at the head of the queue. ok is false when none is ready.
func (s *Source) Take() (d *Delivery, ok bool, err error) {
	taken, ok, err := s.ch.Get(s.queue, false)
	if err != nil {
		var refused *AMQPError
		if !errors.As(err, &refused) || !refused.Server {
			err = s.why(err)
		}
		return nil, false, s.grants.Advise(fmt.Errorf("take a letter from queue %s: %w", s.queue, ExplainOn(AccessRead, err)))
	}
	return &taken, ok, nil
}

func (s *Source) Ack(tag uint64) error {
	if err := s.ch.Ack(tag, false); err != nil {
		return s.why(err)
	}
	return nil
}

// why gives the broker's words for the end of the channel, which an operation after it does not have.
func (s *Source) why(err error) error {
	select {
	case reason := <-s.closed:
		return ChannelEnd(reason)
	case <-time.After(100 * time.Millisecond):
		return Explain(err)
	}
}

// giveBackPatience bounds the wait for letters that were given back to be there again.
const giveBackPatience = 2 * time.Second

// Abort ends the connection without an orderly end of the channel; an operation that waits for the broker fails.
func (s *Source) Abort() { _ = s.Conn.CloseDeadline(time.Now().Add(CloseTimeout)) }

// close gives back the n letters that are unacknowledged by ending the channel: a classic queue puts them in their place, a
// quorum queue at its head, many of them perhaps in another order. (What a nack returns goes to the end of a quorum queue
// without a delivery limit.) Nil means that every acknowledgement has reached the broker, which answers in order.
//
// A quorum queue takes a moment. What looks into the queue after this should find the letters, so it waits for that, for
// a while: somebody else may take letters meanwhile.
func (s *Source) Close(ctx context.Context, n int) error {
	defer s.Abort()
	returned := s.countsUp(n)
	if err := s.ch.Close(); err != nil {
		return fmt.Errorf("close channel: %w", s.why(err))
	}
	ctx, cancel := context.WithTimeout(ctx, giveBackPatience)
	defer cancel()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for !returned() {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil
		}
	}
	return nil
}

// countsUp returns a function that tells whether n more letters are ready in the queue than are now, or it is not known.
func (s *Source) countsUp(n int) func() bool {
	known := func() bool { return true }
	if n == 0 {
		return known
	}
	ch, err := s.Conn.Channel()
	if err != nil {
		return known
	}
	ready := func() (int, error) {
		declared, err := ch.QueueDeclarePassive(s.queue, true, false, false, false, nil)
		return declared.Messages, err
	}
	before, err := ready()
	if err != nil {
		return known
	}
	return func() bool {
		now, err := ready()
		return err != nil || now >= before+n
	}
}
