package status

import "time"

// Publishing is the state of the connection that carries the service's own messages.
type Publishing struct {
	State   string    `json:"state"`
	Since   time.Time `json:"since"`
	Problem string    `json:"problem,omitempty"`
}

// The values of Publishing.State.
const (
	PublishingConnected = "connected"
	PublishingBlocked   = "blocked" // by a memory or disk alarm
	PublishingAway      = "away"
)

// Down reports whether publishing is configured and does not work. p may be nil.
func (p *Publishing) Down() bool { return p != nil && p.State != PublishingConnected }
