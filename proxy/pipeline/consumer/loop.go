// Package consumer opens the sessions of a queue, and starts a handler for each delivery.
package consumer

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/policy"
	"rabbitonce/proxy/broker/session"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/pipeline/message"
	"rabbitonce/proxy/wait"
)

// The delay after a failed session doubles from firstReconnectDelay to maxReconnectDelay.
const (
	firstReconnectDelay = 200 * time.Millisecond
	maxReconnectDelay   = 5 * time.Second
)

// Queue is what a Loop consumes: a source queue or its work queue.
type Queue interface {
	// Open starts a consumer.
	Open(ctx context.Context) (*session.Session, error)
	// Watch starts the background checks that may end a session. They must stop when ctx ends. The session waits for
	// those that were started with [Session.Go].
	Watch(ctx context.Context, s *Session)
	// Receive takes a delivery. It runs in the session's goroutine, so it must not block.
	Receive(arrival message.Arrival)
	// Ended reports why a session ended or could not start, and returns the wait before the next session. handled says
	// whether the session settled any delivery other than by requeueing it.
	Ended(err error, handled bool, delays *wait.Backoff) time.Duration
	// AwaitResume returns when the queue is resumed or drainCtx ends.
	AwaitResume(drainCtx context.Context)
}

// Session is a running session, as [Queue.Watch] sees it.
type Session struct {
	sync.WaitGroup // counts the session's background checks

	Consumer   *broker.Consumer
	Drain      context.CancelCauseFunc // ends the session once its deliveries are settled
	Deliveries atomic.Uint64           // how many the session has received

	replacedConsumers func() int
}

// Hold is a cause for which a queue starts no work. pipeline/holds.go lists them.
type Hold struct {
	// Name is the label of the metric queue_paused, the key in /status, and the name of the notice that explains it.
	Name string
	// Blocks reports whether no work may start.
	Blocks func() bool
	// Wait returns nil when work may start, or an error if ctx ends first.
	Wait func(ctx context.Context) error
	// Problem is what operators are to see, or "". It can outlast Blocks: a service that is down gets a trial message
	// now and then.
	Problem func() string
}

// Loop opens one session after another, whenever work can be done.
type Loop struct {
	Pause    *flow.Pause
	Guard    *policy.Guard
	Service  *flow.Gate
	Limiter  *flow.Limiter
	Holds    []Hold
	MayDoubt func() bool // asks the store, at most once for each session: see [session.Session]
}

// Run consumes queue until drainCtx ends and the last session has settled its deliveries. The end of abortCtx cuts
// off the requests that are still in flight.
func (l *Loop) Run(abortCtx, drainCtx context.Context, queue Queue) {
	delays := wait.Backoff{First: firstReconnectDelay, Last: maxReconnectDelay}
	for drainCtx.Err() == nil {
		l.runUntilPaused(abortCtx, drainCtx, queue, &delays)

		if drainCtx.Err() == nil && l.Pause.IsPaused() {
			queue.AwaitResume(drainCtx)
			delays.Reset() // an operator who resumes the queue expects a fresh try at once
		}
	}
}

// runUntilPaused runs one session after another, with a delay between them, until the queue is paused or drainCtx ends.
// The end of drainCtx stops new work; the later end of abortCtx cuts off the requests in flight.
func (l *Loop) runUntilPaused(abortCtx, drainCtx context.Context, queue Queue, delays *wait.Backoff) {
	untilPause, cancel := l.Pause.During(drainCtx)
	defer cancel()

	for {
		if err := l.waitReady(untilPause); err != nil {
			return
		}

		sessionCtx := untilPause
		handled := false
		opened, err := queue.Open(untilPause)
		began := time.Now()
		if err == nil {
			if opened.Ordered {
				sessionCtx = drainCtx // an ordered session outlasts pauses
			}
			opened.MayDoubt = sync.OnceValue(l.MayDoubt)
			err = runSession(abortCtx, sessionCtx, queue, opened)
			handled = opened.Handled
		}

		// err now says why the session could not start or has ended.
		if sessionCtx.Err() != nil || errors.Is(err, flow.ErrPaused) {
			return
		}

		wasStable := time.Since(began) > delays.Last // the session outlasted the longest delay
		// An outage of the service needs no growing delay, because waitReady waits for the service.
		if wasStable || message.IsHold(err) {
			delays.Reset()
		}
		delay := queue.Ended(err, handled, delays)
		_ = wait.Sleep(untilPause, delay) // if this is interrupted, waitReady fails next
	}
}

// runSession passes the deliveries of a session to queue until the session ends. It returns the cause, never nil.
// The end of drainCtx stops new work; the later end of abortCtx cuts off the requests in flight.
func runSession(abortCtx, drainCtx context.Context, queue Queue, s *session.Session) error {
	s.Abort = abortCtx.Done()

	drainCtx, drain := context.WithCancelCause(drainCtx)
	running := &Session{Consumer: s.Consumer, Drain: drain, replacedConsumers: s.ReplacedConsumers}
	defer func() {
		drain(session.ErrEnded)
		running.Wait() // for the checks that Watch starts
	}()
	queue.Watch(drainCtx, running)

	err := s.Run(drainCtx, func(drainCtx context.Context, d *broker.Delivery) {
		running.Deliveries.Add(1)
		queue.Receive(message.Arrival{
			AbortCtx: abortCtx,
			DrainCtx: drainCtx,
			Session:  s,
			Delivery: d,
			Received: time.Now(),
			Position: message.Anywhere,
		})
	})

	if cause := context.Cause(drainCtx); cause != nil {
		return cause
	}
	return cmp.Or(err, session.ErrEnded)
}

// waitReady waits for the first reading of the policies, which takes a few seconds at most, and then for each hold. It
// fails only if ctx ends.
func (l *Loop) waitReady(ctx context.Context) error {
	if err := l.Guard.AwaitReading(ctx); err != nil {
		return err
	}

	for _, hold := range l.Holds {
		if err := hold.Wait(ctx); err != nil {
			return err
		}
	}
	return nil
}

// Idle reports whether the queue can start no work at present.
func (l *Loop) Idle() bool {
	return l.Pause.IsPaused() || slices.ContainsFunc(l.Holds, func(hold Hold) bool { return hold.Blocks() })
}

// errHeld is why a queue has no consumer during a hold other than the service's. The hold's Problem has the cause.
var errHeld = broker.NewError(broker.EndServiceDown, errors.New("paused: waiting for another dependency"))

// HoldError returns why a queue that is idle, but not paused, has no consumer.
func (l *Loop) HoldError() error {
	if !l.Service.IsOpen() {
		return message.ErrServiceDown
	}
	return errHeld
}
