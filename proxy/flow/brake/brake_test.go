package brake

import (
	"testing"
	"testing/synctest"
	"time"

	"rabbitonce/forward"
	"rabbitonce/proxy/broker/policy"
	"rabbitonce/proxy/status/failure"
	"rabbitonce/proxy/test/kit/must"
)

var (
	first = Attempt{Number: 1}
	only  = Attempt{Number: 1, Last: true}
	third = Attempt{Number: 3, Repeat: true}
	last  = Attempt{Number: 6, Repeat: true, Last: true}
)

var (
	rejected = failure.Failure{Kind: failure.Request, Outcome: forward.Reject, Status: 422}
	failed   = failure.Failure{Kind: failure.Request, Outcome: forward.Fail, Status: 500}
	deferred = failure.Failure{Kind: failure.Request, Outcome: forward.Defer, Status: 409}
	unknown  = failure.Failure{Kind: failure.Request, Outcome: forward.Unknown, Status: 504}
)

// plainQueue has no limits.
type plainQueue struct{}

func (plainQueue) MessageTTL() time.Duration { return policy.Never }
func (plainQueue) IsNearLimit() bool         { return false }
func (plainQueue) KeepsDeadLetters() bool    { return true }

func afterFailures(n int, a Attempt, f failure.Failure) *Brake {
	b := New(20, plainQueue{}, false)
	for range n {
		b.RecordFailure(a, f)
	}
	return b
}

func TestWhatFailuresHold(t *testing.T) {
	for name, c := range map[string]struct {
		brake *Brake
		want  Level
	}{
		"two rejections":             {afterFailures(2, first, rejected), Off},
		"three rejections":           {afterFailures(3, first, rejected), All},
		"rejected retries":           {afterFailures(3, third, rejected), All},
		"any number of new messages": {afterFailures(5000, first, failed), Retries},
		"19 attempts of one message": {afterFailures(19, Attempt{Key: "a", Number: 2, Repeat: true}, failed), Off},
		"20 attempts of one message": {afterFailures(20, Attempt{Key: "a", Number: 2, Repeat: true}, failed), Retries},
		"one ID, rejected thrice":    {afterFailures(3, Attempt{Key: "a", Number: 1}, rejected), All},
		"any number of retries":      {afterFailures(5000, third, failed), Retries},
		"last retries":               {afterFailures(4, last, failed), Retries},
		"failed only attempts":       {afterFailures(3, only, failed), All},
		"deferred only attempts":     {afterFailures(30, only, deferred), Retries},
		"first unknown outcomes":     {afterFailures(3, first, unknown), All},
		"repeated unknown outcomes":  {afterFailures(30, Attempt{Number: 2, Repeat: true, InDoubt: true}, unknown), Retries},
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
				_, admitted := afterFailures(3, first, failed).Admit(c.attempt)
				must.Equal(t, "admitted", c.want, admitted)
			})
		})
	}
}

func TestOnlyAFailureUsesUpTheTrial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := afterFailures(3, first, failed)
		time.Sleep(LongestPause)

		trial, _ := b.Admit(third)
		_, admitted := b.Admit(third)
		must.Equal(t, "admitted beside the trial", false, admitted)

		trial.Release()
		trial, admitted = b.Admit(third)
		must.Equal(t, "admitted after an unused trial", true, admitted)

		b.RecordFailure(third, failed)
		trial.Release()
		_, admitted = b.Admit(third)
		must.Equal(t, "admitted after a failure", false, admitted)
	})
}

func TestRetriesAndNewMessagesShareTheBudget(t *testing.T) {
	for newFrom := time.Duration(0); newFrom < budgetPeriod; newFrom += time.Minute {
		t.Run("new messages from "+newFrom.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := afterFailures(UnprovenSlots, last, failed)

				for began := time.Now(); time.Since(began) < budgetPeriod; time.Sleep(time.Second) {
					slots, _ := b.Slots()
					switch {
					case slots > 0 && !b.HoldsRetries():
						b.RecordFailure(last, failed)
					case time.Since(began) >= newFrom:
						for range slots {
							b.RecordFailure(first, rejected)
						}
					}
				}

				must.Equal(t, "dead letters", 9, b.State().InARow)
			})
		})
	}
}

func TestWhatRestartsTheFiveMinutesOfRejections(t *testing.T) {
	inDoubt := Attempt{Number: 2, Repeat: true, InDoubt: true}

	for name, c := range map[string]struct {
		inSecondMinute func(*Brake)
		want           time.Duration
	}{
		"another rejection":          {func(b *Brake) { b.RecordFailure(first, rejected) }, 5 * time.Minute},
		"a 500":                      {func(b *Brake) { b.RecordFailure(first, failed) }, 5 * time.Minute},
		"a 500 that gets no retry":   {func(b *Brake) { b.RecordFailure(only, failed) }, 6 * time.Minute},
		"a repeated unknown outcome": {func(b *Brake) { b.RecordFailure(inDoubt, unknown) }, 5 * time.Minute},
		"an unknown outcome":         {func(b *Brake) { b.RecordFailure(first, unknown) }, 6 * time.Minute},
		"a drain":                    {(*Brake).NoteDeploy, 6 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				b := afterFailures(3, first, rejected)
				b.NoteCheck(Check{SurelyAlone: true})

				time.Sleep(time.Minute)
				c.inSecondMinute(b)
				b.RecordFailure(first, rejected)

				for b.InForce() == All && time.Since(began) < time.Hour {
					time.Sleep(time.Second)
				}
				must.Equal(t, "the hold", c.want, time.Since(began))
			})
		})
	}
}
