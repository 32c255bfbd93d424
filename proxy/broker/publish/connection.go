package publish

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/internal/publishconn"
)

// SettlingTime is how long a dead-letter or wait queue must have been known before the first publish to it. A RabbitMQ 3.10
// node that is killed within a second of declaring a quorum queue restarts with a queue that has no leader, and the
// confirmed messages are lost: the queue's log is registered on disk only after half a second of idleness
// (https://github.com/rabbitmq/ra/blob/main/src/ra_directory.erl). The wait also applies to an existing queue, because
// another replica may have just declared it.
const SettlingTime = 2 * time.Second

const maxIdleChannels = 16

// connection is one AMQP connection with its channels. It is never reopened, and is safe for concurrent use.
type connection struct {
	// The operations on the broker. They block until it answers or the connection ends.
	openChannel func(inFlight int) (channel, error)
	declare     func(broker.Destination) error
	isClosed    func() bool
	disconnect  func()

	frameSize int
	version   int // the broker's VersionNumber
	alarm     *publishconn.Alarm
	ended     chan struct{} // closed after the last notice of the connection was handled
	broken    atomic.Bool   // a write has failed

	// Channels in use and idle ones together stay within the broker's channel_max.
	inUse   chan struct{} // one token for each operation that has a channel
	maxIdle int

	mu     sync.Mutex
	idle   []channel
	queues map[string]*knownQueue
}

// knownQueue serializes the declaration of a queue. A quorum queue that is being declared has no leader yet: a second
// publisher would find that it exists, and have its message refused.
type knownQueue struct {
	lock  chan struct{}
	since time.Time // zero: not seen yet, or deleted
}

func newConnection(alarm *publishconn.Alarm, channelMax int) *connection {
	maxIdle := min(maxIdleChannels, channelMax/4)
	return &connection{
		alarm: alarm, ended: make(chan struct{}), queues: map[string]*knownQueue{},
		inUse: make(chan struct{}, channelMax-maxIdle), maxIdle: maxIdle,
	}
}

// withRoom runs an operation that needs one channel, as soon as channel_max allows it.
func (c *connection) withRoom(giveUp <-chan struct{}, operation func() error) error {
	select {
	case c.inUse <- struct{}{}:
		defer func() { <-c.inUse }()
		return operation()
	case <-giveUp:
		return ErrNoConfirm
	}
}

func (p *Publisher) dialBroker(ctx context.Context) (*connection, error) {
	conn, err := publishconn.Dial(ctx, p.broker, broker.ForPublishing)
	if err != nil {
		return nil, err
	}
	c := newConnection(conn.Alarm, int(conn.Config.ChannelMax))
	c.frameSize, c.version = conn.FrameSize, broker.VersionNumber(broker.ServerVersion(conn.Connection))
	c.openChannel = func(inFlight int) (channel, error) { return openConfirmChannel(conn, inFlight) }
	c.declare = func(to broker.Destination) error { return broker.DeclareQueue(conn.Connection, to) }
	c.isClosed, c.disconnect = conn.IsClosed, conn.Disconnect
	return c, nil
}

// closeIfBroken closes the connection after a failed write, so that the next publish connects again. The AMQP library does that too,
// but in the background, and after a failed flush only when its reader fails as well.
func (c *connection) closeIfBroken(err error) {
	if _, broken := errors.AsType[net.Error](err); broken {
		c.broken.Store(true) // disconnect returns early while another publish is closing the connection
		c.disconnect()
	}
}

// publish sends m and waits for the confirm until giveUp is closed.
func (c *connection) publish(to broker.Destination, m broker.Publishing, giveUp <-chan struct{}) error {
	if priorityDelaysExpiry(to, c.version) {
		m.Priority = 0
	}
	err := c.publishOnce(to, m, giveUp)
	if errors.Is(err, errUnroutable) { // the queue was deleted: declare it again
		q, unlock := c.lockQueue(to.Queue)
		q.since = time.Time{}
		unlock()
		err = c.publishOnce(to, m, giveUp)
	}
	return publishError(err, len(m.Body))
}

// priorityDelaysExpiry reports whether a message with a priority would make others overstay in a wait queue. The quorum queues
// of RabbitMQ 4.0 to 4.2 expire only the message that is next by priority. Earlier ones have no priorities, and later ones
// look at each priority. version is the broker's VersionNumber.
func priorityDelaysExpiry(to broker.Destination, version int) bool {
	return to.Arguments["x-message-ttl"] != nil && version >= 400 && version <= 402
}

func (c *connection) publishOnce(to broker.Destination, m broker.Publishing, giveUp <-chan struct{}) error {
	since, err := c.ensureQueue(to)
	if err != nil {
		return err
	}
	if left := SettlingTime - time.Since(since); to.Arguments != nil && left > 0 {
		select {
		case <-time.After(left):
		case <-c.ended: // the next step fails with the reason
		case <-giveUp:
			return ErrNoConfirm
		}
	}
	return c.send("", to.Queue, m, giveUp)
}

// send publishes one message on a channel of its own.
func (c *connection) send(exchange, key string, m broker.Publishing, giveUp <-chan struct{}) error {
	return c.withRoom(giveUp, func() error {
		ch, err := c.acquireChannel()
		if err != nil {
			return err
		}
		defer c.releaseChannel(ch)
		return ch.send(exchange, key, giveUp, m)
	})
}

// publishAll opens a channel for the batch, with room for the return of every message.
func (c *connection) publishAll(queue string, batch []broker.Publishing, giveUp <-chan struct{}) error {
	return c.withRoom(giveUp, func() error {
		ch, err := c.openChannel(len(batch))
		if err != nil {
			return err
		}
		defer ch.close()
		return ch.send("", queue, giveUp, batch...)
	})
}

// ensureQueue declares the queue unless it is known, and returns since when it has been known.
func (c *connection) ensureQueue(to broker.Destination) (time.Time, error) {
	q, unlock := c.lockQueue(to.Queue)
	defer unlock()
	if q.since.IsZero() {
		if err := c.withRoom(nil, func() error { return c.declare(to) }); err != nil {
			return time.Time{}, err
		}
		q.since = time.Now()
	}
	return q.since, nil
}

func (c *connection) lockQueue(name string) (q *knownQueue, unlock func()) {
	c.mu.Lock()
	if q = c.queues[name]; q == nil {
		q = &knownQueue{lock: make(chan struct{}, 1)}
		c.queues[name] = q
	}
	c.mu.Unlock()
	q.lock <- struct{}{}
	return q, func() { <-q.lock }
}

func (c *connection) acquireChannel() (channel, error) {
	for {
		c.mu.Lock()
		n := len(c.idle)
		if n == 0 {
			c.mu.Unlock()
			return c.openChannel(1)
		}
		ch := c.idle[n-1]
		c.idle = c.idle[:n-1]
		c.mu.Unlock()
		if ch.reusable() {
			return ch, nil
		}
		ch.close()
	}
}

func (c *connection) releaseChannel(ch channel) {
	c.mu.Lock()
	if ch.reusable() && len(c.idle) < c.maxIdle {
		c.idle = append(c.idle, ch)
		c.mu.Unlock()
		return
	}
	c.mu.Unlock()
	ch.close()
}
