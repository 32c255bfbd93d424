package retry

import (
	"slices"
	"sort"
	"sync"
	"time"
)

// pool tracks the deliveries that wait in this process. When they take up more than half of the prefetch, it evicts the oldest
// movable ones, so that other messages keep flowing.
type pool struct {
	prefetch int

	mu      sync.Mutex
	size    int       // without the evicted
	movable []*Waiter // oldest first
}

// Waiter is a delivery in the pool.
type Waiter struct {
	Evicted  chan struct{} // closed on eviction
	pool     *pool
	received time.Time
	counted  bool // in size
}

func (p *pool) add(received time.Time, movable bool) *Waiter {
	p.mu.Lock()
	defer p.mu.Unlock()
	w := &Waiter{pool: p, received: received, Evicted: make(chan struct{})}
	if movable {
		at := sort.Search(len(p.movable), func(i int) bool { return p.movable[i].received.After(received) })
		p.movable = slices.Insert(p.movable, at, w)
	}
	p.admitLocked(w)
	return w
}

// readmit takes back an evicted waiter that could not move. It is not evicted again.
func (w *Waiter) readmit() {
	p := w.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	p.admitLocked(w)
}

func (p *pool) admitLocked(w *Waiter) {
	w.counted = true
	for p.size++; 2*p.size > p.prefetch && len(p.movable) > 0; p.size-- {
		oldest := p.movable[0]
		p.movable = slices.Delete(p.movable, 0, 1)
		oldest.counted = false
		close(oldest.Evicted)
	}
}

// Leave removes the waiter from the pool.
func (w *Waiter) Leave() {
	p := w.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	if w.counted {
		p.size--
	}
	p.movable = slices.DeleteFunc(p.movable, func(other *Waiter) bool { return other == w })
}
