package pipeline

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/session"
	"rabbitonce/proxy/flow"
)

// The causes with which the process ends drainCtx and abortCtx.
var (
	ErrDraining  = errors.New("shutting down")
	ErrGraceOver = errors.New("SHUTDOWN_GRACE is over")
)

const (
	// ShutdownReserve is the most of SHUTDOWN_GRACE that is kept for after abortCtx: half to record outcomes, the rest for closing.
	ShutdownReserve = 3 * time.Second
	// streamDelay is the wait after the queue turned out to be a stream, which an operator has to replace.
	streamDelay = 30 * time.Second
	// undecodableTries limits how often an undecodable message is fetched alone. Each try counts towards its delivery limit.
	undecodableTries = 2
	undecodableDelay = time.Minute
)

// Run consumes the queue until drainCtx ends, and returns when all handlers have finished. abortCtx cuts off POSTs in flight.
func (q *Queue) Run(abortCtx, drainCtx context.Context) {
	defer q.pause.MarkStopped()
	stopKeeper := q.broker.Start(abortCtx)
	defer stopKeeper()
	stopWatch := q.watchWhileIdle(abortCtx)
	defer stopWatch()
	defer q.handlers.Wait()
	defer q.limiter.Stop()
	if table := q.service.table; table != nil {
		var examining sync.WaitGroup
		examining.Go(func() { table.Run(drainCtx) })
		defer examining.Wait()
	}
	if q.work != nil {
		wait := q.startLongWork(abortCtx, drainCtx)
		defer wait()
	}
	delays := backoff.Backoff{First: 200 * time.Millisecond, Last: 5 * time.Second}
	var head undecodable
	for drainCtx.Err() == nil {
		untilPause, cancel := q.pause.During(drainCtx)
		q.consume(abortCtx, drainCtx, untilPause, &delays, &head)
		cancel()
		if drainCtx.Err() == nil && q.pause.IsPaused() {
			q.waitUntilResumed(drainCtx)
			delays.Reset() // an operator who resumes the queue expects a fresh try at once
			head = undecodable{}
		}
	}
}

// consume opens one session after another until untilPause ends. An ordered session lasts until drainCtx ends.
func (q *Queue) consume(abortCtx, drainCtx, untilPause context.Context, delays *backoff.Backoff, head *undecodable) {
	if q.order == nil {
		drainCtx = untilPause
	}
	for q.waitReady(untilPause) == nil {
		handled := false
		c, err := q.broker.Consume(untilPause, q.cfg.Name, head.prefetch(q.cfg.Prefetch))
		if err == nil {
			began := time.Now()
			handled, err = q.runSession(abortCtx, drainCtx, c)
			if time.Since(began) > delays.Last {
				delays.Reset()
			}
		}
		if drainCtx.Err() != nil || errors.Is(err, flow.ErrPaused) || c == nil && untilPause.Err() != nil {
			return
		}
		if errors.Is(err, session.ErrRenew) {
			if err := q.deadLetters.oversized.checkReturns(q.limits().Returns); err != nil {
				q.consumer.Down(err)
				<-untilPause.Done()
				return
			}
			continue
		}
		q.journal.metrics.sessionEnds[broker.EndReasonOf(err)].Inc()
		q.consumer.Down(err)
		q.broker.Invalidate()
		delay, giveUp := head.sessionEnded(err, handled)
		switch {
		case giveUp:
			<-untilPause.Done()
		case errors.Is(err, errServiceDown):
			delays.Reset()
		case errors.Is(err, broker.ErrStream):
			delay = streamDelay
		case !errors.Is(err, broker.ErrUndecodable):
			delay = delays.Next()
		}
		_ = backoff.Sleep(untilPause, delay)
	}
}

// runSession runs one session to its end. handled reports whether it settled any delivery other than by returning it.
func (q *Queue) runSession(abortCtx, drainCtx context.Context, c *broker.Consumer) (handled bool, err error) {
	q.consumer.Up()
	if c.Declared {
		q.log.Warn("the queue was missing and was declared as a quorum queue", "arguments", q.broker.DeclaredArguments(c),
			"hint", "it has no bindings. A publisher that declares it too must pass durable and these arguments, or gets 406 PRECONDITION_FAILED. "+
				"If this queue should already exist, check its name in QUEUES")
	}
	s := session.New(c, q.cfg.Prefetch)
	s.Observe(q.deadLetters.oversized)
	s.Slots = flow.WorkerSlots(q.cfg.Forward)
	s.Ordered = q.order != nil
	s.Limits = q.limits
	s.HurryOn(abortCtx.Done())
	drainCtx, drain := context.WithCancelCause(drainCtx)
	watch := sessionWatch{q: q, consumer: c, drain: drain}
	watch.start(drainCtx)
	err = s.Run(drainCtx, func(drainCtx context.Context, d *broker.Delivery) {
		watch.delivered.Store(true)
		watch.everDelivered.Store(true)
		q.receive(abortCtx, drainCtx, s, d)
	})
	err = cmp.Or(context.Cause(drainCtx), err)
	drain(session.ErrEnded)
	watch.running.Wait()
	return s.Handled, err
}

// undecodable handles a message whose headers the AMQP library cannot decode, which ends the session. The queue then
// fetches one message at a time, so that only that message is redelivered. After a few tries it waits for an operator to remove it.
type undecodable struct {
	isolating bool
	tries     int // while isolating
}

func (u *undecodable) prefetch(usual int) int {
	if u.isolating {
		return 1
	}
	return usual
}

func (u *undecodable) sessionEnded(err error, handled bool) (delay time.Duration, giveUp bool) {
	switch {
	case !errors.Is(err, broker.ErrUndecodable):
		if handled { // the message is gone
			*u = undecodable{}
		}
		return 0, false
	case !u.isolating:
		u.isolating = true
		return 0, false
	}
	u.tries++
	return undecodableDelay, u.tries >= undecodableTries
}
