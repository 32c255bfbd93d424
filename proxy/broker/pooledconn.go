package broker

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"

	amqp "github.com/rabbitmq/amqp091-go"
)

// channelsPerSeat allows for a consumer, a count of its queue and a probe at the same time.
const channelsPerSeat = 3

// pooledConn is a connection that carries the consumers of one or more queues, each on its own channel.
type pooledConn struct {
	*Connection
	shared      bool
	afterBreak  bool              // a queue has broken an earlier connection of the same link
	closeNotice func() *AMQPError // waits until the connection has ended; nil after Disconnect
	frameSize   atomic.Int64      // as negotiated; 0 during the handshake

	mu     sync.Mutex
	stores map[string]*bodyStore // by the tag of a seat
}

// seat is a queue's place on a connection.
type seat struct {
	conn *pooledConn
	tag  string // the queue's consumer tags, up to the first hyphen
}

func (b *Broker) dialPooled(ctx context.Context, purpose Purpose) (_ *pooledConn, err error) {
	c := &pooledConn{stores: map[string]*bodyStore{}}
	if c.Connection, err = b.dial(ctx, purpose, c); err != nil {
		return nil, b.Advise(err)
	}
	c.frameSize.Store(int64(c.Config.FrameSize))
	closed := c.NotifyClose(make(chan *AMQPError, 1))
	c.closeNotice = sync.OnceValue(func() *AMQPError { return <-closed })
	return c, nil
}

// isFull reports whether a further queue could exceed the broker's channel_max.
func (c *pooledConn) isFull() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.stores) >= int(c.Config.ChannelMax)/channelsPerSeat
}

func (c *pooledConn) addSeat(store *bodyStore) *seat {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := &seat{conn: c, tag: consumerTag}
	if c.shared {
		s.tag = fmt.Sprintf("%s.%d", consumerTag, len(c.stores)+1)
	}
	c.stores[s.tag] = store
	return s
}

// storeOf returns nil for the consumer of a probe. It goes by the tag, because the library does not reveal channel numbers.
func (c *pooledConn) storeOf(tag []byte) *bodyStore {
	tag, _, _ = bytes.Cut(tag, []byte("-"))
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.stores[string(tag)]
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
