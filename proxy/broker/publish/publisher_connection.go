package publish

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/wait"
)

// SettlingTime is how long a dead-letter or wait queue must have been known before the first publish to it. A RabbitMQ
// 3.10 node that is killed within a second of declaring a quorum queue restarts with a queue that has no leader, and
// the confirmed messages are lost: the queue's log is registered on disk only after half a second of idleness
// (https://github.com/rabbitmq/ra/blob/main/src/ra_directory.erl). Mnesia can take two seconds to write the end of a
// declaration. The wait also applies to an existing queue, because another replica may have just declared it.
const SettlingTime = 2 * time.Second

const maxIdleChannels = 16

// defaultExchange routes a message to the queue that its key names.
const defaultExchange = ""

// connection is one AMQP connection with its channels. It is never reopened, and is safe for concurrent use.
type connection struct {
	// The operations on the broker. They block until it answers or the connection ends.
	openChannel func(inFlight int) (channel, error)
	declare     func(broker.Destination) error
	isClosed    func() bool
	disconnect  func()

	frameSize int
	version   int // the broker's VersionNumber
	alarm     *Alarm
	watchdog  *Watchdog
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

func newConnection(alarm *Alarm, watchdog *Watchdog, channelMax int) *connection {
	maxIdle := min(maxIdleChannels, channelMax/4)

	return &connection{
		alarm:    alarm,
		watchdog: watchdog,
		ended:    make(chan struct{}),
		inUse:    make(chan struct{}, channelMax-maxIdle),
		maxIdle:  maxIdle,
		queues:   map[string]*knownQueue{},
	}
}

// withinChannelMax runs an operation that needs one channel, as soon as channel_max allows it.
func (c *connection) withinChannelMax(giveUp <-chan struct{}, operation func() error) error {
	select {
	case c.inUse <- struct{}{}:
		defer func() { <-c.inUse }()
		return operation()
	case <-giveUp:
		return ErrNoConfirm
	}
}

// dialBroker opens a connection to the real broker. Tests replace it with a fake.
func (p *Publisher) dialBroker(ctx context.Context) (*connection, error) {
	dialed, err := Dial(ctx, p.broker, broker.ForPublishing, p.Log)
	if err != nil {
		return nil, err
	}

	conn := newConnection(dialed.Alarm, dialed.Watchdog, int(dialed.Config.ChannelMax))
	conn.frameSize = dialed.FrameSize
	conn.version = broker.VersionNumber(broker.ServerVersion(dialed.Connection))

	conn.openChannel = func(inFlight int) (channel, error) { return openConfirmChannel(dialed, inFlight) }
	conn.declare = func(to broker.Destination) error { return broker.DeclareQueue(dialed.Connection, to) }
	conn.isClosed = dialed.IsClosed
	conn.disconnect = dialed.Disconnect
	return conn, nil
}

// timeOut closes timedOut after confirmTimeout, unless done is closed first. Time during a broker alarm does not count.
// It tells the watchdog itself, because the publish may be stuck in a call to the broker.
func (c *connection) timeOut(done <-chan struct{}, timedOut chan struct{}) {
	overdue := time.AfterFunc(confirmOverdue, c.watchdog.NoteMissingConfirm)
	defer overdue.Stop()

	c.alarm.TimeOut(confirmTimeout, done, timedOut)

	if wait.IsClosed(timedOut) {
		c.watchdog.NoteMissingConfirm() // again, in case the confirm of another message has cleared the suspicion
	}
}

// noteResult tells the watchdog of a confirm, or of a refusal that a node without a majority can cause.
func (c *connection) noteResult(queue string, err error) {
	switch {
	case err == nil:
		c.watchdog.NoteConfirm()
	case errors.Is(err, ErrNacked), broker.IsQueueDown(err):
		c.watchdog.SetQueueToCount(queue)
		c.watchdog.NoteRefusal()
	}
}

// closeIfBroken closes the connection after a failed write, so that the next publish connects again. The AMQP library
// does that too, but in the background, and after a failed flush only when its reader fails as well.
func (c *connection) closeIfBroken(err error) {
	if _, broken := errors.AsType[net.Error](err); broken {
		c.broken.Store(true) // disconnect returns early while another publish is closing the connection
		c.disconnect()
	}
}

// publish sends a message to a queue, and waits for the confirm until giveUp is closed. If the queue has been deleted,
// it declares the queue again and tries once more.
func (c *connection) publish(to broker.Destination, message broker.Publishing, giveUp <-chan struct{}) error {
	if priorityDelaysExpiry(to, c.version) {
		message.Priority = 0
	}

	err := c.publishOnce(to, message, giveUp)
	if errors.Is(err, errUnroutable) {
		c.forgetQueue(to.Queue)
		err = c.publishOnce(to, message, giveUp)
	}

	return publishError(err, len(message.Body))
}

// priorityDelaysExpiry reports whether a message with a priority would make others overstay in a wait queue. The quorum
// queues of RabbitMQ 4.0 to 4.2 expire only the message that is next by priority. Earlier versions have no priorities,
// and later ones look at each priority. version is the broker's VersionNumber.
func priorityDelaysExpiry(to broker.Destination, version int) bool {
	const (
		version4_0 = 400
		version4_2 = 402
	)

	isWaitQueue := to.Arguments["x-message-ttl"] != nil
	return isWaitQueue && version >= version4_0 && version <= version4_2
}

// publishOnce makes sure that the queue exists, sends the message, and waits for the confirm.
func (c *connection) publishOnce(to broker.Destination, message broker.Publishing, giveUp <-chan struct{}) error {
	knownSince, err := c.ensureQueue(to)
	if err != nil {
		return err
	}

	// A queue that has just been declared can lose confirmed messages: see SettlingTime.
	mayBeNew := to.Arguments != nil // without arguments the queue is never declared
	remaining := SettlingTime - time.Since(knownSince)
	if mayBeNew && remaining > 0 {
		select {
		case <-time.After(remaining):
		case <-c.ended: // send fails with the reason
		case <-giveUp:
			return ErrNoConfirm
		}
	}

	return c.send(defaultExchange, to.Queue, message, giveUp)
}

// send publishes one message on a channel of its own.
func (c *connection) send(exchange, key string, m broker.Publishing, giveUp <-chan struct{}) error {
	return c.withinChannelMax(giveUp, func() error {
		ch, err := c.acquireChannel()
		if err != nil {
			return err
		}
		defer c.releaseChannel(ch)

		return ch.send(exchange, key, giveUp, m)
	})
}

// publishAll sends a batch to a queue. It opens a new channel that can buffer the return of every message.
func (c *connection) publishAll(queue string, batch []broker.Publishing, giveUp <-chan struct{}) error {
	return c.withinChannelMax(giveUp, func() error {
		ch, err := c.openChannel(len(batch))
		if err != nil {
			return err
		}
		defer ch.close()

		return ch.send(defaultExchange, queue, giveUp, batch...)
	})
}

// ensureQueue declares the queue unless it is known, and returns since when it has been known.
func (c *connection) ensureQueue(to broker.Destination) (time.Time, error) {
	queue, unlock := c.lockQueue(to.Queue)
	defer unlock()

	if !queue.since.IsZero() {
		return queue.since, nil
	}

	declare := func() error { return c.declare(to) }
	var neverGiveUp <-chan struct{}
	if err := c.withinChannelMax(neverGiveUp, declare); err != nil {
		return time.Time{}, err
	}

	queue.since = time.Now()
	return queue.since, nil
}

// forgetQueue makes the next ensureQueue declare the queue again.
func (c *connection) forgetQueue(name string) {
	queue, unlock := c.lockQueue(name)
	defer unlock()

	queue.since = time.Time{}
}

// lockQueue returns the entry of a queue, which it creates if necessary, with the entry's lock held.
func (c *connection) lockQueue(name string) (queue *knownQueue, unlock func()) {
	c.mu.Lock()
	queue = c.queues[name]
	if queue == nil {
		queue = &knownQueue{lock: make(chan struct{}, 1)}
		c.queues[name] = queue
	}
	c.mu.Unlock()

	queue.lock <- struct{}{}
	return queue, func() { <-queue.lock }
}

// acquireChannel returns an idle channel that is still usable, or else opens a channel for one message at a time.
func (c *connection) acquireChannel() (channel, error) {
	for {
		ch := c.popIdleChannel()
		if ch == nil {
			const inFlight = 1
			return c.openChannel(inFlight)
		}

		if ch.reusable() {
			return ch, nil
		}
		ch.close()
	}
}

// popIdleChannel removes and returns the channel that was used last, or nil if no channel is idle.
func (c *connection) popIdleChannel() channel {
	c.mu.Lock()
	defer c.mu.Unlock()

	if len(c.idle) == 0 {
		return nil
	}

	last := len(c.idle) - 1
	ch := c.idle[last]
	c.idle = c.idle[:last]
	return ch
}

// releaseChannel keeps a channel for reuse. It closes the channel if it is unusable or enough channels are idle.
func (c *connection) releaseChannel(ch channel) {
	c.mu.Lock()
	keep := ch.reusable() && len(c.idle) < c.maxIdle
	if keep {
		c.idle = append(c.idle, ch)
	}
	c.mu.Unlock()

	if !keep {
		ch.close()
	}
}
