package publish

import (
	"context"
	"fmt"
	"sync"
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/internal/wait"
)

const (
	// confirmTimeout is when a publish and its channel are given up. Time during a broker alarm does not count.
	confirmTimeout = 15 * time.Second
	// maxInFlightPerQueue keeps a queue that does not confirm, such as a quorum queue without a majority, from delaying others.
	maxInFlightPerQueue = 4
)

// Publisher has one connection, with one channel for each message in flight. It is safe for concurrent use. Close waits for
// its goroutines: one that reads the connection's notices, and two for each message, which may outlive a cancelled Publish.
//
// Messages do not share a channel, because the broker also confirms a message that it could not route. Only a basic.return tells
// of that, and it does not say which publish it belongs to.
type Publisher struct {
	// Alarm is called when the broker blocks publishers, and with nil when that ends. Set it before the first Publish.
	Alarm func(error)

	broker   *broker.Broker
	dial     func(context.Context) (*connection, error)
	dialLock wait.Semaphore

	mu     sync.Mutex
	conn   *connection               // the latest; may be nil or closed
	slots  map[string]wait.Semaphore // by queue, one token for each message in flight
	closed bool
	work   sync.WaitGroup
}

// New returns a Publisher that connects on first use.
func New(b *broker.Broker) *Publisher {
	p := &Publisher{Alarm: func(error) {}, broker: b, dialLock: make(wait.Semaphore, 1), slots: map[string]wait.Semaphore{}}
	p.dial = p.dialBroker
	return p
}

// Publish puts m into a queue, and declares the queue if it is missing. Nil means that the broker has confirmed the
// message. After an error the broker may have it all the same.
func (p *Publisher) Publish(ctx context.Context, to broker.Destination, m broker.Publishing) error {
	send := func(c *connection, giveUp <-chan struct{}) error { return c.publish(to, m, giveUp) }
	if err := p.publish(ctx, to.Queue, send); err != nil {
		return p.broker.Advise(fmt.Errorf("publish to queue %s: %w", to.Queue, err))
	}
	return nil
}

// PublishAll puts messages into an existing queue, in order, without waiting for each confirm. Nil means that the broker has
// confirmed them all. After an error it may have any of them.
func (p *Publisher) PublishAll(ctx context.Context, queue string, batch []broker.Publishing) error {
	err := p.publish(ctx, queue, func(c *connection, giveUp <-chan struct{}) error { return c.publishAll(queue, batch, giveUp) })
	if err != nil {
		largest := 0
		for _, m := range batch {
			largest = max(largest, len(m.Body))
		}
		return p.broker.Advise(fmt.Errorf("publish to queue %s: %w", queue, publishError(err, largest)))
	}
	return nil
}

func (p *Publisher) publish(ctx context.Context, queue string, send func(c *connection, giveUp <-chan struct{}) error) error {
	slots := p.slotsOf(queue)
	if err := slots.Take(ctx); err != nil {
		return err
	}
	conn, err := p.connect(ctx)
	if err == nil {
		err = wait.For(ctx, conn.alarm.Cleared()) // a message sent during an alarm would only fill the socket
	}
	if err != nil {
		slots.Release()
		return err
	}
	result, done, timedOut := make(chan error, 1), make(chan struct{}), make(chan struct{})
	started := p.goUnlessClosed(func() {
		defer slots.Release()
		p.work.Go(func() { conn.alarm.TimeOut(confirmTimeout, done, timedOut) })

		err := send(conn, timedOut)
		conn.closeIfBroken(err)

		result <- err
		close(done)
	})
	if !started {
		slots.Release()
		return ErrClosing
	}
	select {
	case err := <-result:
		return err
	case <-timedOut:
		return ErrNoConfirm
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// FrameSize returns the limit for a message's properties and headers together. It connects, because the limit is negotiated.
func (p *Publisher) FrameSize(ctx context.Context) (int, error) {
	conn, err := p.connect(ctx)
	if err != nil {
		return 0, p.broker.Advise(err)
	}
	return conn.frameSize, nil
}

// Prepare declares a queue in the background, so that a later Publish need not wait for SettlingTime. It ignores errors, which
// that Publish reports.
func (p *Publisher) Prepare(ctx context.Context, to broker.Destination) {
	slots := p.slotsOf(to.Queue)
	p.goUnlessClosed(func() {
		select {
		case slots <- struct{}{}:
			defer slots.Release()
		default:
			return // the queue is in use already
		}
		if conn, err := p.connect(ctx); err == nil {
			_, _ = conn.ensureQueue(to)
		}
	})
}

// IsBlocked reports whether the broker blocks publishers now.
func (p *Publisher) IsBlocked() bool {
	conn, open := p.latestConn()
	return open && conn.alarm.Active()
}

// Close closes the connection, which fails every publish in flight.
func (p *Publisher) Close() {
	p.mu.Lock()
	p.closed = true
	conn := p.conn
	p.mu.Unlock()
	if conn != nil {
		conn.disconnect()
	}
	p.work.Wait()
}

func (p *Publisher) slotsOf(queue string) wait.Semaphore {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.slots[queue] == nil {
		p.slots[queue] = make(wait.Semaphore, maxInFlightPerQueue)
	}
	return p.slots[queue]
}

func (p *Publisher) goUnlessClosed(f func()) (started bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.closed {
		p.work.Go(f)
	}
	return !p.closed
}

func (p *Publisher) latestConn() (conn *connection, open bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.conn, p.conn != nil && !p.conn.broken.Load() && !p.conn.isClosed()
}

// connect returns the open connection, and dials if there is none.
func (p *Publisher) connect(ctx context.Context) (*connection, error) {
	if conn, open := p.latestConn(); open {
		return conn, nil
	}
	if err := p.dialLock.Take(ctx); err != nil {
		return nil, err
	}
	defer p.dialLock.Release()
	conn, open := p.latestConn()
	if open {
		return conn, nil
	}
	if conn != nil { // a late notice of the old connection must not clear an alarm of the new one
		if err := wait.For(ctx, conn.ended); err != nil {
			return nil, err
		}
	}
	conn, err := p.dial(ctx)
	if err == nil && !p.adoptUnlessClosed(conn) {
		conn.disconnect()
		return nil, ErrClosing
	}
	return conn, err
}

func (p *Publisher) adoptUnlessClosed(conn *connection) (adopted bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.closed {
		p.conn = conn
		p.work.Go(func() {
			defer close(conn.ended)
			if conn.alarm.Watch(p.Alarm) {
				p.Alarm(nil)
			}
		})
	}
	return !p.closed
}
