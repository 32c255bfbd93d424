package flow

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rabbitonce/forward"
)

var (
	succeeded = forward.Result{Outcome: forward.Done, Status: 200}
	rejected  = forward.Result{Outcome: forward.Reject, Status: 422}
	crashed   = forward.Result{Outcome: forward.Fail, Status: 500}
	notFound  = forward.Result{Outcome: forward.Fail, Status: 404}
	timedOut  = forward.Result{Outcome: forward.Unknown, Status: 504}
)

// attempt is a message and the service's answer to it.
type attempt struct {
	shape uint64
	res   forward.Result
}

func times(n int, shape uint64, res forward.Result) []attempt {
	return slices.Repeat([]attempt{{shape, res}}, n)
}

// eachItsOwn gives each message another shape.
func eachItsOwn(n int, first uint64, res forward.Result) (all []attempt) {
	for i := range uint64(n) {
		all = append(all, attempt{first + i, res})
	}
	return all
}

// work makes the attempts in order, each for a tenth of a second, and returns how many fitted into the time.
func work(l *Limiter, within time.Duration, attempts []attempt) (made int) {
	ctx, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()
	for _, a := range attempts {
		slot, err := l.Acquire(ctx, time.Now())
		if err != nil {
			break
		}
		began := time.Now()
		time.Sleep(100 * time.Millisecond)
		l.RecordResponseTo(func() uint64 { return a.shape }, a.res, began)
		if a.res.Outcome == forward.Done {
			l.RecordSuccess()
		}
		slot.Release()
		made++
	}
	return made
}

func TestBadMessagesOfANewShapePass(t *testing.T) {
	for name, bad := range map[string][]attempt{
		"rejected":             times(40, 2, rejected),
		"crash the handler":    times(40, 2, crashed),
		"two shapes":           slices.Repeat([]attempt{{2, rejected}, {3, rejected}}, 20),
		"one of a known shape": slices.Concat(times(1, 1, rejected), times(39, 2, rejected)),
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := testLimiter(t, 4, 20)
				round := slices.Concat(bad, times(10, 1, succeeded))
				work(l, time.Minute, times(5, 1, succeeded))
				for i := range 20 { // more short pauses than one run may have
					if made := work(l, 30*time.Second, round); made != len(round) || l.Brake() != nil {
						t.Fatalf("round %d: %d of %d messages in 30 seconds, brake %+v", i, made, len(round), l.Brake())
					}
				}
			})
		})
	}
}

// A service that fails everything after a bad release gets the 20 messages that turn the brake on, and then one for each growing pause.
func TestTheBrakeHoldsAfterABadRelease(t *testing.T) {
	const inAnHour = 20 + 20
	good := times(5, 1, succeeded)
	for name, c := range map[string]struct {
		before, after []attempt
		most          int
	}{
		"the same shape":           {good, times(1000, 1, rejected), inAnHour},
		"mostly a new shape":       {good, slices.Repeat(slices.Concat(times(1, 1, rejected), times(4, 2, rejected)), 200), inAnHour},
		"only a new shape":         {good, times(1000, 2, rejected), inAnHour + maxShortPauses},
		"a new shape, wrong path":  {good, times(1000, 2, notFound), inAnHour},
		"a new shape, no answer":   {good, times(1000, 2, timedOut), inAnHour},
		"every shape is new":       {eachItsOwn(5, 0, succeeded), eachItsOwn(1000, 5, rejected), inAnHour},
		"too many shapes to tell":  {eachItsOwn(maxShapes, 10, succeeded), times(1000, 2, rejected), inAnHour},
		"nothing succeeded before": {nil, times(1000, 2, rejected), inAnHour - 17},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := testLimiter(t, 4, 20)
				work(l, time.Hour, c.before)
				if made := work(l, time.Hour, c.after); made > c.most || l.Brake() == nil {
					t.Errorf("%d messages failed in an hour, want at most %d; brake %+v", made, c.most, l.Brake())
				}
			})
		})
	}
}

func TestFewSuccessesAreLookedAt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, looks := testLimiter(t, 4, 20), 0
		for range 10_000 {
			time.Sleep(time.Millisecond)
			l.RecordResponseTo(func() uint64 { looks++; return 1 }, succeeded, time.Now())
		}
		if looks < 190 || looks > 210 {
			t.Errorf("%d looks in ten seconds, want a burst of 100 and ten a second", looks)
		}
	})
}

func TestTheHintDoesNotBlameSettingsThatWorked(t *testing.T) {
	for successes, blames := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			l := testLimiter(t, 4, 3)
			work(l, time.Minute, slices.Concat(times(successes, 1, succeeded), times(3, 1, rejected)))
			if hint := l.Brake().Hint; strings.Contains(hint, "CSRF") != blames || strings.Contains(hint, "FORWARD_URL") != blames {
				t.Errorf("after %d successes: %s", successes, hint)
			}
		})
	}
}
