package telemetry

import (
	"sync"
	"time"
)

const throttleInterval = 10 * time.Second

// Throttle allows one log line every ten seconds, so that a service that fails every request cannot flood the log.
type Throttle struct {
	mu         sync.Mutex
	loggedAt   time.Time
	suppressed int // lines since loggedAt
}

// Admit reports whether a line may be logged now. If so, it also returns how many lines it has suppressed since it last
// admitted a line.
func (t *Throttle) Admit(now time.Time) (suppressed int, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()

	if now.Sub(t.loggedAt) < throttleInterval {
		t.suppressed++
		return 0, false
	}

	suppressed = t.suppressed
	t.suppressed = 0
	t.loggedAt = now
	return suppressed, true
}
