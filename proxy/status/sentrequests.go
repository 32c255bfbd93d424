package status

import (
	"time"
)

// InFlightRequest is one of them.
type InFlightRequest struct {
	ID      string    `json:"id"`      // shortened, as in the log
	Since   time.Time `json:"since"`   // when it was sent
	Attempt int       `json:"attempt"` // as in Delivery-Attempt

	Index int `json:"-"` // in the list
}
