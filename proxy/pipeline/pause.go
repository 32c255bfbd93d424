package pipeline

import (
	"context"
	"errors"

	"github.com/prometheus/client_golang/prometheus"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/status"
)

var errServiceDown = broker.NewError(broker.EndServiceDown, errors.New("paused: the service does not answer"))

// pauseCauses lists every reason why a queue pauses, by its label in the metric queue_paused. None uses up an attempt.
// Under ORDERING deliveries are held instead of returned: see hold.go.
func (q *Queue) pauseCauses() map[string]func() bool {
	causes := map[string]func() bool{
		// A probe, POST or lookup could not reach the service, or the lookup of a random ID did not answer 404. Deliveries wait here
		// for RETRY_HOLD and then return to the broker. The next successful probe ends the pause.
		"service": func() bool { return !q.service.gate.IsOpen() },
		// A claim or a write failed. Deliveries wait here until a probe succeeds. With DEDUP_ON_STORE_DOWN=forward or
		// DEDUP_MODE=observe the queue continues without claims instead.
		"store": q.limiter.BlockedByStore,
		// There is no consumer: the connection or channel was lost, access was refused, or the queue is missing or a stream.
		// Queue.consume retries forever. It gives up only on a message that cannot be decoded.
		"broker": func() bool { return !q.consumer.Status().Up && !q.pause.IsPaused() },
		// FORWARD_BRAKE_AFTER messages failed in a row, or three before the first success or without a request. One message is
		// tried at a time, with growing waits, until one succeeds (flow/brake.go).
		"brake": func() bool { return q.limiter.Brake() != nil },
	}
	if q.service.table != nil { // From the start until the table has passed its examination.
		causes["table"] = q.awaitsTable
	}
	if q.order != nil { // While a policy would break the order. The next reading of the policies ends it.
		causes["policy"] = func() bool { return q.guard.OrderingRefusal() != nil }
	}
	// On request: `rabbitonce pause` and `rabbitonce drain` until the operator resumes; the preStop hook until the service has
	// restarted or five minutes have passed. POSTs in flight finish and the other deliveries return to the broker, as at shutdown.
	for _, r := range status.PauseReasons() {
		causes[r.String()] = func() bool { return q.pause.Has(r) }
	}
	return causes
}

func (q *Queue) registerPauseMetrics(m *Metrics) {
	for why, applies := range q.pauseCauses() {
		labels := prometheus.Labels{"queue": q.cfg.Name, "why": why}
		m.gaugeFunc("queue_paused", "1 while the queue is paused, by cause.", labels, func() float64 {
			if applies() {
				return 1
			}
			return 0
		})
	}
}

// Pause stops consumption until the reason is removed. It does not wait for the queue to drain.
func (q *Queue) Pause(r status.PauseReason) {
	if q.pause.Begin(r) {
		q.log.Info("paused", "why", r.String())
	}
}

// Resume removes reasons. Consumption continues when none is left.
func (q *Queue) Resume(reasons ...status.PauseReason) {
	for _, r := range q.pause.End(reasons...) {
		q.log.Info("resumed", "why", r.String())
	}
}

// Pauses returns the state of the requested pauses.
func (q *Queue) Pauses() *flow.Pause { return q.pause }

// SkipBrakeWait lets a braked queue try its next message now.
func (q *Queue) SkipBrakeWait() { q.limiter.SkipBrakeWait() }

// ReleaseBrake lets the failures that turned the brake on pass at full speed: see [flow.Limiter.ReleaseBrake].
func (q *Queue) ReleaseBrake() { q.limiter.ReleaseBrake() }

// waitUntilResumed marks the queue as drained when the POSTs that outlived its last session have finished.
func (q *Queue) waitUntilResumed(drainCtx context.Context) {
	if q.consumer.Status().Why != flow.ErrPaused.Why() { // an ordered session may have reported this pause already
		q.journal.metrics.sessionEnds[broker.EndPausedByOperator].Inc()
	}
	q.consumer.Suspend()
	for q.pause.IsPaused() && drainCtx.Err() == nil {
		resumed := q.pause.Resumed()
		select {
		case <-q.handlers.inFlight.Empty():
			q.pause.MarkDrained()
			q.log.Info("drained: no message of the queue is in flight")
		case <-resumed:
		case <-drainCtx.Done():
		}
		select {
		case <-resumed:
		case <-drainCtx.Done():
		}
	}
}

// drainOnServiceOutage ends the session when the service has been down for RETRY_HOLD, so that other replicas get its deliveries.
func (q *Queue) drainOnServiceOutage(drainCtx context.Context, drain context.CancelCauseFunc) {
	if q.service.gate.WaitOutage(drainCtx, q.cfg.Retry.Hold) == nil {
		drain(errServiceDown)
	}
}
