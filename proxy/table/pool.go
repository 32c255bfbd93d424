package table

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"time"

	"rabbitonce/dedup/secure"
	"rabbitonce/proxy/internal/wait"
)

const (
	// Timeout limits a look or an examination, including the wait for a connection.
	Timeout        = 10 * time.Second
	maxConnections = 2
)

var errTimeout = errors.New("the database did not answer within 10s")

// database is one connection, in the dialect of its server.
type database interface {
	// read returns the rows that the server takes for want. It fails on a replica.
	read(ctx context.Context, l layout, want row) (reading, error)
	describe(ctx context.Context, l layout) (*form, error)
	close()
}

type dialer func(context.Context) (database, error)

// netDialer is an interface, because a function would make Config incomparable.
type netDialer interface {
	DialContext(ctx context.Context, network, address string) (net.Conn, error)
}

// row is a row as text. NULL is empty.
type row []string

// reading is what one look saw. Open transactions are read before committed rows: otherwise a commit in between would be in neither.
type reading struct {
	writers     []Writer // PostgreSQL
	uncommitted []row    // MariaDB and MySQL
	committed   []row
}

type connection struct {
	database // nil until it is dialled
	url      secure.Secret
	number   uint64           // unique in its pool, from 1
	forms    map[layout]*form // of the tables that passed their examination
}

// Pool holds the connections of a process: two at most, and one per URL, so that a database that hangs does not block the others.
// It is safe for concurrent use.
type Pool struct {
	inUse wait.Semaphore // one token per connection in use

	mu      sync.Mutex
	turns   map[secure.Secret]wait.Semaphore // one token while the URL's connection is in use
	idle    []*connection                    // least recently used first
	open    int                              // idle or in use
	created uint64
}

// NewPool returns a pool without connections.
func NewPool() *Pool {
	return &Pool{inUse: make(wait.Semaphore, maxConnections), turns: map[secure.Secret]wait.Semaphore{}}
}

// use calls do with a connection. If an idle connection fails, do is called again with a new one: the server may have closed it.
func (p *Pool) use(ctx context.Context, cfg Config, do func(context.Context, *connection) error) error {
	url := cfg.currentURL()
	ctx, cancel := context.WithTimeoutCause(ctx, Timeout, errTimeout)
	defer cancel()
	for _, tokens := range []wait.Semaphore{p.turnOf(url), p.inUse} {
		if err := tokens.Take(ctx); err != nil {
			return err
		}
		defer tokens.Release()
	}
	for ctx.Err() == nil {
		c := p.take(url)
		reused := c.database != nil
		err := c.ensureDialled(ctx, cfg.Dial)
		if err == nil {
			err = do(ctx, c)
		}
		p.giveBack(c, err)
		if deadline, _ := ctx.Deadline(); err != nil && !time.Now().Before(deadline) {
			<-ctx.Done() // a dial can notice the deadline before the context does
		}
		if err == nil || !reused && ctx.Err() == nil {
			return err
		}
	}
	return context.Cause(ctx)
}

func (p *Pool) turnOf(url secure.Secret) wait.Semaphore {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.turns[url] == nil {
		p.turns[url] = make(wait.Semaphore, 1)
	}
	return p.turns[url]
}

// take requires a token of inUse, so a full pool has an idle connection.
func (p *Pool) take(url secure.Secret) *connection {
	p.mu.Lock()
	defer p.mu.Unlock()
	if i := slices.IndexFunc(p.idle, func(c *connection) bool { return c.url == url }); i >= 0 {
		c := p.idle[i]
		p.idle = slices.Delete(p.idle, i, i+1)
		return c
	}
	if p.open == maxConnections {
		p.closeOldestLocked()
	}
	p.open++
	p.created++
	return &connection{url: url, number: p.created, forms: map[layout]*form{}}
}

// giveBack closes a connection after any error, because it may be in a transaction, or lead to a former primary.
func (p *Pool) giveBack(c *connection, err error) {
	if err != nil && c.database != nil {
		c.close()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if err != nil {
		p.open--
	} else {
		p.idle = append(p.idle, c)
	}
}

// Close closes the idle connections.
func (p *Pool) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for len(p.idle) > 0 {
		p.closeOldestLocked()
	}
}

func (p *Pool) closeOldestLocked() {
	p.idle[0].close()
	p.idle = slices.Delete(p.idle, 0, 1)
	p.open--
}

// ensureDialled parses the URL for each connection, which reads its certificate files again.
func (c *connection) ensureDialled(ctx context.Context, via netDialer) error {
	if c.database != nil {
		return nil
	}
	dial, err := parseURL(c.url, via)
	if err == nil {
		c.database, err = dial(ctx)
	}
	return err
}
