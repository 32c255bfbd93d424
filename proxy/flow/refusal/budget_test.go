package refusal

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"rabbitonce/forward"
	"rabbitonce/proxy/test/kit/must"
)

var tooMany = forward.Result{Outcome: forward.Defer, Status: http.StatusTooManyRequests}

func afterAnswers(n int, result forward.Result, earlierRefusals int) *Budget {
	b := NewBudget()
	for range n {
		b.RecordAnswer(result, earlierRefusals)
	}
	return b
}

func TestWhatSpendsTheBudget(t *testing.T) {
	deferredFor := func(wait time.Duration) forward.Result {
		return forward.Result{Outcome: forward.Defer, RetryAfter: wait}
	}

	for name, c := range map[string]struct {
		answers, earlierRefusals int
		result                   forward.Result
		want                     bool
	}{
		"49 third refusals":      {49, 2, tooMany, false},
		"50 third refusals":      {50, 2, tooMany, true},
		"second refusals":        {500, 1, tooMany, false},
		"failures":               {500, 2, forward.Result{Outcome: forward.Fail}, false},
		"deferrals for a minute": {50, 2, deferredFor(time.Minute), true},
		"deferrals for an hour":  {500, 2, deferredFor(time.Hour), false},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := afterAnswers(c.answers, c.result, c.earlierRefusals)

			must.Equal(t, name+": spent", c.want, !b.Admits(2))
			must.Equal(t, name+": admits a message after one refusal", true, b.Admits(1))
		})
	}
}

func TestSuccessesAndTimeRepayABoundedDebt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := afterAnswers(1000, tooMany, 2)

		for range 5 {
			b.RecordSuccess()
		}
		time.Sleep(5 * time.Second)
		must.Equal(t, "spent when the debt is repaid", true, b.IsSpent())

		b.RecordSuccess()
		must.Equal(t, "spent after another success", false, b.IsSpent())

		time.Sleep(time.Hour)
		for range maxTokens {
			b.RecordAnswer(tooMany, 2)
		}
		must.Equal(t, "spent, however long it was unused", true, b.IsSpent())
	})
}

func TestAScheduleIsNoRefusal(t *testing.T) {
	must.Equal(t, "a task that was deferred each hour", 0, Count(23, 23*time.Hour))
	must.Equal(t, "a young message", 3, Count(3, time.Minute))
	must.Equal(t, "a message that has waited ten minutes for a token", 1, Count(2, 10*time.Minute))
}

func TestTheAdviceNeedsASuccessAndEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := afterAnswers(manyRefusals, tooMany, 1)
		must.Equal(t, "advice in an outage", false, b.SeesLimit())

		b.RecordSuccess()
		b.RecordAnswer(tooMany, 1)
		must.Equal(t, "advice at a limit", true, b.SeesLimit())

		time.Sleep(adviceLasts)
		must.Equal(t, "advice afterwards", false, b.SeesLimit())
	})
}
