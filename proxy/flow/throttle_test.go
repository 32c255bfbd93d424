package flow

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/broker/policy"
	"rabbitonce/proxy/flow/brake"
	"rabbitonce/proxy/status/failure"
	"rabbitonce/proxy/status/hint"
	"rabbitonce/proxy/test/kit/must"
)

// earlyFailures turn the brake on before the first success.
const earlyFailures = 3

// free is how many slots could be had at once.
func free(th *throttle) int {
	th.mu.Lock()
	defer th.mu.Unlock()
	limit, _ := th.limitLocked()
	return max(limit-th.inUse, 0)
}

func TestThrottleRamp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		th := testThrottle(t, 10, 0)
		time.Sleep(time.Minute) // it begins with the first caller
		for _, want := range []int{1, 2, 4, 8, 10, 10} {
			must.Equal(t, "slots", want, free(th))
			time.Sleep(rampStep)
		}
		th.restartRamp()
		time.Sleep(time.Minute)
		must.Equal(t, "slots after the service was away", 1, free(th))
	})
}

// Each success makes room for three more messages, so a fast service gets all slots almost at once.
func TestThrottleRampOfAQuickService(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		th := testThrottle(t, 10, 0)
		for successes, want := range []int{1, 4, 7, 10, 10} {
			if got := free(th); got != want {
				t.Errorf("%d slots after %d successes, want %d", got, successes, want)
			}
			th.recordSuccess()
		}
		th.restartRamp()
		must.Equal(t, "slots after the service was away", 1, free(th))
		var taken atomic.Int32 // waiters get their slots when another message succeeds
		for range 5 {
			go func() {
				_ = th.acquire(t.Context(), time.Now(), nil) //nolint:errcheck // the test may end before the wait does
				taken.Add(1)
			}()
		}
		synctest.Wait()
		th.recordSuccess()
		synctest.Wait()
		must.Equal(t, "slots taken after one success", int32(4), taken.Load())
		time.Sleep(2 * rampStep)
	})
}

// An operator who has fixed the cause need not wait for the pause to end. If the cause remains, the next pause is longer.
func TestThrottleHurries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		th := testThrottle(t, 4, 1)
		if th.skipBrakeWait() {
			t.Error("there is no brake")
		}
		th.fail(failure.Failure{Outcome: forward.Fail, Status: 404})
		granted := make(chan error)
		go func() { granted <- th.acquire(t.Context(), time.Now(), nil) }()
		synctest.Wait()
		must.Equal(t, "slots in the pause", 0, free(th))
		began := time.Now()
		if !th.skipBrakeWait() || <-granted != nil || time.Since(began) > 0 {
			t.Errorf("it waited for %v", time.Since(began))
		}
		if free(th) != 0 || th.skipBrakeWait() {
			t.Error("more than one is tried")
		}
		th.fail(failure.Failure{Outcome: forward.Fail, Status: 404})
		th.release()
		if state := th.brake.State(); time.Until(state.Next) <= brake.FirstPause {
			t.Errorf("after another failure: %+v", state)
		}
	})
}

// Before the first success no more than a few can fail at once.
func TestThrottleUnproven(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		th := testThrottle(t, 64, 20)
		_ = free(th)
		time.Sleep(time.Minute)
		must.Equal(t, "slots before the first success", brake.UnprovenSlots, free(th))
		th.recordSuccess()
		must.Equal(t, "slots after it", 64, free(th))
		must.Equal(t, "slots", 1, free(newThrottle(2, brake.New(20, plainQueue{}, false))))
	})
}

func TestThrottleBrake(t *testing.T) {
	bad, missing := failure.Failure{Outcome: forward.Fail, Status: 404}, failure.Failure{Kind: failure.Unsent, Reason: dedup.ReasonMissingID}
	cases := map[string]struct {
		after, successes, failures int
		brakes                     bool
		last                       failure.Failure
	}{
		"off":                     {0, 0, 1000, false, bad},
		"third before a success":  {20, 0, 3, true, bad},
		"second before a success": {20, 0, 2, false, bad},
		"after a success":         {20, 1, 19, false, bad},
		"twentieth":               {20, 1, 20, true, bad},
		"first of one":            {1, 1, 1, true, bad},
		"twentieth without ID":    {20, 1, 20, true, missing},
		"nineteenth without ID":   {20, 1, 19, false, missing},
		"without ID, off":         {0, 1, 3, false, missing},
		"second of two":           {2, 0, 2, true, bad},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			th := testThrottle(t, 8, c.after)
			for range c.successes {
				th.recordSuccess()
			}
			began := 0
			for range c.failures {
				if th.fail(c.last) {
					began++
				}
			}
			state := th.brake.State()
			if (state.Level == brake.All) != c.brakes || (began == 1) != c.brakes || state.InARow != c.failures {
				t.Errorf("brake %+v, begun %d times", state, began)
			}
			if c.brakes && state.Last != c.last {
				t.Errorf("remembers %v", state.Last)
			}
		})
	}
}

// failing is a kind of message that never succeeds.
type failing struct {
	failure.Failure
	attempts int  // until it is a dead letter
	inTurn   bool // they wait for each other, as messages of one ID do
}

// replicaOf works at such messages with the prefetch always full, until ctx ends, and counts.
func replicaOf(ctx context.Context, kind failing, slots int, took time.Duration, requests, letters *atomic.Int32) {
	th := newThrottle(slots, brake.New(20, plainQueue{}, false))
	defer th.stop()
	turns := make(chan struct{}, 4*slots)
	if kind.inTurn {
		turns = make(chan struct{}, 1)
	}
	once := func() error {
		turns <- struct{}{}
		defer func() { <-turns }()
		if err := th.acquire(ctx, time.Now(), nil); err != nil {
			return err
		}
		defer th.release()
		attempt := brake.Attempt{Number: 1, Last: true, Began: time.Now()}
		time.Sleep(took)
		th.recordFailure(attempt, kind.Failure, forward.Result{})
		requests.Add(1)
		return nil
	}
	var messages sync.WaitGroup
	for range 4 * slots {
		messages.Go(func() {
			for attempt := 1; once() == nil; attempt++ {
				if attempt%kind.attempts == 0 {
					letters.Add(1)
				}
			}
		})
	}
	messages.Wait()
}

// A queue whose messages all fail, of whatever kind, loses fewer than ten of them in ten minutes at each replica: with
// few slots and many, a quick service and a slow one.
func TestThrottleKeepsAQueue(t *testing.T) {
	for name, kind := range map[string]failing{
		"wrong path": {Failure: failure.Failure{Outcome: forward.Fail, Status: 404}, attempts: 6},
		"rejected":   {Failure: failure.Failure{Outcome: forward.Reject, Status: 400}, attempts: 1},
		"no answer":  {Failure: failure.Failure{Outcome: forward.Unknown}, attempts: 1}, // with FORWARD_ON_UNKNOWN=deadletter
		"missing ID": {Failure: failure.Failure{Kind: failure.Unsent, Reason: dedup.ReasonMissingID}, attempts: 1},
		"conflict":   {Failure: failure.Failure{Kind: failure.Unsent, Reason: dedup.ReasonConflict}, attempts: 1, inTurn: true},
	} {
		for _, slots := range []int{4, 100} {
			for _, took := range []time.Duration{time.Millisecond, 2 * time.Second} {
				t.Run(fmt.Sprintf("%s, %d slots, %s", name, slots, took), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
						defer cancel()
						var requests, letters [3]atomic.Int32 // of each replica
						var replicas sync.WaitGroup
						for i := range requests {
							replicas.Go(func() { replicaOf(ctx, kind, slots, took, &requests[i], &letters[i]) })
						}
						replicas.Wait()
						for i := range requests {
							// It also keeps retrying.
							if r, l := requests[i].Load(), letters[i].Load(); l >= 10 || r < earlyFailures+3 || r >= 10 {
								t.Errorf("replica %d: %d dead letters of %d attempts in ten minutes", i+1, l, r)
							}
						}
					})
				})
			}
		}
	}
}

// One at a time, pauses that grow to five minutes, and all at once free again after one success.
func TestThrottleBrakePauses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		th := testThrottle(t, 8, 20)
		for range earlyFailures {
			th.fail(failure.Failure{Outcome: forward.Fail, Status: 500})
		}
		began, tried := time.Now(), 0
		for time.Since(began) < 10*time.Minute {
			must.Succeed(t, th.acquire(t.Context(), time.Now(), nil))
			if n := free(th); n != 0 {
				t.Fatalf("%d more slots while it brakes", n)
			}
			th.fail(failure.Failure{Outcome: forward.Fail, Status: 500})
			th.release()
			tried++
		}
		if tried < 4 || earlyFailures+tried > 9 {
			t.Errorf("%d tries in ten minutes", tried)
		}
		must.Succeed(t, th.acquire(t.Context(), time.Now(), nil))
		before := th.brake.Level()
		th.recordSuccess()
		if before == brake.Off || th.brake.Level() != brake.Off {
			t.Error("a success does not release the brake")
		}
		th.release()
		must.Equal(t, "slots after the brake", 1, free(th))
		time.Sleep(time.Second)
		must.Equal(t, "slots a second later", 8, free(th))
	})
}

// A slot that is given while its taker gives up is not lost.
func TestThrottleLosesNoSlot(t *testing.T) {
	th := testThrottle(t, 3, 0)
	th.rampStart = th.rampStart.Add(-time.Minute)
	var all sync.WaitGroup
	for range 200 {
		all.Go(func() {
			ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
			defer cancel()
			if th.acquire(ctx, time.Now(), nil) == nil {
				th.release()
			}
		})
	}
	all.Wait()
	if th.inUse != 0 || th.waiting.Len() != 0 || free(th) != 3 {
		t.Errorf("%d taken, %d waiting", th.inUse, th.waiting.Len())
	}
}

// Who waits longest comes first.
func TestThrottleIsFair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		th := newThrottle(1, brake.New(0, plainQueue{}, false))
		must.Succeed(t, th.acquire(t.Context(), time.Now(), nil))
		order := make(chan int, 3)
		for i := range 3 {
			go func() {
				if err := th.acquire(t.Context(), time.Now(), nil); err != nil {
					t.Error(err)
				}
				order <- i
				th.release()
			}()
			synctest.Wait()
		}
		th.release()
		for want := range 3 {
			must.Equal(t, "the next in line", want, <-order)
		}
	})
}

// The reason shown to the operator is never just "unknown".
func TestFailureText(t *testing.T) {
	for want, s := range map[string]failure.Failure{
		"fail (status 500)":              {Outcome: forward.Fail, Status: 500},
		"unknown (status 502)":           {Outcome: forward.Unknown, Status: 502},
		"unknown (no complete response)": {Outcome: forward.Unknown},
		"conflict":                       {Kind: failure.Unsent, Reason: dedup.ReasonConflict},
	} {
		must.Equal(t, "text", want, s.String())
	}
}

func TestFailureAdvice(t *testing.T) {
	for want, s := range map[string]failure.Failure{
		"DEDUP_ID_FROM":                           {Kind: failure.Unsent, Reason: dedup.ReasonMissingID},
		"unique to each":                          {Kind: failure.Unsent, Reason: dedup.ReasonConflict},
		"check FORWARD_URL":                       {Outcome: forward.Fail, Status: 404},
		"FORWARD_STATUS_REJECT=400,409,422":       {Outcome: forward.Defer, Status: 409},
		"FORWARD_HEADERS":                         {Outcome: forward.Fail, Status: 401},
		"no complete response":                    {Outcome: forward.Unknown},
		"FORWARD_BODY":                            {Outcome: forward.Reject, Status: 400},
		"the service's log":                       {Outcome: forward.Fail, Status: 500},
		"FORWARD_STATUS_DONE=302":                 {Outcome: forward.Fail, Status: 302},
		"FORWARD_RATE":                            {Outcome: forward.Defer, Status: 503},
		"FORWARD_CONTENT_TYPE":                    {Outcome: forward.Reject, Status: 415},
		"a proxy in front of the service gets no": {Outcome: forward.Unknown, Status: 502},
	} {
		must.Contain(t, hint.Setup{}.ForFailure(s, forward.Result{Outcome: s.Outcome, Status: s.Status}), want)
	}
}

// plainQueue has no limits. No check ever finds its replica alone, so its brake does not let go.
type plainQueue struct{}

func (plainQueue) MessageTTL() time.Duration { return policy.Never }
func (plainQueue) IsNearLimit() bool         { return false }
func (plainQueue) KeepsDeadLetters() bool    { return true }

// fail counts the failure of a message's only attempt, which has just begun.
func (t *throttle) fail(f failure.Failure) (holdsMore bool) {
	return t.recordFailure(brake.Attempt{Number: 1, Last: true, Began: time.Now()}, f, forward.Result{})
}

func testThrottle(t *testing.T, slots, brakeAfter int) *throttle {
	th := newThrottle(slots, brake.New(brakeAfter, plainQueue{}, false))
	t.Cleanup(th.stop)
	return th
}
