package brake

import (
	"time"

	"rabbitonce/proxy/wait"
)

// Pauses double from FirstPause to LongestPause.
const (
	FirstPause   = 15 * time.Second
	LongestPause = 5 * time.Minute
)

// pause is the growing time between two trials.
type pause struct {
	until   time.Time
	lengths wait.Backoff
}

// newPause returns a pause that has just ended.
func newPause() pause {
	return pause{until: time.Now(), lengths: wait.Backoff{First: FirstPause, Last: LongestPause}}
}

func (p *pause) isRunning() bool { return time.Now().Before(p.until) }

// begin starts the next pause, unless one is running: requests that fail together make one pause.
func (p *pause) begin() {
	if !p.isRunning() {
		p.until = time.Now().Add(p.lengths.Next())
	}
}

// extendTo makes the pause last at least until end.
func (p *pause) extendTo(end time.Time) {
	if end.After(p.until) {
		p.until = end
	}
}
