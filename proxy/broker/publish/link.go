package publish

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"rabbitonce/proxy/broker"
)

// idleOutlets is how many channels are kept open for the next message.
const idleOutlets = 16

// Connection is one connection of the publisher, with its channels. It ends with the connection and is never used again. The
// functions are the connection's own; a call of them waits until the broker answers or the connection ends. Safe for
// concurrent use.
type Connection struct {
	Open     func() (ConfirmChannel, error) // a new channel
	Declare  func(broker.Destination) error // makes sure that the queue is there
	IsClosed func() bool
	HangUp   func() // ends every call that waits

	notices <-chan broker.Blocking // closed when the connection has ended
	watched chan struct{}          // closed by the reader of notices after that
	blocked *blockage

	mu        sync.Mutex
	idle      []ConfirmChannel
	Sightings map[string]*Sighting // by queue
}

// dialLink opens a connection to publish on.
func dialLink(ctx context.Context, b *broker.Broker) (*Connection, error) {
	conn, err := b.Dial(ctx, broker.ForPublishing)
	if err != nil {
		return nil, err
	}
	b.Frame.Store(int64(broker.FrameSize(conn)))
	l := NewConnection(conn.NotifyBlocked(make(chan broker.Blocking, 1)))
	l.Open = func() (ConfirmChannel, error) { return openChannel(conn) }
	l.Declare = func(to broker.Destination) error { return broker.DeclareQueue(conn, to.On(broker.ServerVersion(conn))) }
	l.IsClosed = conn.IsClosed
	l.HangUp = func() { _ = conn.CloseDeadline(time.Now().Add(broker.CloseTimeout)) }
	return l, nil
}

func NewConnection(notices <-chan broker.Blocking) *Connection {
	return &Connection{notices: notices, watched: make(chan struct{}), blocked: newBlockage(), Sightings: map[string]*Sighting{}}
}

// put publishes m and waits for the broker's word until giveUp is closed.
func (l *Connection) put(to broker.Destination, m broker.Publishing, giveUp <-chan struct{}) error {
	err := l.tryPut(to, m, giveUp)
	if errors.Is(err, errUnroutable) { // the queue was deleted since it was last seen
		l.forget(to.Queue)
		err = l.tryPut(to, m, giveUp)
	}
	return err
}

func (l *Connection) tryPut(to broker.Destination, m broker.Publishing, giveUp <-chan struct{}) error {
	since, err := l.ensure(to)
	if err != nil {
		return publishError(err, len(m.Body))
	}
	if to.Arguments != nil && !l.settle(time.Until(since.Add(SettlingTime)), giveUp) {
		return ErrNoConfirm
	}
	free, err := l.take()
	if err != nil {
		return err
	}
	defer l.putBack(free)
	return publishError(free.Send(to.Queue, m, giveUp), len(m.Body))
}

// sighting is since when a queue is known on this connection. Who holds the turn may declare the queue: a quorum queue
// that is being declared has no leader yet, and refuses what a second publisher, told that it exists, sends right away.
type Sighting struct {
	Turn  chan struct{} // holds one token; who has it owns since
	Since time.Time     // zero: it was not seen, or is gone
}

// see runs a function on the sighting of a queue.
func (l *Connection) see(queue string, with func(*Sighting) error) error {
	l.mu.Lock()
	s, ok := l.Sightings[queue]
	if !ok {
		s = &Sighting{Turn: make(chan struct{}, 1)}
		l.Sightings[queue] = s
	}
	l.mu.Unlock()
	s.Turn <- struct{}{}
	defer func() { <-s.Turn }()
	return with(s)
}

// ensure has the queue declared unless it was seen before, and returns since when it is known.
func (l *Connection) ensure(to broker.Destination) (since time.Time, err error) {
	err = l.see(to.Queue, func(s *Sighting) error {
		if s.Since.IsZero() {
			if err := l.Declare(to); err != nil {
				return err
			}
			s.Since = time.Now()
		}
		since = s.Since
		return nil
	})
	return since, err
}

// settlingTime is how long a queue that this process may have declared must have been known before anything is put into
// it that is acknowledged elsewhere for that. A node of RabbitMQ 3.10 that is killed within a second of the declaration of
// a quorum queue comes back with a queue that has no leader, and what it had confirmed is out of reach for good: the
// declaration is on disk, the registration of the queue's log is not yet (ra_directory saves when it was idle for half a
// second, https://github.com/rabbitmq/ra/blob/main/src/ra_directory.erl). Whoever finds a queue cannot tell its age:
// another replica may have declared it just before.
const SettlingTime = 2 * time.Second

// settle waits; false means that giveUp was closed before.
func (l *Connection) settle(left time.Duration, giveUp <-chan struct{}) bool {
	if left <= 0 {
		return true
	}
	timer := time.NewTimer(left)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-l.watched: // what follows fails, and says why
	case <-giveUp:
		return false
	}
	return true
}

func (l *Connection) forget(queue string) {
	_ = l.see(queue, func(s *Sighting) error {
		s.Since = time.Time{}
		return nil
	})
}

// take returns a channel that nobody uses.
func (l *Connection) take() (ConfirmChannel, error) {
	for {
		l.mu.Lock()
		n := len(l.idle)
		if n == 0 {
			l.mu.Unlock()
			return l.Open()
		}
		last := l.idle[n-1]
		l.idle = l.idle[:n-1]
		l.mu.Unlock()
		if last.Reusable() {
			return last, nil
		}
		last.Close()
	}
}

// putBack keeps a channel for the next message, or closes it.
func (l *Connection) putBack(used ConfirmChannel) {
	if l.keep(used) {
		return
	}
	used.Close()
}

func (l *Connection) keep(used ConfirmChannel) bool {
	if !used.Reusable() {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.idle) >= idleOutlets {
		return false
	}
	l.idle = append(l.idle, used)
	return true
}

// ConfirmChannel is a channel on which one message at a time is under way, so that what the broker says is about that message.
type ConfirmChannel interface {
	// Send publishes and waits for the broker's word until giveUp is closed.
	Send(queue string, m broker.Publishing, giveUp <-chan struct{}) error
	// Reusable tells whether another message may be sent: not on a channel that was closed, nor on one on which the
	// word on an earlier message is still to come.
	Reusable() bool
	Close()
}

// confirming is a channel of the broker in confirm mode.
type confirming struct {
	ch      *broker.Channel
	returns chan broker.Returned
	ended   chan *broker.AMQPError
	owed    bool // a message was given up whose confirm may still come
}

func openChannel(conn *broker.Connection) (ConfirmChannel, error) {
	ch, err := conn.Channel()
	if err != nil {
		return nil, fmt.Errorf("open channel: %w", broker.Explain(err))
	}
	c := &confirming{
		ch: ch, returns: ch.NotifyReturn(make(chan broker.Returned, 1)), ended: ch.NotifyClose(make(chan *broker.AMQPError, 1)),
	}
	if err := ch.Confirm(false); err != nil {
		c.Close()
		return nil, fmt.Errorf("switch confirms on: %w", broker.Explain(err))
	}
	return c, nil
}

// Send publishes with mandatory: without it the broker confirms a message too that no queue took. A return always comes
// before the confirm of its message (https://www.rabbitmq.com/docs/confirms#when-publishes-are-confirmed).
func (c *confirming) Send(queue string, m broker.Publishing, giveUp <-chan struct{}) error {
	confirm, err := c.ch.PublishWithDeferredConfirm("", queue, true, false, m)
	switch {
	case err != nil && c.ch.IsClosed():
		return c.whyEnded()
	case err != nil:
		return broker.Explain(err)
	}
	select {
	case <-confirm.Done():
	case <-giveUp:
		c.owed = true
		return ErrNoConfirm
	}
	if c.ch.IsClosed() {
		return c.whyEnded()
	}
	select {
	case <-c.returns:
		return errUnroutable
	default:
	}
	if !confirm.Acked() {
		return ErrNacked
	}
	return nil
}

func (c *confirming) Reusable() bool { return !c.owed && !c.ch.IsClosed() }

func (c *confirming) Close() { _ = c.ch.Close() }

// whyEnded gives the broker's words for the end of the channel.
func (c *confirming) whyEnded() error {
	select {
	case err := <-c.ended:
		return fmt.Errorf("no confirm: %w", broker.ChannelEnd(err))
	case <-time.After(100 * time.Millisecond):
		return errors.New("the broker closed the channel before the confirm")
	}
}
