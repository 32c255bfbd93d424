package flow

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rabbitonce/forward"
	"rabbitonce/proxy/flow/brake"
	"rabbitonce/proxy/test/kit/must"
)

var (
	succeeded = forward.Result{Outcome: forward.Done, Status: 200}
	rejected  = forward.Result{Outcome: forward.Reject, Status: 422}
	wrongType = forward.Result{Outcome: forward.Reject, Status: 415}
	notFound  = forward.Result{Outcome: forward.Fail, Status: 404}
	timedOut  = forward.Result{Outcome: forward.Unknown, Status: 504}
)

func times(n int, res forward.Result) []forward.Result {
	return slices.Repeat([]forward.Result{res}, n)
}

// work sends one message for each answer, each in a tenth of a second, and returns how many fitted into the time.
func work(l *Limiter, within time.Duration, answers []forward.Result) (made int) {
	ctx, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()

	for _, answer := range answers {
		slot, err := l.Acquire(ctx, time.Now(), nil)
		if err != nil {
			break
		}

		began := time.Now()
		time.Sleep(100 * time.Millisecond)
		l.RecordAttempt(brake.OnlyAttempt(), answer, began)
		if answer.Outcome == forward.Done {
			l.RecordSuccess()
		}

		slot.Release()
		made++
	}
	return made
}

func TestEachSuccessRenewsTheShortPausesOfAnOrderedQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := testLimiter(t, 4, 20)
		const ordered = true
		l.Brake = brake.New(20, plainQueue{}, ordered)
		l.throttle.brake = l.Brake

		round := slices.Concat(times(1, succeeded), times(400, rejected))

		for range 3 {
			must.Equal(t, "messages in eight minutes", len(round), work(l, 8*time.Minute, round))
		}
	})
}

// Where the brake does not let go, the service gets the 20 messages that turn the brake on, and then one for each pause.
func TestTheBrakeHoldsAfterABadRelease(t *testing.T) {
	const inAnHour = 20 + 20

	for name, c := range map[string]struct {
		successes int
		answer    forward.Result
		most      int
	}{
		"rejected content":         {5, rejected, inAnHour},
		"another rejection":        {5, wrongType, inAnHour},
		"failed only attempts":     {5, notFound, inAnHour},
		"no answer":                {5, timedOut, inAnHour},
		"nothing succeeded before": {0, rejected, inAnHour - 17},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := testLimiter(t, 4, 20)
				work(l, time.Hour, times(c.successes, succeeded))

				made := work(l, time.Hour, times(1000, c.answer))
				if made > c.most || l.BrakeStatus() == nil {
					t.Errorf("%d messages failed in an hour, want at most %d; brake %+v", made, c.most, l.BrakeStatus())
				}
			})
		})
	}
}

func TestTheHintDoesNotBlameSettingsThatWorked(t *testing.T) {
	for successes, blames := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			l := testLimiter(t, 4, 3)
			work(l, time.Minute, slices.Concat(times(successes, succeeded), times(3, rejected)))

			hint := l.BrakeStatus().Hint
			if strings.Contains(hint, "FORWARD_BODY") != blames {
				t.Errorf("after %d successes: %s", successes, hint)
			}
		})
	}
}
