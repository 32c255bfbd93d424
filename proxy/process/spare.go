package process

import (
	"sync"
	"time"
)

// closeNoticeTime is how long the broker may still count a connection that has been closed.
const closeNoticeTime = 2 * time.Second

// spareConnections are those that a process can do without, at the broker's limit of connections. They are safe for
// concurrent use once all are added. The comment of package broker says which connection gives way to which.
type spareConnections struct {
	giveWay []func() (freed bool) // the cheapest loss first

	mu      sync.Mutex
	freedAt time.Time
}

func (s *spareConnections) add(giveWay func() (freed bool)) { s.giveWay = append(s.giveWay, giveWay) }

// free closes the first that is open. It reports whether the next dial may find room.
func (s *spareConnections) free() bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	if time.Since(s.freedAt) < closeNoticeTime {
		return true
	}

	for _, giveWay := range s.giveWay {
		if giveWay() {
			s.freedAt = time.Now()
			return true
		}
	}
	return false
}
