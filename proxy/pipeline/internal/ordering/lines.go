package ordering

import (
	"sync"
	"sync/atomic"
)

// lines keeps one line of tickets for each ordering key. The lines outlive sessions: a message that is in a POST when its session
// ends keeps its position, and its redelivery waits behind it.
type lines struct {
	nearLimit atomic.Int64 // tickets with that flag

	mu  sync.Mutex
	all map[string]*ticket // the last ticket of each line
}

// ticket is a delivery's place in a line.
type ticket struct {
	lines     *lines
	key       string
	atHead    chan struct{} // closed when all earlier tickets have left
	nearLimit bool          // the delivery has been returned broker.ReturnsLimit times

	// guarded by lines.mu
	next        *ticket
	first, left bool
}

func (k *lines) isEmpty() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return len(k.all) == 0
}

func (k *lines) join(key string, nearLimit bool) *ticket {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.all == nil {
		k.all = map[string]*ticket{}
	}
	if nearLimit {
		k.nearLimit.Add(1)
	}
	t := &ticket{lines: k, key: key, atHead: make(chan struct{}), nearLimit: nearLimit}
	if last := k.all[key]; last != nil {
		last.next = t
	} else {
		t.first = true
		close(t.atHead)
	}
	k.all[key] = t
	return t
}

// Leave gives up the position. Leaving early lets no successor overtake. It may be called twice.
func (t *ticket) Leave() {
	t.lines.mu.Lock()
	defer t.lines.mu.Unlock()
	if t.nearLimit && !t.left {
		t.lines.nearLimit.Add(-1)
	}
	wasFirst := t.first
	t.first, t.left = false, true
	if !wasFirst {
		return
	}
	for next := t.next; next != nil; next = next.next {
		if !next.left {
			next.first = true
			close(next.atHead)
			return
		}
	}
	delete(t.lines.all, t.key)
}
