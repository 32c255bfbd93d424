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
)

// startLongWork tracks jobs and consumes the work queue until drainCtx ends. wait returns when the last session has ended.
func (q *Queue) startLongWork(abortCtx, drainCtx context.Context) (wait func()) {
	var running sync.WaitGroup
	running.Go(func() { q.work.jobs.Run(drainCtx) })
	running.Go(func() {
		for drainCtx.Err() == nil {
			untilPause, cancel := q.pause.During(drainCtx)
			q.consumeWork(abortCtx, untilPause)
			cancel()
			q.work.consumer.Suspend()
			select {
			case <-q.pause.Resumed():
			case <-drainCtx.Done():
			}
		}
	})
	return running.Wait
}

// consumeWork opens one session of the work queue after another. Like those of the source queue, they end with a pause or an outage
// of the service, so that a replica that can repeat a job gets its message.
func (q *Queue) consumeWork(abortCtx, drainCtx context.Context) {
	delays := backoff.Backoff{First: 200 * time.Millisecond, Last: 5 * time.Second}
	for q.waitReady(drainCtx) == nil {
		began := time.Now()
		c, err := q.openWorkQueue(drainCtx)
		if err == nil {
			err = q.runWorkSession(abortCtx, drainCtx, c)
		}
		if drainCtx.Err() != nil {
			return
		}
		q.work.consumer.Down(err)
		if time.Since(began) > delays.Last || errors.Is(err, errServiceDown) {
			delays.Reset()
		}
		_ = backoff.Sleep(drainCtx, delays.Next())
	}
}

func (q *Queue) openWorkQueue(ctx context.Context) (*broker.Consumer, error) {
	b, queue := q.work.broker, broker.WorkQueue(q.cfg.Name)
	var refusal error
	if err := b.WithConnection(ctx, func(conn *broker.Connection) { refusal = broker.DeclareQueue(conn, queue) }); err != nil {
		return nil, err
	}
	if refusal != nil {
		return nil, b.Advise(refusal)
	}
	q.delayer.publisher.Prepare(ctx, queue) // a shutdown has no time to wait for a new queue
	return b.Consume(ctx, queue.Queue, q.cfg.WorkPrefetch())
}

func (q *Queue) runWorkSession(abortCtx, drainCtx context.Context, c *broker.Consumer) error {
	q.work.consumer.Up()
	s := session.New(c, q.cfg.WorkPrefetch())
	s.Observe(workObserver{q.deadLetters.oversized})
	s.HurryOn(abortCtx.Done())
	drainCtx, drain := context.WithCancelCause(drainCtx)
	var watch sync.WaitGroup
	defer watch.Wait()
	defer drain(session.ErrEnded)
	watch.Go(func() { q.drainOnServiceOutage(drainCtx, drain) })
	err := s.Run(drainCtx, func(drainCtx context.Context, d *broker.Delivery) { q.receiveCopy(abortCtx, drainCtx, s, d) })
	return cmp.Or(context.Cause(drainCtx), err, session.ErrEnded)
}

// receiveCopy bypasses the intake, whose backlog may be waiting behind the brake.
func (q *Queue) receiveCopy(abortCtx, drainCtx context.Context, s *session.Session, d *broker.Delivery) {
	firstSeen, _ := q.restore(d)
	a := arrival{abortCtx: abortCtx, drainCtx: drainCtx, session: s, delivery: d, received: time.Now(), firstSeen: firstSeen, inWorkQueue: true}
	q.handlers.start(func() { q.deliver(a) })
}

// workObserver counts the work queue's set-aside deliveries apart from those of the source queue.
type workObserver struct{ *oversized }

// CountSetAside implements session.Observer.
func (o workObserver) CountSetAside(n int) { o.asideCopies.Store(int64(n)) }
