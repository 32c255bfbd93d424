package pipeline

import (
	"slices"
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/policy"
	"rabbitonce/proxy/flow/brake"
	"rabbitonce/proxy/pipeline/consumer"
	"rabbitonce/proxy/status/drops"
)

// newDropWatch returns the part that notices when a stop lets the broker drop messages. Its functions read parts that
// are built later, and are called only when the queue is complete.
func (w *wiring) newDropWatch() *drops.Watch {
	return drops.NewWatch(drops.Options{
		Retention:     func() policy.Retention { return w.guard.Verdict().Retention },
		IsHeld:        w.leavesMessagesWaiting,
		GivesTrials:   func() bool { return !w.takesNoMessage() },
		HasDeliveries: func() bool { return w.waits.Count() > 0 },
		PeerTakesOver: w.peerTakesOver,
		Lateness:      func() time.Duration { return time.Duration(w.symptoms.Report().LatenessSeconds * float64(time.Second)) },
	})
}

// leavesMessagesWaiting reports whether any cause of queue_paused keeps new messages in the queue.
func (w *wiring) leavesMessagesWaiting() bool {
	if w.takesNoMessage() {
		return true
	}
	if !w.sourceState.Status().Up { // the queue is missing
		return false
	}

	// Under ORDERING, a held retry holds the messages behind it.
	level := w.limiter.Brake.InForce()
	stopsTheQueue := level == brake.All || level == brake.Retries && w.cfg.Ordering.Enabled()
	return stopsTheQueue && w.limiter.Brake.State().Holding
}

// takesNoMessage reports whether a cause other than the brake has stopped the queue.
func (w *wiring) takesNoMessage() bool {
	applies := func(hold consumer.Hold) bool { return hold.Problem() != "" }
	if w.pause.IsPaused() || slices.ContainsFunc(w.loop.Holds, applies) {
		return true
	}

	state := w.sourceState.Status()
	return !state.Up && state.Why != broker.EndQueueMissing.String() // a missing queue has no messages to drop
}

// peerTakesOver reports whether a healthy replica gets the messages that this one leaves.
func (w *wiring) peerTakesOver() bool {
	holdsMessages := w.waits.Count() > 0 || w.handlers.InFlight.Busy()
	if holdsMessages && w.guard.Verdict().HasSingleActiveConsumer() { // the others only stand by
		return false
	}

	others, known := w.member.OtherConsumers()
	return known && others.Healthy > 0
}
