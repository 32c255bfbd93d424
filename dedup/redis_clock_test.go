//go:build servers

package dedup

import (
	"context"
	"testing"
	"time"
)

// The server's clock was set, or this machine slept, since it was last looked at: no lease is granted by what it was reckoned to be.
func TestAClockThatWasSet(t *testing.T) {
	s := openStore(t, sharedRedis.get(t).config())
	b := s.backend.(*redisBackend)
	for name, wrong := range map[string]time.Duration{"back": time.Hour, "forward": -time.Hour, "a little": -time.Second, "not": 0} {
		t.Run(name, func(t *testing.T) {
			b.clocks.update(b.single.Options().Addr, clockReading{time.Now().Add(wrong).UnixMilli(), time.Now()})
			for range 2 { // the second time it is known again
				began := time.Now()
				c, err := s.Claim(t.Context(), claimRequest(testKey(t)+NewDeadID()))
				margin := time.Since(began) + 500*time.Millisecond
				if err != nil || c.Verdict != Claimed || c.Record.Attempts != 1 {
					t.Fatalf("%v, %+v, %v", c.Verdict, c.Record, err)
				}
				if off := c.Record.LeaseUntil.Sub(began) - lease; off.Abs() > margin {
					t.Errorf("the lease ends %v from when it should", off)
				}
				if age := began.Sub(c.Record.FirstClaimed); age.Abs() > margin {
					t.Errorf("first claimed %v ago", age)
				}
			}
		})
	}
}

// Operations on one record that leave together: a renewal that comes with the success of its own claim finds the record as it was.
func TestARenewalWithTheSuccess(t *testing.T) {
	s := openStore(t, sharedRedis.get(t).config())
	c, err := s.Claim(t.Context(), claimRequest(testKey(t)))
	must(t, err)
	done := &request{op: Success{Status: 200, Fingerprint: payload}.operation(c.Lease.key, c.Lease.retention)}
	done.op.created = c.Lease.created
	renewal := &request{op: c.Lease.operation(opRenew)}
	s.backend.run(context.Background(), []*request{done, renewal})
	if done.reply.code != codeApplied || renewal.reply.code != codeApplied {
		t.Errorf("success %q, renewal %q", done.reply.code, renewal.reply.code)
	}
}

// A release and a new claim could arrive after the claim's repeat, and replace its deadline with an earlier time.
func TestASlowReadingOfTheClockReleasesNoClaim(t *testing.T) {
	s := openStore(t, sharedRedis.get(t).config())
	b := s.backend.(*redisBackend)
	b.clocks.update(b.single.Options().Addr, clockReading{clock: time.Now().UnixMilli(), sent: time.Now().Add(-replyTimeout)})

	claim := &request{op: operation{kind: opClaim, key: testKey(t), token: NewToken(), lease: 1000, deadline: 1000, retention: 60_000}}
	needScript, _ := b.runPlain(t.Context(), b.single, []*request{claim})
	must(t, claim.err)
	wantEqual(t, "operations left for the script", 0, len(needScript))
}
