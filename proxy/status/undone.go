package status

import (
	"time"
)

// RecentFailure is one such message.
type RecentFailure struct {
	ID       string     `json:"id"`       // shortened, as in the log
	At       time.Time  `json:"at"`       // when it was last tried
	Attempts int        `json:"attempts"` // so far
	Why      string     `json:"why"`      // it did not end done
	Next     *time.Time `json:"next"`     // when it is tried again, about; null for a dead letter
}

// DeadLetterPrefix begins the Why of a dead letter; its reason follows.
const DeadLetterPrefix = "dead letter: "

// UnpublishedSuffix ends the Why of a dead letter that the broker does not have yet.
const UnpublishedSuffix = ", not published yet"

// foreignKey is why a message is not claimed whose key holds no record.
const ForeignKey = "its key in the store holds what another program wrote"
