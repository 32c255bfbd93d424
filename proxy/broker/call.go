package broker

import (
	"context"
	"time"
)

// WithConnection runs f on the queue's connection, one call at a time. After an error f may still be running (see
// callAndUnlock), so the caller must not read what f writes.
func (b *Broker) WithConnection(ctx context.Context, f func(*Connection)) error {
	if err := b.callLock.Take(ctx); err != nil {
		return err
	}

	run := func(handle *connHandle) { f(handle.conn.Connection) }
	nothingToUndo := func() {}
	return b.callAndUnlock(ctx, run, nothingToUndo)
}

// callAndUnlock runs f on the queue's connection, and then releases callLock, which the caller has taken.
//
// Only closing the connection interrupts a request to the broker. So if ctx ends, an unshared connection is closed. On
// a shared connection the call is abandoned: f finishes in the background, and then undo cleans up what f has created.
// Neither outlives the connection.
func (b *Broker) callAndUnlock(ctx context.Context, f func(*connHandle), undo func()) error {
	handle, err := b.ensureConnected(ctx)
	if err != nil {
		b.callLock.Release()
		return err
	}

	finished := make(chan struct{})
	abandoned := make(chan struct{})
	go func() {
		defer b.callLock.Release()

		f(handle)
		select {
		case finished <- struct{}{}: // the caller takes the result
		case <-abandoned: // the caller has returned
			undo()
		}
	}()

	select {
	case <-finished:
		return nil
	case <-ctx.Done():
		b.CloseUnshared()
	}

	// Give f a last moment to finish.
	select {
	case <-finished:
		return nil
	case <-time.After(CloseTimeout):
		close(abandoned)
		return context.Cause(ctx)
	}
}

// ensureConnected returns the queue's handle on an open connection, and connects if necessary.
func (b *Broker) ensureConnected(ctx context.Context) (*connHandle, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}

	previous := b.handle.Load()
	if previous != nil && !previous.conn.IsClosed() {
		return previous, nil
	}

	// If this queue may have made the broker close the last connection, connect it apart from the pool, where it cannot
	// harm other queues. b.slot stays unchanged, so a later reconnect can return to the pool.
	slot := b.slot
	isSuspect := previous != nil && previous.conn.mayBeBrokenBy(b.queue)
	if isSuspect {
		slot = newPoolSlot(b, slot.purpose)
		b.apart.Store(slot)
	}

	allocator := b.window.allocator
	if slot.purpose != forConsuming {
		allocator = nil // only a session takes large bodies
	}

	handle, err := slot.join(ctx, allocator)
	if IsAtLimit(err) {
		handle = b.joinAsGuest(ctx, allocator, isSuspect)
	}
	if handle == nil {
		return nil, err
	}

	b.refusedAt = time.Time{}
	b.handle.Store(handle)
	return handle, nil
}

// Shares reports whether the pool has given the queue's connection to other queues too.
func (b *Broker) Shares() bool { return b.slot.shared.Load() }

// CloseUnshared closes the queue's connection, unless other queues may use it.
func (b *Broker) CloseUnshared() {
	if handle := b.handle.Load(); handle != nil && !handle.conn.shared.Load() {
		Disconnect(handle.conn.Connection)
	}
}

// Close closes the queue's connection at shutdown, for all queues that share it. The broker requeues unacknowledged
// deliveries.
func (b *Broker) Close() {
	if handle := b.handle.Load(); handle != nil {
		Disconnect(handle.conn.Connection)
	}
}
