// Package demotion remembers the broker's hosts that a process has left, although they accept logins. A node that is
// cut off from its cluster is such a host.
package demotion

import (
	"sync"
	"time"
)

// Duration is how long a host stays demoted.
const Duration = 5 * time.Minute

// List holds the demoted hosts of a process. It is safe for concurrent use, and its zero value is empty.
type List struct {
	demotedAt sync.Map // by address, a time.Time
}

// Add demotes a host from now on.
func (l *List) Add(address string) { l.demotedAt.Store(address, time.Now()) }

// Since returns when a host was demoted, or the zero time if it is not demoted now.
func (l *List) Since(address string) time.Time {
	value, found := l.demotedAt.Load(address)
	if !found {
		return time.Time{}
	}

	demotedAt := value.(time.Time)
	if time.Since(demotedAt) > Duration {
		return time.Time{}
	}
	return demotedAt
}
