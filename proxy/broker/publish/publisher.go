package publish

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"rabbitonce/proxy/broker"
)

const (
	// confirmTimeout is how long a publish may wait for the broker's word before it is given up, with its channel. Time
	// in which the broker blocks publishers does not count.
	confirmTimeout = 15 * time.Second
	// outletsPerQueue is how many messages may be under way to one queue: one whose confirms do not come, as that of a
	// quorum queue without a majority, holds up this many and nobody who publishes elsewhere.
	outletsPerQueue = 4
)

var ErrClosing = errors.New("publishing has ended with the process")

// publisher puts messages into queues and returns only when the broker has confirmed them. It has one connection, with
// as many channels as messages are under way. It is safe for concurrent use.
//
// It owns a goroutine for each message under way, which may outlive the publish that began it (the broker's word is
// awaited all the same), and one for the connection's notices. closeNow waits for all of them.
type Publisher struct {
	broker *broker.Broker
	Dial   func(context.Context) (*Connection, error)
	Alarm  func(error) // told when the broker begins to block publishers, and with nil when it ends; set before the first publish

	connecting chan struct{} // holds one token: who has it may dial

	mu     sync.Mutex
	link   *Connection              // nil before the first connection
	places map[string]chan struct{} // by queue, one token a message under way
	closed bool
	work   sync.WaitGroup // begun under mu, never once closed
}

func New(b *broker.Broker) *Publisher {
	return &Publisher{broker: b, Dial: func(ctx context.Context) (*Connection, error) { return dialLink(ctx, b) }, connecting: make(chan struct{}, 1), places: map[string]chan struct{}{}}
}

// publish puts m into a queue, which is declared when it does not exist. Nil means that the broker has it; after any
// error it may have it all the same.
func (p *Publisher) Publish(ctx context.Context, to broker.Destination, m broker.Publishing) error {
	if err := p.tryPublish(ctx, to, m); err != nil {
		return p.broker.Grants.Advise(fmt.Errorf("publish to queue %s: %w", to.Queue, err))
	}
	return nil
}

func (p *Publisher) tryPublish(ctx context.Context, to broker.Destination, m broker.Publishing) error {
	place := p.place(to.Queue)
	select {
	case place <- struct{}{}:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	leave := func() { <-place }
	l, err := p.connect(ctx)
	if err == nil {
		err = l.blocked.wait(ctx) // what is sent now would fill the socket and wait there
	}
	if err != nil {
		leave()
		return err
	}
	answer, overdue := make(chan error, 1), make(chan struct{})
	if !p.begin(func() { defer leave(); p.attempt(l, to, m, answer, overdue) }) {
		leave()
		return ErrClosing
	}
	select {
	case err := <-answer:
		return err
	case <-overdue:
		return ErrNoConfirm
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// attempt sends m and answers. It closes overdue when the broker's word does not come in time.
func (p *Publisher) attempt(l *Connection, to broker.Destination, m broker.Publishing, answer chan<- error, overdue chan struct{}) {
	answered := make(chan struct{})
	p.work.Go(func() {
		if l.blocked.outlasts(confirmTimeout, answered) {
			close(overdue)
		}
	})
	answer <- l.put(to, m, overdue)
	close(answered)
}

// place is where a queue's messages under way take their tokens.
func (p *Publisher) place(queue string) chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	place, ok := p.places[queue]
	if !ok {
		place = make(chan struct{}, outletsPerQueue)
		p.places[queue] = place
	}
	return place
}

// begin starts a goroutine that closeNow waits for. False: it is too late.
func (p *Publisher) begin(f func()) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.closed {
		p.work.Go(f)
	}
	return !p.closed
}

// current is the link that works, nil when there is none; latest the last one, dead or alive, nil before the first.
func (p *Publisher) current() (current, latest *Connection) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.link == nil || p.link.IsClosed() {
		return nil, p.link
	}
	return p.link, p.link
}

// isBlocked tells whether the broker blocks publishers now.
func (p *Publisher) IsBlocked() bool {
	l, _ := p.current()
	return l != nil && l.blocked.active()
}

// connect returns the link, dialling when there is none that works. The notices of the one before have ended by then,
// so that nothing they say is taken for the new one's.
func (p *Publisher) connect(ctx context.Context) (*Connection, error) {
	if l, _ := p.current(); l != nil {
		return l, nil
	}
	select {
	case p.connecting <- struct{}{}:
		defer func() { <-p.connecting }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	l, before := p.current()
	if l != nil {
		return l, nil
	}
	if before != nil {
		select {
		case <-before.watched:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
	l, err := p.Dial(ctx)
	if err != nil {
		return nil, err
	}
	if !p.adopt(l) {
		l.HangUp()
		return nil, ErrClosing
	}
	return l, nil
}

// adopt makes l the link in use, unless it is too late for one.
func (p *Publisher) adopt(l *Connection) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.closed {
		p.link = l
		p.work.Go(func() { p.watch(l) })
	}
	return !p.closed
}

// watch follows the link's notices until it ends.
func (p *Publisher) watch(l *Connection) {
	defer close(l.watched)
	defer p.unblock(l)
	for notice := range l.notices {
		if !notice.Active {
			p.unblock(l)
			continue
		}
		l.blocked.begin()
		if p.Alarm != nil {
			p.Alarm(fmt.Errorf("the broker blocks publishers (%s): free memory or disk on the broker", notice.Reason))
		}
	}
}

func (p *Publisher) unblock(l *Connection) {
	if l.blocked.end() && p.Alarm != nil {
		p.Alarm(nil)
	}
}

// Close ends the connection and everything that waits on it.
func (p *Publisher) Close() {
	p.mu.Lock()
	p.closed = true
	l := p.link
	p.mu.Unlock()
	if l != nil {
		l.HangUp()
	}
	p.work.Wait()
}
