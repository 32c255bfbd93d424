package broker

import (
	"context"
	"time"
)

// WithConnection runs f on the queue's connection, one call at a time. After an error f may still be running (see call), so the
// caller must not read what f writes.
func (b *Broker) WithConnection(ctx context.Context, f func(*Connection)) error {
	if err := b.turn.Take(ctx); err != nil {
		return err
	}
	return b.call(ctx, func(s *seat) { f(s.conn.Connection) }, func() {})
}

// call runs f, and then releases the turn, which the caller has taken.
//
// Only closing the connection interrupts a request to the broker. So if ctx ends, call closes a connection that the queue has to
// itself. On a shared one it leaves f to finish in the background, followed by undo. Both end with the connection at the latest.
func (b *Broker) call(ctx context.Context, f func(*seat), undo func()) error {
	s, err := b.takeSeat(ctx)
	if err != nil {
		b.turn.Release()
		return err
	}
	finished, abandoned := make(chan struct{}), make(chan struct{})
	go func() {
		defer b.turn.Release()
		f(s)
		select {
		case finished <- struct{}{}:
		case <-abandoned:
			undo()
		}
	}()
	select {
	case <-finished:
		return nil
	case <-ctx.Done():
		b.CloseUnshared()
	}
	select {
	case <-finished:
		return nil
	case <-time.After(CloseTimeout):
		close(abandoned)
		return context.Cause(ctx)
	}
}

// takeSeat connects if necessary. A queue that may have broken its last connection gets one of its own, and returns to the pool
// when that ends for another reason.
func (b *Broker) takeSeat(ctx context.Context) (*seat, error) {
	last, link := b.seat.Load(), b.link
	switch {
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case last == nil:
	case !last.conn.IsClosed():
		return last, nil
	case last.conn.suspects(b.queue):
		link = newLink(b, link.purpose)
	}
	store := b.window.store
	if link.purpose != forConsuming {
		store = nil
	}
	s, err := link.join(ctx, store)
	if err == nil {
		b.seat.Store(s)
	}
	return s, err
}

// Shares reports whether the pool has given the queue's connection to other queues too.
func (b *Broker) Shares() bool { return b.link.shared }

// CloseUnshared closes the queue's connection, unless other queues may use it.
func (b *Broker) CloseUnshared() {
	if s := b.seat.Load(); s != nil && !s.conn.shared {
		Disconnect(s.conn.Connection)
	}
}

// Close closes the queue's connection at shutdown, for all queues that share it. The broker requeues unacknowledged deliveries.
func (b *Broker) Close() {
	if s := b.seat.Load(); s != nil {
		Disconnect(s.conn.Connection)
	}
}
