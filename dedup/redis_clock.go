package dedup

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
)

// serverClocks remembers the servers' clocks, because a record written by SET needs the server's time in advance.
type serverClocks struct {
	mu     sync.Mutex
	latest map[string]clockReading // by address
}

// clockReading is the result of one TIME command.
type clockReading struct {
	clock int64     // the server's reply, in Unix milliseconds
	sent  time.Time // the local time at which the command was sent
}

// reading returns the latest reading of a server's clock, and asks the server if there is none.
func (c *serverClocks) reading(ctx context.Context, server *redis.Client) (clockReading, error) {
	address := server.Options().Addr

	c.mu.Lock()
	reading, known := c.latest[address]
	c.mu.Unlock()
	if known {
		return reading, nil
	}

	sentAt := time.Now()
	serverTime, err := readClock(ctx, server)
	if err != nil {
		return clockReading{}, err
	}

	reading = clockReading{clock: serverTime.UnixMilli(), sent: sentAt}
	c.update(address, reading)
	return reading, nil
}

// errBadClock is like an error reply: a new connection does not help.
const errBadClock = scriptError("the reply to TIME has more microseconds than a second, as from the Redis proxy of Envoy 1.40: " +
	"point REDIS_URL at Redis itself, or pass its connections through as plain TCP")

// readClock asks a server for its time. It refuses a reply that go-redis would read as a time decades ahead: claims are
// written by this clock, and judged by the one that the script reads.
func readClock(ctx context.Context, server *redis.Client) (time.Time, error) {
	reply, err := server.Do(ctx, "time").Int64Slice()
	if err != nil {
		return time.Time{}, err
	}
	if len(reply) != 2 {
		return time.Time{}, fmt.Errorf("the reply to TIME has %d numbers instead of 2", len(reply))
	}

	seconds, microseconds := reply[0], reply[1]
	if microseconds >= time.Second.Microseconds() {
		return time.Time{}, errBadClock
	}
	return time.Unix(seconds, 0).Add(time.Duration(microseconds) * time.Microsecond), nil
}

// update remembers the latest reading of the server at an address.
func (c *serverClocks) update(address string, reading clockReading) {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.latest[address] = reading
}

// estimate returns the server's clock at a local time. The result is up to a round trip ahead but never behind,
// so no lease ends on the server before it ends here.
func (r clockReading) estimate(at time.Time) int64 {
	elapsed := at.Sub(r.sent)
	return r.clock + milliseconds(elapsed)
}

// isAccurate reports whether an estimate of the server's clock was good enough for a lease. An estimate goes wrong
// when the server's clock jumps or this host is suspended.
func isAccurate(estimate, actual int64, roundTrip time.Duration) bool {
	// A slow reading puts the estimate ahead by up to its own duration, which only lengthens the lease. That must count
	// as accurate: a claim that is released and made again could arrive late, and shorten the deadline of its repeat.
	const maxAhead = batchTimeout

	// The estimate is for the time of sending, and the server read its clock up to a round trip later.
	tooFarBehind := actual-estimate > milliseconds(roundTrip)
	tooFarAhead := estimate-actual > milliseconds(maxAhead)
	return !tooFarBehind && !tooFarAhead
}
