package claimtable

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"rabbitonce/dedup/database"
)

const (
	maxConnections = 4 // one for each batch in flight, and one for everything else

	// refusalPause is how long the pool does without a connection that the server refused as one too many.
	refusalPause = 30 * time.Second
)

var errClosed = errors.New("the store is closed")

// pool opens up to maxConnections on demand. It is safe for concurrent use.
//
// Logins run in the background. So a caller takes whichever connection is ready first, and a login that outlasts its
// caller serves the next one.
type pool struct {
	connect func(context.Context) (*tableConn, error)

	idle   chan *tableConn
	slots  chan struct{} // a semaphore: one value for each connection that is open, opening or recently refused
	active atomic.Int32  // the connections that are open or opening

	mu       sync.Mutex      // keeps a login from starting while the pool is being closed
	lifetime context.Context // a signal: it ends when the pool is closed
	end      context.CancelFunc
	logins   sync.WaitGroup
}

func newPool(connect func(context.Context) (*tableConn, error)) *pool {
	p := &pool{
		connect: connect,
		idle:    make(chan *tableConn, maxConnections),
		slots:   make(chan struct{}, maxConnections),
	}
	p.lifetime, p.end = context.WithCancel(context.Background())
	return p
}

// take returns an idle connection. If there is none, it starts a login as soon as a slot is free, and waits for any
// connection. It fails if its own login fails.
func (p *pool) take(ctx context.Context) (*tableConn, error) {
	slots := p.slots // nil while our login runs, so that we start only one at a time
	loginResult := make(chan error, 1)

	for {
		if conn := p.takeIdle(); conn != nil {
			return conn, nil
		}

		select {
		case conn := <-p.idle:
			return conn, nil

		case slots <- struct{}{}:
			slots = nil
			p.startLogin(loginResult)

		case err := <-loginResult:
			if err != nil {
				return nil, err
			}
			slots = p.slots // another caller may have taken the new connection

		case <-ctx.Done():
			return nil, fmt.Errorf("wait for a connection to the database: %w", context.Cause(ctx))
		}
	}
}

// takeIdle returns an idle connection, or nil if there is none.
func (p *pool) takeIdle() *tableConn {
	select {
	case conn := <-p.idle:
		return conn
	default:
		return nil
	}
}

// startLogin runs login in the background, unless the pool is closed. The caller must have taken a slot.
func (p *pool) startLogin(result chan<- error) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if p.isClosed() {
		p.freeSlot()
		result <- errClosed
		return
	}

	p.active.Add(1)
	p.logins.Go(func() { result <- p.login() })
}

// login adds a new connection to the idle ones. If the server refuses it as one too many, that is no error while
// the pool has another connection for callers to wait for.
func (p *pool) login() error {
	conn, err := p.connect(p.lifetime)
	if err == nil {
		p.put(conn, nil)
		return nil
	}

	others := p.active.Add(-1)
	if others > 0 && database.TooManyConnections(err) {
		time.AfterFunc(refusalPause, p.freeSlot)
		return nil
	}

	p.freeSlot()
	return err
}

// put returns a connection to the pool. If its use ended with an error, put closes it and all idle connections,
// because they may lead to a former primary. A closed pool keeps no connection either.
func (p *pool) put(conn *tableConn, useErr error) {
	if useErr != nil {
		p.discardIdle()
		p.discard(conn)
		return
	}

	conn.sentWrite = false // the flag covers one use of the connection
	p.idle <- conn
	if p.isClosed() {
		p.discardIdle()
	}
}

func (p *pool) discardIdle() {
	for range len(p.idle) {
		if conn := p.takeIdle(); conn != nil {
			p.discard(conn)
		}
	}
}

func (p *pool) discard(conn *tableConn) {
	conn.Close()
	p.active.Add(-1)
	p.freeSlot()
}

func (p *pool) freeSlot() { <-p.slots }

func (p *pool) isClosed() bool { return p.lifetime.Err() != nil }

// close ends the logins and closes the idle connections. put closes every connection that is returned later.
func (p *pool) close() {
	p.mu.Lock()
	p.end()
	p.mu.Unlock()

	p.logins.Wait()
	p.discardIdle()
}
