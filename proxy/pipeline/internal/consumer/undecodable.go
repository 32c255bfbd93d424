package consumer

import (
	"errors"
	"time"

	"rabbitonce/proxy/broker"
)

const (
	// undecodableTries limits how often an undecodable message is fetched alone. Each try counts towards its delivery limit.
	undecodableTries = 2
	undecodableDelay = time.Minute
)

// undecodable handles a message whose headers the AMQP library cannot decode, which ends the session. The queue then
// fetches one message at a time, so that only that message is redelivered. After a few tries it waits for an operator to remove it.
type undecodable struct {
	isolating bool
	tries     int // while isolating
}

func (u *undecodable) prefetch(usual int) int {
	if u.isolating {
		return 1
	}
	return usual
}

// sessionEnded returns the wait that an undecodable message calls for.
func (u *undecodable) sessionEnded(err error, handled bool) time.Duration {
	switch {
	case !errors.Is(err, broker.ErrUndecodable):
		if handled { // the message is gone
			*u = undecodable{}
		}
		return 0
	case !u.isolating:
		u.isolating = true
		return 0
	}
	if u.tries++; u.tries >= undecodableTries {
		return untilResumed
	}
	return undecodableDelay
}
