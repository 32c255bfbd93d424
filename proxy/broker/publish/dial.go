package publish

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"

	"rabbitonce/proxy/broker"
)

// Conn is one AMQP connection. It is never reopened, and is safe for concurrent use. Its owner must run Alarm.Watch.
type Conn struct {
	*broker.Connection
	Alarm     *Alarm
	Watchdog  *Watchdog // closes the connection if publishing stalls, and another node may do better
	FrameSize int       // the limit for a message's properties and headers together
}

// Dial connects for broker.ForPublishing or broker.ForService.
func Dial(ctx context.Context, b *broker.Broker, purpose broker.Purpose, log *slog.Logger) (*Conn, error) {
	conn, err := b.Dial(ctx, purpose)
	if err != nil {
		return nil, err
	}

	notices := conn.NotifyBlocked(make(chan broker.Blocking, 1))
	alarm := NewAlarm(notices)

	dialed := &Conn{
		Connection: conn,
		Alarm:      alarm,
		FrameSize:  cmp.Or(conn.Config.FrameSize, broker.DefaultFrameSize),
	}
	dialed.Watchdog = NewWatchdog(alarm, func() { dialed.leaveNode(b, purpose, log) })
	return dialed, nil
}

// leaveNode closes a connection on which publishing has stalled, so that the next one can reach another node.
func (c *Conn) leaveNode(b *broker.Broker, purpose broker.Purpose, log *slog.Logger) {
	attributes := []any{
		"host", broker.HostOf(c.Connection), "connection", string(purpose),
		"hint", "run rabbitmq-diagnostics cluster_status. If the cluster is healthy, a target queue is full or down",
	}

	switch {
	case c.IsClosed():
	case len(b.Hosts()) > 1:
		log.Warn("the broker's node confirms no messages: publishing through another host", attributes...)
		b.LeaveHost(c.Connection)
	case c.mayBeCutOff(): // no warning, because the address may be a single node's, and the failed publish has one
		log.Info("the broker's node confirms no messages: connecting again, which may reach another node", attributes...)
		c.Disconnect()
	}
}

// mayBeCutOff reports whether the stall can be the node's fault. A node that refuses messages, but counts the named
// queue, is in contact with its cluster: the refusals come from a full queue.
func (c *Conn) mayBeCutOff() bool {
	if c.Watchdog.missedConfirm.Load() {
		return true
	}

	queue := c.Watchdog.queueToCount.Load()
	if queue == nil {
		return false
	}

	ctx, cancel := context.WithTimeout(context.Background(), broker.FailoverTimeout)
	defer cancel()

	ready, consumers, err := broker.CountQueueContext(ctx, c.Connection, *queue)
	if err != nil {
		return broker.IsQueueDown(err) || ctx.Err() != nil
	}
	return ready == 0 && consumers == 0
}

// Disconnect closes the connection, which fails every call that waits on it.
func (c *Conn) Disconnect() { broker.Disconnect(c.Connection) }

// Channel is an AMQP channel in confirm mode.
type Channel struct {
	*broker.Channel
	Notice <-chan *broker.AMQPError // why the channel was closed
}

// OpenChannel opens a channel in confirm mode.
func (c *Conn) OpenChannel() (Channel, error) {
	ch, err := c.Channel()
	if err != nil {
		return Channel{}, fmt.Errorf("open channel: %w", broker.Explain(err))
	}
	notice := ch.NotifyClose(make(chan *broker.AMQPError, 1))

	const noWait = false
	if err := ch.Confirm(noWait); err != nil {
		_ = ch.Close()
		return Channel{}, fmt.Errorf("enable confirms: %w", broker.Explain(err))
	}

	return Channel{Channel: ch, Notice: notice}, nil
}

// Confirm is the broker's pending answer to a message. The library also reports a closed channel as a nack.
type Confirm interface {
	Done() <-chan struct{}
	Acked() bool
}

// Send writes a message, and returns its pending confirm.
//
// The message is mandatory, so that the broker returns it if it is unroutable: the broker confirms it either way. The
// return always precedes the confirm (https://www.rabbitmq.com/docs/confirms#when-publishes-are-confirmed).
func (c Channel) Send(exchange, key string, message broker.Publishing) (Confirm, error) {
	const (
		mandatory = true
		immediate = false
	)

	// NotifyPublish would report confirms in order, so one slow queue would delay all others.
	return c.PublishWithDeferredConfirm(exchange, key, mandatory, immediate, broker.ForLibrary(message))
}
