package flow

import (
	"sync"
)

// InFlight counts goroutines for somebody who waits until there are none, again and again: a sync.WaitGroup must not be added
// to while a wait for its end returns. The zero value is ready; it is safe for concurrent use.
type InFlight struct {
	mu   sync.Mutex
	n    int
	gone chan struct{} // closed when n becomes 0; nil when nobody waits
}

func (c *InFlight) Enter() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.n++
}

func (c *InFlight) Leave() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.n--
	if c.n == 0 && c.gone != nil {
		close(c.gone)
		c.gone = nil
	}
}

// empty is closed once there is nobody.
func (c *InFlight) Empty() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	gone := c.gone
	switch {
	case c.n == 0:
		gone = make(chan struct{})
		close(gone)
	case gone == nil:
		gone = make(chan struct{})
		c.gone = gone
	}
	return gone
}
