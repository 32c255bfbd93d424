package flow

import (
	"sync"

	"rabbitonce/proxy/wait"
)

// InFlight counts the work that a pause waits for. Unlike a sync.WaitGroup, it may be incremented while a wait returns.
type InFlight struct {
	mu    sync.Mutex
	count int
	empty chan struct{} // closed when count drops to zero; nil until Empty needs it
}

// Enter increments the counter.
func (f *InFlight) Enter() {
	f.mu.Lock()
	defer f.mu.Unlock()

	f.count++
}

// Leave decrements the counter.
func (f *InFlight) Leave() {
	f.mu.Lock()
	defer f.mu.Unlock()

	f.count--
	if f.count == 0 && f.empty != nil {
		close(f.empty)
		f.empty = nil
	}
}

// Busy reports whether the counter is above zero.
func (f *InFlight) Busy() bool { return !wait.IsClosed(f.Empty()) }

// Empty returns a channel that is closed once the counter is zero.
func (f *InFlight) Empty() <-chan struct{} {
	f.mu.Lock()
	defer f.mu.Unlock()

	if f.count == 0 {
		return closedSignal()
	}
	if f.empty == nil {
		f.empty = make(chan struct{})
	}
	return f.empty
}
