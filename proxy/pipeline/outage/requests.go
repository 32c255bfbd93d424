package outage

import (
	"context"
	"errors"
	"time"

	"rabbitonce/forward"
	"rabbitonce/forward/proxyprobe"
	"rabbitonce/proxy/flow/pace"
	"rabbitonce/proxy/pipeline/delivery"
	"rabbitonce/proxy/status/unknown"
)

// signOfLifeTTL is how long after a sign of life from the service a message's last attempt needs no probe first.
// FORWARD_RATE adds one interval: a probe would use the message's turn, and be that old too when the message leaves.
const signOfLifeTTL = time.Second

// Preparation returns the requests that must precede a message under FORWARD_RATE, or nil: a probe, or else a login.
func (w *Watch) Preparation(state delivery.RetryState) func(context.Context) {
	switch {
	case w.Cfg.Rate == 0:
		return nil
	case w.needsProbe(state):
		return func(ctx context.Context) { w.probeNow(ctx, generalDoubt) }
	case w.NeedsLogin():
		return w.LogIn
	}
	return nil
}

// Admits reports whether a message may be sent now. During an outage, one message at a time is admitted as a trial
// of the service, and the gate closes behind that message.
//
// Without FORWARD_RATE, Admits itself sends the probe that Preparation would ask for.
func (w *Watch) Admits(ctx context.Context, state delivery.RetryState) bool {
	if w.Cfg.Rate == 0 && w.needsProbe(state) {
		w.probeNow(pace.Hurried(ctx), generalDoubt) // sets w.outage if the service is down; a claim must not wait for a pause
	}

	w.mu.Lock()
	defer w.mu.Unlock()

	if w.outage == nil {
		return true
	}

	trialDue := w.isTrialDueLocked()
	if trialDue {
		// Spare a message on its last retry, because a failed trial would dead-letter it. A presumed outage spares no
		// message, because nothing but a trial can end it.
		spareMessage := state.LastChance && !state.First && !w.outage.presumed
		if spareMessage {
			return false // the gate stays open, so that a message with attempts left becomes the trial
		}
		w.outage.scheduleTrial()
	}

	w.gate.Close(w.outage.problem)
	return trialDue
}

// needsProbe reports whether an outage that is not known yet would dead-letter a message, and a probe could find it.
func (w *Watch) needsProbe(state delivery.RetryState) bool {
	isWorthProbe := state.LastChance && (!state.First || w.Probe.UsesHealthPath())
	if !isWorthProbe {
		return false
	}

	ttl := signOfLifeTTL
	if w.Cfg.Rate > 0 {
		ttl += time.Duration(float64(time.Second) / w.Cfg.Rate)
	}

	w.mu.Lock()
	defer w.mu.Unlock()

	return w.trust != ignored && w.outage == nil && time.Since(w.lastSeenUp) >= ttl
}

// noteSignOfLife notes a health check that has passed.
func (w *Watch) noteSignOfLife() {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.lastSeenUp = time.Now()
}

// Explain returns the likely cause of the answer to a request that started at began. If an outage could explain the
// answer, it probes the service. The cause never changes the answer's outcome.
func (w *Watch) Explain(ctx context.Context, result forward.Result, began time.Time) delivery.Cause {
	mayNameProxy := result.Server != "" || result.Outcome != forward.Done // in its Server header, or on an error page
	if mayNameProxy {
		w.Probe.Recognise(result.Server, result.Excerpt)
	}

	switch {
	case confirmsNothing(result):
		return w.explainUnlisted(ctx, result)
	case w.isSuspect(result):
		return w.explainSuspect(ctx, result)
	case result.HealthFails: // this rejection stands, but the next messages must wait
		w.IsDown(ctx)
	case isFromService(result):
		w.noteAnswer(result, began)
	}
	return delivery.CauseRequest
}

// isSuspect reports whether an answer could be due to an outage of a kind that the probe can see.
func (w *Watch) isSuspect(result forward.Result) bool {
	if result.Succeeded() || errors.Is(result.Err, unknown.ErrLeaseLost) {
		return false
	}

	gatewayError := proxyprobe.IsGatewayError(result.Status) && result.RetryAfter == 0
	switch {
	case w.Probe.UsesHealthPath():
		// A maintenance page may have any status, and a proxy may wait beyond FORWARD_TIMEOUT.
		return gatewayError || result.Outcome == forward.Fail || result.Outcome == forward.Unknown
	case w.Probe.MayPassProxy():
		return gatewayError
	default: // FastCGI
		isFastCGIError := forward.FastCGIHint(result.Err) != ""
		return isFastCGIError
	}
}

// explainSuspect probes the service after an answer that an outage could explain, and returns the likely cause.
func (w *Watch) explainSuspect(ctx context.Context, result forward.Result) delivery.Cause {
	trigger := generalDoubt
	if result.Outcome == forward.Defer && result.Origin == forward.FromService {
		trigger = plainDeferral // no proxy's own page, so the service itself may have answered
	}

	probeResult := w.probeAfterAnswer(ctx, trigger)
	switch probeResult {
	case proxyprobe.Down:
		return delivery.CauseOutage
	case proxyprobe.Up:
		return delivery.CauseRequest
	}

	// The probe cannot tell, so only the answer itself can point to an outage.
	outageOrCrash := result.Outcome == forward.Unknown && result.Origin == forward.FromProxyAmbiguous
	if !outageOrCrash {
		return delivery.CauseRequest
	}

	wouldDeadLetterAll := w.Probe.DeadLettersAtOnce()
	if wouldDeadLetterAll && ctx.Err() == nil { // an interrupted probe is no sign of an outage
		w.presumeOutage()
		return delivery.CauseOutage
	}
	return delivery.CauseHidden
}

// isFromService reports whether the service itself has answered. That excludes what a proxy refuses on its own, such as
// a body that is too large.
func isFromService(result forward.Result) bool {
	if result.Outcome == forward.Done {
		return true
	}

	answered := result.Status != 0
	return answered && !proxyprobe.IsGatewayError(result.Status) && result.Origin == forward.FromService
}

// noteAnswer notes that the service itself has answered a request that started at began.
//
// The answer to a trial ends a presumed outage, and contradicts a probe that has found an outage. The answer to an
// earlier request proves nothing: a service that shuts down gracefully refuses the probe while it finishes its requests.
func (w *Watch) noteAnswer(result forward.Result, began time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.lastSeenUp = time.Now()
	if result.Outcome == forward.Done {
		w.lastSuccess = w.lastSeenUp
	}
	w.probeJustPassed = false
	w.considerTestLocked(result, began)

	if w.outage == nil || !w.outage.wasTrial(began) {
		return
	}

	if w.outage.presumed {
		w.outage = nil
	} else if !w.Probe.IsConclusive() { // a conclusive probe is never doubted
		w.outage.trialAnswered = true
	}
}
