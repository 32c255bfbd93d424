package simulation

import (
	"fmt"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/world"
)

// The figures are the dead letters of each replica of 0.11.0, with FORWARD_ON_UNKNOWN=deadletter.
func TestBrokenServiceWithUnknownOutcomesIsHeldForAsLongAsItFails(t *testing.T) {
	for _, c := range rows([]struct {
		flaw                   flaw
		arrival                arrival
		inTenMinutes, inAnHour int
	}{
		{"504", afterSuccess, 27, 37},
		{"504", atStart, 8, 18},
		{breaks, afterSuccess, 29, 39},
		{breaks, atStart, 8, 18},
		{hangs, afterSuccess, 26, 35},
		{hangs, atStart, 8, 16},
	}) {
		for _, replicas := range sample(randomFor(t, c), 1, 3) {
			runDay(t, fmt.Sprint(c.flaw, " ", c.arrival), replicas, world.Options{}, func(d *day) {
				d.failWith(badMessages(c.flaw))
				d.meetBad(300, c.arrival)

				// The pauses vary by a fifth, so a replica can fit in a few more than it usually does.
				d.Until(10 * time.Minute)
				d.wantDeadLettersBelow((c.inTenMinutes+3)*replicas + 1)
				d.Until(time.Hour)
				d.wantDeadLettersBelow((c.inAnHour+4)*replicas + 1)
			})
		}
	}
}
