package bodies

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

// Limits are sizes in bytes.
type Limits struct {
	Large  int64 // smaller messages are bounded by the prefetch alone
	Shared int64 // for all large messages together
	Alone  int64 // the same, for a queue that has none yet
}

// Divide divides a memory limit. prefetch is the sum over all queues.
func Divide(limit int64, prefetch int) Limits {
	return Limits{
		Large:  min(max(limit/8/int64(max(prefetch, 1)), minLargeBody), maxLargeBody),
		Shared: limit / 2, Alone: max(limit/2, limit-ownMemory),
	}
}

// Memory allocates the bodies of all queues' large messages within the process's memory limit. A message counts with its body and
// headers until the body has been garbage-collected, so nobody has to release it. Memory is safe for concurrent use.
type Memory struct {
	limits Limits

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
	owner  *Store
	serial uint64
}

// NewMemory returns an empty Memory.
func NewMemory(limits Limits) *Memory { return &Memory{limits: limits} }

// LargestBody is the size above which a body never fits.
func (m *Memory) LargestBody() int64 { return m.limits.Alone }

// Allocate returns a body of this length for a message of this size, or nil if there is no room.
func (s *Store) Allocate(length, size int64) []byte {
	m := s.memory
	m.mu.Lock()
	defer m.mu.Unlock()
	r := m.reservationLocked(s)
	if r != nil && r.state != inUse {
		r = nil // it is for a message that has yet to be requeued
	}
	if reserved := r != nil && size <= r.size; size > m.limits.Alone || !reserved && !m.makeRoomLocked(s, size, r, 0) {
		return nil
	}
	if r != nil {
		if r.size -= size; r.size <= 0 {
			m.removeLocked(r)
		}
	}
	body := make([]byte, length, max(length, minAllocation))
	m.serial++
	m.bodies, m.used = append(m.bodies, allocation{firstByte(body), size, s, m.serial}), m.used+size
	return body
}

func firstByte(body []byte) weak.Pointer[byte] { return weak.Make(&body[:1][0]) }

// makeRoomLocked collects garbage only if size does not fit otherwise, and the last collection is at least this long ago.
// own is the owner's reservation, or nil.
//
// The lock stays held during the collection. Reading a weak pointer meanwhile, as pruneLocked does, would keep its body alive for
// that cycle, and a message would be returned although there is room.
func (m *Memory) makeRoomLocked(owner *Store, size int64, own *reservation, interval time.Duration) bool {
	fits := func() bool {
		kept := m.keptLocked(own)
		return m.used+kept+size <= m.limits.Shared || m.fitsLocked(owner, size+kept, math.MaxUint64)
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
func (m *Memory) fitsLocked(owner *Store, size int64, upTo uint64) bool {
	limit := m.limits.Alone
	for _, a := range m.bodies {
		if a.serial > upTo {
			break
		}
		if size += a.size; a.owner == owner {
			limit = m.limits.Shared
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

func (m *Memory) holdersLocked() map[*Store]int64 {
	holders := map[*Store]int64{}
	for _, a := range m.bodies {
		holders[a.owner] += a.size
	}
	return holders
}
