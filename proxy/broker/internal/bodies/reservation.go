package bodies

import (
	"slices"
	"time"
)

const (
	// reservationTime is how long room is kept for a returned message, which another replica may have taken.
	reservationTime = 5 * time.Second
	// RoomInterval is the longest pause between two looks for room.
	RoomInterval = 500 * time.Millisecond
)

// reservation is a queue's place in the line for memory. Queues take turns, so that a busy one cannot make another return the same
// message again and again.
type reservation struct {
	owner *Store
	size  int64
	state reservationState
	since time.Time
	after uint64 // the serial number of the latest allocation before it
}

type reservationState uint8

const (
	requested reservationState = iota
	granted
	inUse // the owner's next bodies draw on it
)

// IsShort reports whether a queue is waiting for room.
func (m *Memory) IsShort() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.line) > 0
}

// IsWanted reports whether a queue has waited this long for room, and body belongs to a queue that holds at least an average share.
func (m *Memory) IsWanted(body []byte, waited time.Duration) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	starves := func(r *reservation) bool { return r.state == requested && time.Since(r.since) >= waited }
	if cap(body) == 0 || !slices.ContainsFunc(m.line, starves) {
		return false
	}
	first := firstByte(body)
	i := slices.IndexFunc(m.bodies, func(a allocation) bool { return a.first == first })
	if i < 0 {
		return false
	}
	holders := m.holdersLocked()
	return holders[m.bodies[i].owner]*int64(len(holders)) >= m.used
}

// Reserve puts the queue in line unless it is there, and reports whether size bytes are now kept for it. Use or Withdraw must follow.
func (s *Store) Reserve(size int64) bool {
	m := s.memory
	m.mu.Lock()
	defer m.mu.Unlock()
	r := m.reservationLocked(s)
	if r == nil || r.state == inUse {
		m.removeLocked(r)
		r = &reservation{owner: s, since: time.Now(), after: m.serial}
		m.line = append(m.line, r)
	}
	if r.state == requested || size > r.size {
		r.state = requested
		if m.makeRoomLocked(s, size, r, min(time.Since(r.since)/4, RoomInterval/2)) { // all who wait share the collections
			r.state = granted
		}
	}
	r.size = size
	return r.state == granted
}

// Use lets the queue's bodies draw on its granted reservation for reservationTime.
func (s *Store) Use() {
	m := s.memory
	m.mu.Lock()
	defer m.mu.Unlock()
	if r := m.reservationLocked(s); r != nil {
		r.state = inUse
		time.AfterFunc(reservationTime, func() {
			m.mu.Lock()
			defer m.mu.Unlock()
			m.removeLocked(r)
		})
	}
}

// Withdraw takes the queue out of the line.
func (s *Store) Withdraw() {
	m := s.memory
	m.mu.Lock()
	defer m.mu.Unlock()
	m.removeLocked(m.reservationLocked(s))
}

// keptLocked is the room that a queue must leave to others; own is its reservation, or nil. A request holds up those behind it only
// once the bodies that preceded it leave enough room: until then it would gain nothing, and those bodies may stay for long.
func (m *Memory) keptLocked(own *reservation) (kept int64) {
	ahead := true
	for _, r := range m.line {
		if r == own {
			ahead = false
		} else if r.state != requested || ahead && m.fitsLocked(r.owner, r.size, r.after) {
			kept += r.size
		}
	}
	return kept
}

func (m *Memory) reservationLocked(owner *Store) *reservation {
	if i := slices.IndexFunc(m.line, func(r *reservation) bool { return r.owner == owner }); i >= 0 {
		return m.line[i]
	}
	return nil
}

func (m *Memory) removeLocked(r *reservation) {
	m.line = slices.DeleteFunc(m.line, func(other *reservation) bool { return other == r })
}
