// Package unknown says why the outcome of a request is unknown. Package hint has the advice for each cause.
package unknown

import (
	"errors"

	"rabbitonce/forward"
)

// Cause is the limit of rabbitonce that has ended a request. The zero value means that none has.
type Cause uint8

// The causes.
const (
	Timeout   Cause = iota + 1 // FORWARD_TIMEOUT ran out
	LostLease                  // rabbitonce cut the request off
)

// NoAnswerRecorded is all that is known of a request whose replica may have crashed, stopped or lost the store.
const NoAnswerRecorded = "no answer was recorded before its claim expired"

// ErrLeaseLost is the error of a request with the cause LostLease.
var ErrLeaseLost = errors.New("the lease of the claim was lost")

// CauseOf returns the limit that has left the outcome of a request unknown, or zero.
func CauseOf(result forward.Result) Cause {
	switch {
	case result.Outcome != forward.Unknown:
		return 0
	case errors.Is(result.Err, ErrLeaseLost):
		return LostLease
	case errors.Is(result.Err, forward.ErrTimeout):
		return Timeout
	default:
		return 0
	}
}
