package flow

import (
	"errors"
)

// errHeldTooLong is the end of a wait for a slot while the brake is on: the broker would take the delivery back soon.
var ErrHeldTooLong = errors.New("the delivery waited too long for a worker slot")
