package pipeline

import (
	"errors"
	"testing"
	"time"

	"rabbitonce/proxy/broker"
)

// Catches: a message that cannot be decoded asked for without end, until the broker drops it; other trouble that resets the count.
func TestUndecodable(t *testing.T) {
	other := errors.New("network")
	type end struct {
		err      error
		handled  bool
		prefetch int // of the next session
		pause    time.Duration
		giveUp   bool
	}
	for name, ends := range map[string][]end{
		"at the head": {
			{broker.ErrUndecodable, true, 1, 0, false},
			{broker.ErrUndecodable, true, 1, undecodableDelay, false}, // what was before it is done
			{broker.ErrUndecodable, false, 1, undecodableDelay, true},
		},
		"with other trouble between": {
			{broker.ErrUndecodable, true, 1, 0, false},
			{other, false, 1, 0, false},
			{broker.ErrUndecodable, false, 1, undecodableDelay, false},
			{errServiceDown, false, 1, 0, false},
			{broker.ErrUndecodable, false, 1, undecodableDelay, true},
		},
		"taken away": {
			{broker.ErrUndecodable, false, 1, 0, false},
			{broker.ErrUndecodable, false, 1, undecodableDelay, false},
			{other, true, 16, 0, false},
			{broker.ErrUndecodable, false, 1, 0, false},
		},
		"never": {{other, false, 16, 0, false}, {other, true, 16, 0, false}},
	} {
		var u undecodable
		for i, e := range ends {
			pause, giveUp := u.sessionEnded(e.err, e.handled)
			if got := u.prefetch(16); got != e.prefetch || pause != e.pause || giveUp != e.giveUp {
				t.Errorf("%s, session %d: prefetch %d, pause %v, gives up %t; want %+v", name, i+1, got, pause, giveUp, e)
			}
		}
	}
}
