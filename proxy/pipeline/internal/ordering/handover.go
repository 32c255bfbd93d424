package ordering

import (
	"context"
	"time"

	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/pipeline/internal/consumer"
	"rabbitonce/proxy/pipeline/internal/message"
)

// standbyInterval is how often a session that only holds its deliveries looks for a replica that could process them.
const standbyInterval = time.Second

// Watch implements consumer.Order.
func (o *Order) Watch(ctx context.Context, s *consumer.Session) {
	s.Go(func() { o.reportPauses(ctx) })
	s.Go(func() { o.handOver(ctx, s) })
}

// reportPauses shows pauses in the status, and marks them as drained, while the session stays open.
func (o *Order) reportPauses(ctx context.Context) {
	for {
		untilPause, cancel := o.Loop.Pause.During(ctx)
		<-untilPause.Done()
		cancel()
		if ctx.Err() == nil {
			o.Source.ReportPause(ctx)
		}
		if ctx.Err() != nil {
			return
		}
		o.Source.State.Up()
	}
}

// handOver ends a session that only holds its deliveries, if another replica may stand by and one more return is harmless. It also ends
// that of an auto-delete queue before the broker's consumer timeout would, which deletes the queue.
func (o *Order) handOver(ctx context.Context, s *consumer.Session) {
	working := time.Now()
	for backoff.Sleep(ctx, standbyInterval) == nil {
		var cause error
		switch {
		case o.Loop.Guard.OrderingRefusal() != nil && !o.lines.isEmpty(): // a return would break the order
			continue
		case o.Loop.Pause.IsPaused():
			cause = flow.ErrPaused
		case !o.Loop.Idle():
			if working = time.Now(); o.hidesStandby() && s.Deliveries.Load() == 0 { // it may be standing by
				o.announceStandby(ctx)
			}
			continue
		case time.Since(working) < o.Cfg.Retry.Hold:
			continue
		default:
			cause = message.ErrServiceDown
		}
		othersCanWork := o.Loop.Pause.IsPaused() || !o.Loop.Service.IsOpen() // all replicas share the store
		if othersCanWork && o.mayHandOver(ctx, s) || time.Since(working) > config.LongestHold && o.Keeper.Bridge(ctx) {
			s.Drain(cause)
		}
	}
}

func (o *Order) mayHandOver(ctx context.Context, s *consumer.Session) bool {
	if !o.mayReturn() {
		return false
	}
	if o.hidesStandby() && (o.lines.isEmpty() || o.standbyExists(ctx)) {
		return true
	}
	_, consumers, err := s.Consumer.Count(ctx)
	return err == nil && consumers > o.Keeper.OwnConsumers()
}

// mayReturn reports whether one more return of all held deliveries is harmless. The last ones are for restarts and crashes.
// It judges by the counts on the deliveries, because a policy that is unchecked can set a limit that the declaration denies.
func (o *Order) mayReturn() bool {
	limits := o.Source.Limits()
	return limits.Unlimited() || o.lines.nearLimit.Load() == 0 && limits.Returns > 2*broker.ReturnsLimit
}
