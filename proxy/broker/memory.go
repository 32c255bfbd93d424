package broker

import (
	"context"
	"runtime"
	"slices"
	"sync"
	"time"
	"weak"

	"rabbitonce/proxy/backoff"
)

const (
	// ownMemory is what the process needs besides bodies.
	ownMemory = 20 << 20
	// The bounds of the size from which a body counts as large.
	minLargeBody, maxLargeBody = 16 << 10, 256 << 10
	// reservationTime is how long room is kept for a returned message, which another replica may have taken.
	reservationTime = 5 * time.Second
)

// Memory allocates the large bodies of all queues within the process's memory limit. A body counts until it has been
// garbage-collected, so nobody has to release it. Memory is safe for concurrent use.
type Memory struct {
	large  int64 // smaller bodies are bounded by the prefetch alone
	shared int64 // for all large bodies together
	alone  int64 // for one, if there is no other
	turn   chan struct{}

	mu       sync.Mutex
	bodies   []allocation
	used     int64
	pruneAt  int
	reserved *reservation // holds the token of turn
}

type allocation struct {
	first weak.Pointer[byte]
	size  int64
}

type reservation struct {
	owner *bodyStore
	size  int64
}

// NewMemory divides a limit in bytes. prefetch is the sum over all queues.
func NewMemory(limit int64, prefetch int) *Memory {
	return &Memory{
		large:  min(max(limit/8/int64(max(prefetch, 1)), minLargeBody), maxLargeBody),
		shared: limit / 2, alone: max(limit/2, limit-ownMemory), turn: make(chan struct{}, 1),
	}
}

// LargestBody is the size above which a body never fits.
func (m *Memory) LargestBody() int64 { return m.alone }

// IsShort reports whether a queue is waiting for room.
func (m *Memory) IsShort() bool { return len(m.turn) > 0 }

// allocate returns nil if there is no room.
func (m *Memory) allocate(owner *bodyStore, size int64) []byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	r, forOthers := m.reserved, int64(0)
	if r != nil && r.owner != owner {
		forOthers = r.size
	}
	if size > m.alone || !m.makeRoomLocked(size, forOthers) {
		return nil
	}
	if r != nil && r.owner == owner {
		if r.size -= size; r.size <= 0 {
			m.endReservationLocked(r)
		}
	}
	body := make([]byte, size)
	m.bodies, m.used = append(m.bodies, allocation{weak.Make(&body[0]), size}), m.used+size
	return body
}

// makeRoomLocked collects garbage only if size does not fit otherwise.
func (m *Memory) makeRoomLocked(size, forOthers int64) bool {
	fits := func() bool { return m.used+forOthers == 0 || m.used+forOthers+size <= m.shared }
	if !fits() || len(m.bodies) > m.pruneAt {
		m.pruneLocked()
	}
	if !fits() {
		runtime.GC()
		m.pruneLocked()
	}
	return fits()
}

func (m *Memory) pruneLocked() {
	m.bodies = slices.DeleteFunc(m.bodies, func(a allocation) bool { return a.first.Value() == nil })
	m.used, m.pruneAt = 0, 2*len(m.bodies)+64
	for _, a := range m.bodies {
		m.used += a.size
	}
}

// reserve waits until size bytes are free, and keeps them for owner. Queues take turns, so that a busy one cannot make
// another return the same message again and again.
func (m *Memory) reserve(ctx context.Context, owner *bodyStore, size int64) error {
	select {
	case m.turn <- struct{}{}:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	r := &reservation{owner, size}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.reserved = r
	polls := backoff.Backoff{First: 10 * time.Millisecond, Last: 500 * time.Millisecond}
	for !m.makeRoomLocked(size, 0) {
		m.mu.Unlock()
		err := backoff.Sleep(ctx, polls.Next())
		m.mu.Lock()
		if err != nil {
			m.endReservationLocked(r)
			return err
		}
	}
	time.AfterFunc(reservationTime, func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.endReservationLocked(r)
	})
	return nil
}

func (m *Memory) endReservationLocked(r *reservation) {
	if m.reserved == r {
		m.reserved = nil
		<-m.turn
	}
}
