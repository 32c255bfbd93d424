package pipeline

import (
	"slices"
	"sort"
	"sync"
	"time"
)

// backoffPool tracks the deliveries that wait between turns in this process. When they take up more than half of the prefetch, it
// evicts the oldest movable ones, so that other messages keep flowing.
type backoffPool struct {
	prefetch int

	mu      sync.Mutex
	size    int       // without the evicted
	movable []*waiter // oldest first
}

type waiter struct {
	received time.Time
	evicted  chan struct{} // closed on eviction
	counted  bool          // in size
}

func newBackoffPool(prefetch int) *backoffPool { return &backoffPool{prefetch: prefetch} }

func (p *backoffPool) add(received time.Time, movable bool) *waiter {
	p.mu.Lock()
	defer p.mu.Unlock()
	w := &waiter{received: received, evicted: make(chan struct{})}
	if movable {
		at := sort.Search(len(p.movable), func(i int) bool { return p.movable[i].received.After(received) })
		p.movable = slices.Insert(p.movable, at, w)
	}
	p.admitLocked(w)
	return w
}

// readmit takes back an evicted waiter that could not move. It is not evicted again.
func (p *backoffPool) readmit(w *waiter) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.admitLocked(w)
}

func (p *backoffPool) admitLocked(w *waiter) {
	w.counted = true
	for p.size++; 2*p.size > p.prefetch && len(p.movable) > 0; p.size-- {
		oldest := p.movable[0]
		p.movable = slices.Delete(p.movable, 0, 1)
		oldest.counted = false
		close(oldest.evicted)
	}
}

func (p *backoffPool) remove(w *waiter) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if w.counted {
		p.size--
	}
	p.movable = slices.DeleteFunc(p.movable, func(other *waiter) bool { return other == w })
}
