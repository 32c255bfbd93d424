package broker

import (
	"context"
	"sync/atomic"

	"rabbitonce/proxy/broker/internal/bodies"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/internal/wait"
)

// PoolSize is how many connections the consumers of a process share. Up to this many consumers have one each.
// One for each of many queues would be costly for the broker. With a single one, every lost connection would hit all queues.
const PoolSize = 4

// Pool spreads consumers over a few connections. Its zero value is ready to use. One goroutine must create all its Brokers before
// any of them connects.
type Pool struct {
	links   map[Purpose][]*link
	members map[Purpose]int
}

// Consumer returns the Broker for the sessions of a queue.
func (p *Pool) Consumer(cfg *config.Config, queue string) *Broker {
	return p.add(New(cfg), forConsuming, queue)
}

// Unshared returns a Broker for the sessions of a queue that needs a connection of its own.
func Unshared(cfg *config.Config, queue string) *Broker { return new(Pool).Consumer(cfg, queue) }

// StandIn returns the Broker for a consumer that keeps a queue alive. It never shares a connection with a session.
func (p *Pool) StandIn(cfg *config.Config, queue string) *Broker {
	return p.add(New(cfg), ForKeepAlive, queue)
}

func (p *Pool) add(b *Broker, purpose Purpose, queue string) *Broker {
	if p.links == nil {
		p.links, p.members = map[Purpose][]*link{}, map[Purpose]int{}
	}
	n := p.members[purpose]
	p.members[purpose]++
	if n < PoolSize {
		p.links[purpose] = append(p.links[purpose], newLink(b, purpose))
	}
	b.queue, b.link = queue, p.links[purpose][n%PoolSize]
	b.link.shared = n >= PoolSize
	return b
}

// link is one place in a pool. It replaces its connection when that is lost or has no channels left.
type link struct {
	dialer  *Broker
	purpose Purpose
	shared  bool
	failure atomic.Pointer[error] // of the latest dial that failed

	turn    wait.Semaphore // guards the rest, and is held during a dial
	current *pooledConn
	broke   bool // a queue has broken an earlier connection
}

func newLink(dialer *Broker, purpose Purpose) *link {
	return &link{dialer: dialer, purpose: purpose, turn: make(wait.Semaphore, 1)}
}

// join returns a seat on an open connection. Callers that waited for a dial share its failure: otherwise each would wait for the
// timeouts of all before it.
func (l *link) join(ctx context.Context, store *bodies.Store) (*seat, error) {
	earlier := l.failure.Load()
	if err := l.turn.Take(ctx); err != nil {
		return nil, err
	}
	defer l.turn.Release()
	if c := l.current; c != nil && c.IsClosed() {
		l.broke = l.broke || causedByQueue(c.closeNotice())
	} else if c != nil && !c.isFull() {
		return c.addSeat(store), nil
	}
	if failure := l.failure.Load(); failure != earlier {
		return nil, *failure
	}
	c, err := l.dialer.dialPooled(ctx, l.purpose)
	if err != nil {
		if ctx.Err() == nil {
			l.failure.Store(&err)
		}
		return nil, err
	}
	l.current, c.shared, c.afterBreak = c, l.shared, l.broke
	return c.addSeat(store), nil
}
