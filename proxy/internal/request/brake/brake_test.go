package brake

import (
	"testing"
	"testing/synctest"
	"time"

	"rabbitonce/proxy/internal/dev/kit/must"
)

var (
	first = Attempt{Number: 1}
	only  = Attempt{Number: 1, Last: true}
	third = Attempt{Number: 3, Repeat: true}
	last  = Attempt{Number: 6, Repeat: true, Last: true}
)

func afterFailures(n int, a Attempt, kind Kind) *Brake {
	b := New(20)
	for range n {
		b.RecordFailure(a, kind)
	}
	return b
}

func TestWhatFailuresHold(t *testing.T) {
	for name, c := range map[string]struct {
		brake *Brake
		want  Level
	}{
		"two rejections":             {afterFailures(2, first, Rejected), Off},
		"three rejections":           {afterFailures(3, first, Rejected), All},
		"rejected retries":           {afterFailures(3, third, BadContent), All},
		"any number of new messages": {afterFailures(5000, first, Failed), Retries},
		"19 attempts of one message": {afterFailures(19, Attempt{Key: "a", Number: 2, Repeat: true}, Failed), Off},
		"20 attempts of one message": {afterFailures(20, Attempt{Key: "a", Number: 2, Repeat: true}, Failed), Retries},
		"one ID, rejected thrice":    {afterFailures(3, Attempt{Key: "a", Number: 1}, Rejected), All},
		"any number of retries":      {afterFailures(5000, third, Failed), Retries},
		"last retries":               {afterFailures(4, last, Failed), Retries},
		"failed only attempts":       {afterFailures(3, only, Failed), All},
		"deferred only attempts":     {afterFailures(30, only, Deferred), Retries},
		"first unknown outcomes":     {afterFailures(3, first, Unknown), All},
		"repeated unknown outcomes":  {afterFailures(30, Attempt{Number: 2, Repeat: true, InDoubt: true}, Unknown), Retries},
	} {
		t.Run(name, func(t *testing.T) { must.Equal(t, "level", c.want, c.brake.Level()) })
	}
}

func TestWhichAttemptsPassAPause(t *testing.T) {
	for name, c := range map[string]struct {
		attempt Attempt
		want    bool
	}{
		"only":                   {only, true},
		"second":                 {Attempt{Number: 2, Repeat: true}, true},
		"second and last":        {Attempt{Number: 2, Repeat: true, Last: true}, false},
		"second in doubt":        {Attempt{Number: 2, Repeat: true, InDoubt: true}, false},
		"third":                  {third, false},
		"third after a deferral": {Attempt{Number: 3, Repeat: true, Invited: true}, true},
		"third at five minutes":  {Attempt{Number: 3, Repeat: true, Age: 5 * time.Minute}, true},
		"fourth at an hour":      {Attempt{Number: 4, Repeat: true, Age: time.Hour}, false},
		"fourth at two hours":    {Attempt{Number: 4, Repeat: true, Age: 2 * time.Hour}, true},
		"last at any age":        {Attempt{Number: 6, Repeat: true, Last: true, Age: 100 * time.Hour}, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				_, admitted := afterFailures(3, first, Failed).Admit(c.attempt)
				must.Equal(t, "admitted", c.want, admitted)
			})
		})
	}
}

func TestOnlyAFailureUsesUpTheTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := afterFailures(3, first, Failed)
		time.Sleep(LongestPause)

		turn, _ := b.Admit(third)
		_, admitted := b.Admit(third)
		must.Equal(t, "admitted beside the turn", false, admitted)

		turn.Release()
		turn, admitted = b.Admit(third)
		must.Equal(t, "admitted after an unused turn", true, admitted)

		b.RecordFailure(third, Failed)
		turn.Release()
		_, admitted = b.Admit(third)
		must.Equal(t, "admitted after a failure", false, admitted)
	})
}

func TestRetriesAndNewMessagesShareTheBudget(t *testing.T) {
	for newFrom := time.Duration(0); newFrom < budgetPeriod; newFrom += time.Minute {
		t.Run("new messages from "+newFrom.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := afterFailures(UnprovenSlots, last, Failed)

				for began := time.Now(); time.Since(began) < budgetPeriod; time.Sleep(time.Second) {
					slots, _ := b.Slots()
					switch {
					case slots > 0 && !b.HoldsRetries():
						b.RecordFailure(last, Failed)
					case time.Since(began) >= newFrom:
						for range slots {
							b.RecordFailure(first, Rejected)
						}
					}
				}

				must.Equal(t, "dead letters", 9, b.State().InARow)
			})
		})
	}
}
