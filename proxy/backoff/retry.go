package backoff

import (
	"math/rand/v2"
	"time"
)

// jitter spreads d by a fifth to either side, so that messages that failed together do not come back together.
func Jitter(d time.Duration) time.Duration {
	return time.Duration(float64(d) * (0.8 + 0.4*rand.Float64()))
}

// shortened is d less up to a fifth, for the same reason.
func Shortened(d time.Duration) time.Duration {
	return time.Duration(float64(d) * (0.8 + 0.2*rand.Float64()))
}

// Spread is how long after its deadline a request is repeated whose outcome is unknown, up to a step of the ladder. Requests
// that were cut off together had about the same deadline; sent together again they would end together again, if one of
// them is what ends the service, and the others would go to the dead letters with it.
func Spread(step time.Duration) time.Duration {
	return time.Duration(rand.Float64() * float64(step))
}

// backoff is a pause that doubles from first to last, for things that are tried for ever.
type Backoff struct {
	First, Last time.Duration
	next        time.Duration
}

// Next is the next pause, jittered.
func (b *Backoff) Next() time.Duration {
	if b.next == 0 {
		b.next = b.First
	}
	d := b.next
	b.next = min(2*b.next, b.Last)
	return Jitter(d)
}

func (b *Backoff) Reset() { b.next = 0 }
