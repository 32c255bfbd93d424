package outbound

import (
	"sync"
	"time"
)

// recentAddresses is a set of reply addresses that empties itself after each lifetime. Its zero value remembers none.
// It is safe for concurrent use.
type recentAddresses struct {
	lifetime time.Duration

	mu        sync.Mutex
	addresses map[string]bool
	expires   time.Time
}

func (r *recentAddresses) has(address string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()

	return r.addresses[address] && time.Now().Before(r.expires)
}

func (r *recentAddresses) add(address string) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if now := time.Now(); !now.Before(r.expires) {
		r.addresses = map[string]bool{}
		r.expires = now.Add(r.lifetime)
	}
	r.addresses[address] = true
}
