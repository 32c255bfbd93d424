package broker

import (
	"math"
	"runtime"
	"slices"
	"sync"
	"time"
	"weak"
)

const (
	// ownMemory is what the process needs besides bodies.
	ownMemory = 20 << 20
	// The bounds of the size from which a message counts as large.
	minLargeBody, maxLargeBody = 16 << 10, 256 << 10
	// minAllocation keeps a short body from sharing a block with other objects, which would delay its collection.
	minAllocation = 32
)

// Memory allocates the bodies of all queues' large messages within the process's memory limit. A message counts with its body and
// headers until the body has been garbage-collected, so nobody has to release it. Memory is safe for concurrent use.
type Memory struct {
	large  int64 // smaller messages are bounded by the prefetch alone
	shared int64 // for all large messages together
	alone  int64 // the same, for a queue that has none yet

	mu        sync.Mutex
	bodies    []allocation
	serial    uint64 // of the latest allocation
	used      int64
	pruneAt   int
	collected time.Time
	line      []*reservation // oldest first, one for each owner at most
}

type allocation struct {
	first  weak.Pointer[byte]
	size   int64
	owner  *bodyStore
	serial uint64
}

// NewMemory divides a limit in bytes. prefetch is the sum over all queues.
func NewMemory(limit int64, prefetch int) *Memory {
	return &Memory{
		large:  min(max(limit/8/int64(max(prefetch, 1)), minLargeBody), maxLargeBody),
		shared: limit / 2, alone: max(limit/2, limit-ownMemory),
	}
}

// LargestBody is the size above which a body never fits.
func (m *Memory) LargestBody() int64 { return m.alone }

// allocate returns a body of this length for a message of this size, or nil if there is no room.
func (m *Memory) allocate(owner *bodyStore, length, size int64) []byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	r := m.reservationLocked(owner)
	if r != nil && r.state != inUse {
		r = nil // it is for a message that has yet to be requeued
	}
	if reserved := r != nil && size <= r.size; size > m.alone || !reserved && !m.makeRoomLocked(owner, size, r, 0) {
		return nil
	}
	if r != nil {
		if r.size -= size; r.size <= 0 {
			m.removeLocked(r)
		}
	}
	body := make([]byte, length, max(length, minAllocation))
	m.serial++
	m.bodies, m.used = append(m.bodies, allocation{firstByte(body), size, owner, m.serial}), m.used+size
	return body
}

func firstByte(body []byte) weak.Pointer[byte] { return weak.Make(&body[:1][0]) }

// makeRoomLocked collects garbage only if size does not fit otherwise, and the last collection is at least this long ago.
// own is the owner's reservation, or nil.
func (m *Memory) makeRoomLocked(owner *bodyStore, size int64, own *reservation, interval time.Duration) bool {
	fits := func() bool {
		kept := m.keptLocked(own)
		return m.used+kept+size <= m.shared || m.fitsLocked(owner, size+kept, math.MaxUint64)
	}
	if !fits() || len(m.bodies) > m.pruneAt {
		m.pruneLocked()
	}
	if !fits() && time.Since(m.collected) >= interval {
		runtime.GC()
		m.collected = time.Now()
		m.pruneLocked()
	}
	return fits()
}

// fitsLocked reports whether size fits beside the allocations up to a serial number. A queue that has none may exceed the shared
// part, so that a queue that fills that part does not stop the others.
func (m *Memory) fitsLocked(owner *bodyStore, size int64, upTo uint64) bool {
	limit := m.alone
	for _, a := range m.bodies {
		if a.serial > upTo {
			break
		}
		if size += a.size; a.owner == owner {
			limit = m.shared
		}
	}
	return size <= limit
}

func (m *Memory) pruneLocked() {
	m.bodies = slices.DeleteFunc(m.bodies, func(a allocation) bool { return a.first.Value() == nil })
	m.used, m.pruneAt = 0, 2*len(m.bodies)+64
	for _, a := range m.bodies {
		m.used += a.size
	}
}

func (m *Memory) holdersLocked() map[*bodyStore]int64 {
	holders := map[*bodyStore]int64{}
	for _, a := range m.bodies {
		holders[a.owner] += a.size
	}
	return holders
}
