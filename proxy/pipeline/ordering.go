package pipeline

import (
	"context"
	"sync"
	"sync/atomic"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/republish"
)

// orderingKey returns the key of a restored delivery. Deliveries without one share "", as do all under ORDERING=queue.
func (q *Queue) orderingKey(d *broker.Delivery) string {
	if q.cfg.Ordering.Strict() {
		return ""
	}
	key, placeholder, _ := q.cfg.Ordering.Keys.Search(republish.Envelope(d))
	q.journal.notePlaceholder("ORDERING", placeholder)
	return key.Value
}

// awaitPredecessors waits until all earlier deliveries of the key are settled, and no policy forbids ORDERING. It reports false once
// drainCtx has ended: a message that started then could overtake one that is returning to the broker.
func (q *Queue) awaitPredecessors(drainCtx context.Context, m *message) bool {
	q.intake.markEntered(m)
	q.delayer.addWaiting(1)
	defer q.delayer.addWaiting(-1)
	withdraw := q.offerBody(m, q.cfg.Retry.Hold)
	select {
	case <-m.ticket.turn:
	case <-drainCtx.Done():
	}
	withdraw()
	_ = q.guard.AwaitOrdering(drainCtx)
	// The end of a session reaches the contexts of its deliveries one after another.
	return drainCtx.Err() == nil && m.ticket.sessionErr() == nil && m.hasBody()
}

// keyQueues keeps one FIFO queue of tickets per ordering key. The queues outlive sessions: a message that is in a POST when its
// session ends keeps its position, and its redelivery waits behind it.
type keyQueues struct {
	nearLimit atomic.Int64 // tickets with that flag
	standby   *standby

	mu  sync.Mutex
	all map[string]*ticket // the last ticket of each non-empty queue
}

// ticket is a delivery's position in a key queue.
type ticket struct {
	queues     *keyQueues
	key        string
	turn       chan struct{} // closed when all earlier tickets have left
	sessionErr func() error  // not nil once the session drains
	nearLimit  bool          // the delivery has been returned broker.ReturnsLimit times
	offered    bool          // it may lose its body at any moment
	shed       bool          // it has lost its body, see shed.go

	// guarded by queues.mu
	next        *ticket
	first, left bool
}

func newKeyQueues() *keyQueues { return &keyQueues{all: map[string]*ticket{}} }

func (k *keyQueues) isEmpty() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return len(k.all) == 0
}

func (k *keyQueues) join(key string) *ticket {
	k.mu.Lock()
	defer k.mu.Unlock()
	t := &ticket{queues: k, key: key, turn: make(chan struct{})}
	if last := k.all[key]; last != nil {
		last.next = t
	} else {
		t.first = true
		close(t.turn)
	}
	k.all[key] = t
	return t
}

// leave gives up the position. Leaving early lets no successor overtake. It may be called twice, and on nil.
func (t *ticket) leave() {
	if t == nil {
		return
	}
	t.queues.mu.Lock()
	defer t.queues.mu.Unlock()
	if t.nearLimit && !t.left {
		t.queues.nearLimit.Add(-1)
	}
	wasFirst := t.first
	t.first, t.left = false, true
	if !wasFirst {
		return
	}
	for next := t.next; next != nil; next = next.next {
		if !next.left {
			next.first = true
			close(next.turn)
			return
		}
	}
	delete(t.queues.all, t.key)
}

// keyLocks makes duplicates within this process take turns, so that they need not poll the store for each other. A lock is held for
// one turn, not across retries. It guarantees nothing: every duplicate still makes its own claim.
type keyLocks struct {
	mu   sync.Mutex
	keys map[string]chan struct{} // closed on unlock; nil without a waiter
}

func newKeyLocks() *keyLocks { return &keyLocks{keys: map[string]chan struct{}{}} }

func (k *keyLocks) tryLock(key string) bool { return k.lockOrWatch(key) == nil }

func (k *keyLocks) lock(ctx context.Context, key string) error {
	for unlocked := k.lockOrWatch(key); unlocked != nil; unlocked = k.lockOrWatch(key) {
		select {
		case <-unlocked:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

// lockOrWatch returns nil if it took the lock, otherwise a channel that is closed on unlock.
func (k *keyLocks) lockOrWatch(key string) <-chan struct{} {
	k.mu.Lock()
	defer k.mu.Unlock()
	unlocked, locked := k.keys[key]
	if locked && unlocked == nil {
		unlocked = make(chan struct{})
	}
	k.keys[key] = unlocked
	return unlocked
}

func (k *keyLocks) unlock(key string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if unlocked := k.keys[key]; unlocked != nil {
		close(unlocked)
	}
	delete(k.keys, key)
}
