package broker

import (
	"context"
	"fmt"
	"strings"
	"sync"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/broker/internal/bodies"
	"rabbitonce/proxy/broker/internal/wire"
)

// channelsPerSeat allows for a consumer, a count of its queue and a probe at the same time.
const channelsPerSeat = 3

// pooledConn is a connection that carries the consumers of one or more queues, each on its own channel.
type pooledConn struct {
	*Connection
	shared      bool
	afterBreak  bool              // a queue has broken an earlier connection of the same link
	closeNotice func() *AMQPError // waits until the connection has ended; nil after Disconnect
	consumers   wire.Consumers
	seats       int // guarded by the turn of its link
}

// seat is a queue's place on a connection.
type seat struct {
	conn *pooledConn
	tag  string // the queue's consumer tags, up to the first hyphen
}

func (b *Broker) dialPooled(ctx context.Context, purpose Purpose) (_ *pooledConn, err error) {
	c := &pooledConn{}
	if c.Connection, err = b.dial(ctx, purpose, &c.consumers); err != nil {
		return nil, b.Advise(err)
	}
	c.consumers.FrameSize.Store(int64(c.Config.FrameSize))
	closed := c.NotifyClose(make(chan *AMQPError, 1))
	c.closeNotice = sync.OnceValue(func() *AMQPError { return <-closed })
	return c, nil
}

// isFull reports whether a further queue could exceed the broker's channel_max.
func (c *pooledConn) isFull() bool { return c.seats >= int(c.Config.ChannelMax)/channelsPerSeat }

func (c *pooledConn) addSeat(store *bodies.Store) *seat {
	c.seats++
	s := &seat{conn: c, tag: consumerTag}
	if c.shared {
		s.tag = fmt.Sprintf("%s.%d", consumerTag, c.seats)
	}
	c.consumers.Add(s.tag, store)
	return s
}

// suspects reports whether the queue may have broken this closed connection. If the broker names a queue, the others are cleared,
// but only the first time: many failing queues would otherwise use up the returns of a healthy one.
func (c *pooledConn) suspects(queue string) bool {
	notice := c.closeNotice()
	if !causedByQueue(notice) {
		return false
	}
	return !c.shared || c.afterBreak || !strings.Contains(notice.Reason, "queue '") || strings.Contains(notice.Reason, "queue '"+queue+"'")
}

// causedByQueue tells an error on one channel that closed the whole connection from an outage or an operator's action. RabbitMQ does
// that, for example, when a consumer cannot start because its quorum queue has no majority.
func causedByQueue(notice *AMQPError) bool {
	switch {
	case notice == nil:
		return false
	case notice.Server:
		return notice.Code != amqp.ConnectionForced
	}
	return EndReasonOf(ChannelEnd(notice)) == endUndecodable
}
