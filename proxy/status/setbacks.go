package status

import (
	"time"
)

// Brake is a queue's brake in /status: messages in a row did not end done.
type Brake struct {
	Since  time.Time `json:"since"`
	Next   time.Time `json:"next"` // the next message is not tried before
	InARow int       `json:"in_a_row"`
	Last   string    `json:"last"`
	Hint   string    `json:"hint"`
}
