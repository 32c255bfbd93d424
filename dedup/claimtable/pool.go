package claimtable

import "sync"

// idlePool keeps the connections that are not in use. It is safe for concurrent use.
type idlePool struct {
	mu     sync.Mutex
	conns  []*tableConn
	closed bool
}

// take removes the most recently used connection from the pool. It returns nil if the pool is empty.
func (p *idlePool) take() *tableConn {
	p.mu.Lock()
	defer p.mu.Unlock()

	if len(p.conns) == 0 {
		return nil
	}

	last := len(p.conns) - 1
	conn := p.conns[last]
	p.conns = p.conns[:last]

	conn.sentWrite = false // the flag covers one use of the connection
	return conn
}

// put returns a connection to the pool. If its use ended with an error, put closes it and all idle connections,
// because they may lead to a former primary. A closed pool keeps no connection either.
func (p *idlePool) put(conn *tableConn, useErr error) {
	var toClose []*tableConn

	p.mu.Lock()
	p.conns = append(p.conns, conn)
	if useErr != nil || p.closed {
		toClose = p.conns
		p.conns = nil
	}
	p.mu.Unlock()

	for _, conn := range toClose {
		conn.Close()
	}
}

// close closes the idle connections, and makes put close every connection that is returned later.
func (p *idlePool) close() {
	p.mu.Lock()
	p.closed = true
	p.mu.Unlock()

	for {
		conn := p.take()
		if conn == nil {
			return
		}
		conn.Close()
	}
}
