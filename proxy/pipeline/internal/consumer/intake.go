package consumer

import (
	"slices"
	"sync"

	"rabbitonce/proxy/pipeline/internal/message"
)

// A handler is "entering" while it waits for its first worker slot. One that waits for anything else has called
// message.MarkEntered, so that it does not hold up the backlog.
const (
	minEntering = 8  // below this, new goroutines are started for the backlog
	maxEntering = 64 // below this, finished handlers take from the backlog: enough that a free slot never waits for a handler
)

// Intake starts handlers in order of arrival. Most of a prefetch only waits for a worker slot, and does so in the backlog: a
// goroutine for each delivery would have a stack to grow, and to scan in every garbage collection.
type Intake struct {
	handle     func(message.Arrival)
	start      func(func()) // starts a goroutine
	addWaiting func(int64)
	onEntered  func()

	mu       sync.Mutex
	backlog  []message.Arrival // begins at next
	next     int
	entering int
}

// NewIntake returns an empty intake.
func NewIntake(handle func(message.Arrival), start func(func()), addWaiting func(int64)) *Intake {
	i := &Intake{handle: handle, start: start, addWaiting: addWaiting}
	i.onEntered = func() {
		i.mu.Lock()
		defer i.mu.Unlock()
		i.entering--
		i.startHandlersLocked()
	}
	return i
}

// Add appends to the backlog.
func (i *Intake) Add(a message.Arrival) {
	a.OnEntered = i.onEntered
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.next > len(i.backlog)/2 {
		i.backlog, i.next = slices.Delete(i.backlog, 0, i.next), 0
	}
	i.backlog = append(i.backlog, a)
	i.addWaiting(1)
	i.startHandlersLocked()
}

// startHandlersLocked keeps the backlog moving, also after its session has ended: that ends every wait of an entering handler.
func (i *Intake) startHandlersLocked() {
	for i.entering < minEntering && i.next < len(i.backlog) {
		a := i.popLocked()
		i.start(func() {
			for ok := true; ok; a, ok = i.pop() {
				i.handle(a)
			}
		})
	}
}

func (i *Intake) pop() (message.Arrival, bool) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.entering >= maxEntering || i.next == len(i.backlog) {
		return message.Arrival{}, false
	}
	return i.popLocked(), true
}

func (i *Intake) popLocked() message.Arrival {
	a := i.backlog[i.next]
	i.backlog[i.next] = message.Arrival{} // do not keep the message alive
	i.next++
	i.entering++
	i.addWaiting(-1)
	return a
}
