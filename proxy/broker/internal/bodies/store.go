package bodies

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
)

const (
	// SecretSize is the length of a Store's secret.
	SecretSize = 16
	// TokenSize is the length of a token: secret, serial number, size of the message.
	TokenSize = SecretSize + 8 + 8
)

// Store carries a queue's large bodies from a connection to its consumer, past the AMQP library, which would accept any size and
// need three times as much memory. The library gets a token as the body. It begins with a secret, so no publisher can forge one.
type Store struct {
	Limits
	Secret  [SecretSize]byte
	Discard bool         // the library gets an empty body instead of a token
	Shed    atomic.Int64 // what the queue held when it shed a body

	memory *Memory
	queue  string

	mu     sync.Mutex
	serial uint64
	bodies map[uint64][]byte
}

// NewStore returns the store of a queue.
func NewStore(memory *Memory, queue string) *Store {
	s := &Store{Limits: memory.limits, memory: memory, queue: queue, bodies: map[uint64][]byte{}}
	_, _ = rand.Read(s.Secret[:]) // never fails
	return s
}

// Discarding returns a store for deliveries that belong to no session. It has no room for any large body.
func Discarding() *Store {
	limits := Limits{Large: minLargeBody}
	return &Store{Limits: limits, memory: NewMemory(limits), Discard: true}
}

// AppendToken keeps body, which is nil if it was skipped, and appends its token to b.
func (s *Store) AppendToken(b, body []byte, size int64) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.serial++
	if body != nil {
		s.bodies[s.serial] = body
	}
	b = binary.BigEndian.AppendUint64(append(b, s.Secret[:]...), s.serial)
	return binary.BigEndian.AppendUint64(b, uint64(size))
}

// Redeem exchanges a token for its body, which is nil if it was skipped. Anything else is returned as it is.
func (s *Store) Redeem(token []byte) (body []byte, size int64) {
	if len(token) != TokenSize || !bytes.HasPrefix(token, s.Secret[:]) {
		return token, int64(len(token))
	}
	serial := binary.BigEndian.Uint64(token[SecretSize:])
	s.mu.Lock()
	defer s.mu.Unlock()
	body = s.bodies[serial]
	delete(s.bodies, serial)
	return body, int64(binary.BigEndian.Uint64(token[SecretSize+8:]))
}

// Clear drops the bodies of deliveries that no session will receive.
func (s *Store) Clear() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.bodies)
}

// NoteShed raises Shed to what the queue holds now.
func (s *Store) NoteShed() {
	s.memory.mu.Lock()
	defer s.memory.mu.Unlock()
	s.Shed.Store(max(s.Shed.Load(), s.memory.holdersLocked()[s]))
}

// LeftByOthers is how much of the shared part the other queues do not hold.
func (s *Store) LeftByOthers() int64 {
	s.memory.mu.Lock()
	defer s.memory.mu.Unlock()
	return s.Shared - s.memory.used + s.memory.holdersLocked()[s]
}

// Shortage explains why there is no room for a message of this size.
func (s *Store) Shortage(size int64) error {
	s.memory.mu.Lock()
	defer s.memory.mu.Unlock()
	mib := func(size int64) string { return fmt.Sprintf("%.1f MiB", float64(size)/(1<<20)) }
	var holders []string
	for owner, held := range s.memory.holdersLocked() {
		holders = append(holders, owner.queue+" holds "+mib(held))
	}
	slices.Sort(holders)
	const named = 5
	if len(holders) > named {
		holders = append(holders[:named], "and others hold more")
	}
	return fmt.Errorf("%s; if this lasts, raise the memory limit and GOMEMLIMIT",
		strings.Join(slices.Insert(holders, 0, fmt.Sprintf("no room for %s of the %s for large messages", mib(size), mib(s.Shared))), ", "))
}
