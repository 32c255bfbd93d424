package status

import (
	"time"
)

// PauseReason is why a queue stands still because somebody asked for it: the label `why` of queue_paused, the field of the
// same name in /status, and a row in docs/operations.md.
type PauseReason uint8

const (
	PauseAdmin   PauseReason = iota // POST /queues/{queue}/pause
	PauseDrain                      // POST /drain
	PausePreStop                    // GET /drain on HEALTH_ADDR
)

var haltReasonNames = [...]string{PauseAdmin: "admin", PauseDrain: "drain", PausePreStop: "pre-stop"}

func (r PauseReason) String() string { return haltReasonNames[r] }

// PauseReasons lists all values.
func PauseReasons() []PauseReason { return []PauseReason{PauseAdmin, PauseDrain, PausePreStop} }

// remedy is what lets the queue go on.
func (r PauseReason) remedy() string {
	switch r {
	case PauseDrain:
		return "rabbitonce drain --undo, or rabbitonce resume QUEUE, lets it go on"
	case PausePreStop:
		return "it goes on by itself when the service was gone and is back, or after a while"
	}
	return "rabbitonce resume QUEUE lets it go on"
}

// Pause is a reason why a queue stands still, in /status.
type Pause struct {
	Why   string    `json:"why"`
	Since time.Time `json:"since"`
}
