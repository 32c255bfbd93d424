package outage

import (
	"context"
	"errors"
	"time"

	"rabbitonce/forward"
	"rabbitonce/forward/proxies"
	"rabbitonce/proxy/internal/proxyprobe"
	"rabbitonce/proxy/pipeline/internal/delivery"
	"rabbitonce/proxy/pipeline/internal/service"
)

// recently is how long an answer of the service saves the probe before a last chance.
const recently = time.Second

// Admits implements delivery.Outages. During an outage it admits only the trial, and closes the gate behind it.
func (w *Watch) Admits(ctx context.Context, stake delivery.Stake) bool {
	if stake.LastChance && (!stake.First || w.probe.UsesHealthPath()) && w.isInDoubt() {
		w.look(ctx, anyDoubt)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	o := w.outage
	if o == nil {
		return true
	}
	trial := w.isTrialDueLocked()
	if trial && stake.LastChance && !stake.First && !o.presumed { // the gate stays open for a message with less to lose
		return false
	}
	if trial {
		o.scheduleTrial()
	}
	w.gate.Close(o.problem)
	return trial
}

func (w *Watch) isInDoubt() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.trust != dropped && w.outage == nil && time.Since(w.answered) >= recently
}

// Explain implements delivery.Outages.
func (w *Watch) Explain(ctx context.Context, res forward.Result, began time.Time) delivery.Cause {
	if res.Server != "" || res.Outcome != forward.Done {
		w.probe.Recognise(res.Server, res.Excerpt)
	}

	switch {
	case isUnlisted2xx(res):
		return w.explainUnlisted(ctx, res)
	case w.isSuspect(res):
		return w.explainSuspect(ctx, res)
	case isServicesAnswer(res):
		w.noteAnswer(res, began)
	}
	return delivery.CauseRequest
}

// isSuspect reports whether an outage that the probe can see could be the reason for an answer.
func (w *Watch) isSuspect(res forward.Result) bool {
	if res.Outcome == forward.Done || res.Outcome == forward.Accepted || errors.Is(res.Err, service.ErrLeaseLost) {
		return false
	}

	gatewayError := proxyprobe.IsGatewayError(res.Status) && res.RetryAfter == 0
	switch {
	case w.probe.UsesHealthPath(): // a maintenance page may have any status, and a proxy may wait beyond FORWARD_TIMEOUT
		return gatewayError || res.Outcome == forward.Fail || res.Outcome == forward.Unknown
	case w.probe.MayPassProxy():
		return gatewayError
	}
	return forward.FastCGIHint(res.Err) != ""
}

func (w *Watch) explainSuspect(ctx context.Context, res forward.Result) delivery.Cause {
	after := anyDoubt
	if res.Outcome == forward.Defer && !proxies.IsStockPage(res.Excerpt) {
		after = plainDeferral
	}

	sight := w.examineInTurn(ctx, after)
	ambiguous := res.Outcome == forward.Unknown && proxies.IsAmbiguous503(res.Status, res.Excerpt)

	switch {
	case sight == proxyprobe.Down:
		return delivery.CauseOutage
	case sight == proxyprobe.Up || !ambiguous:
		return delivery.CauseRequest
	case w.probe.DeadLettersAtOnce() != "" && ctx.Err() == nil:
		w.presumeOutage()
		return delivery.CauseOutage
	}
	return delivery.CauseHidden
}

// isServicesAnswer excludes what a proxy refuses by itself, such as a body that is too large.
func isServicesAnswer(res forward.Result) bool {
	if res.Outcome == forward.Done {
		return true
	}
	return res.Status != 0 && !proxyprobe.IsGatewayError(res.Status) && !proxies.IsStockPage(res.Excerpt)
}

// IsDown implements delivery.Outages.
func (w *Watch) IsDown(ctx context.Context) bool { return w.examine(ctx, anyDoubt) == proxyprobe.Down }

// examineInTurn does not probe after two answers in a row. A proxy that alternates between a working backend and a dead one would
// otherwise send every probe to the first, and every message to the second.
func (w *Watch) examineInTurn(ctx context.Context, after occasion) proxyprobe.Sight {
	w.mu.Lock()
	skip := w.cleared && w.outage == nil && w.probe.MayPassProxy()
	w.cleared = false
	w.mu.Unlock()
	if skip {
		return proxyprobe.Up
	}
	sight := w.examine(ctx, after)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.cleared = sight == proxyprobe.Up
	return sight
}

// examine probes, unless the result is known or worthless.
func (w *Watch) examine(ctx context.Context, after occasion) proxyprobe.Sight {
	if _, problem := w.state(); problem != nil {
		return proxyprobe.Down
	}
	if w.trustInProbe() == dropped {
		return proxyprobe.Nothing
	}

	sight := w.look(ctx, after)
	if _, problem := w.state(); problem != nil { // another request's probe may have found it, and this one was interrupted
		return proxyprobe.Down
	}
	return sight
}

// noteAnswer notes whether an answer contradicts the probe. One to an earlier request does not: a service that stops in good
// order refuses the probe while it finishes its requests.
func (w *Watch) noteAnswer(res forward.Result, began time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.answered = time.Now()
	w.cleared = false
	w.considerTestLocked(res, began)

	if w.outage == nil || began.Sub(w.outage.since) < firstTrial {
		return
	}
	if w.outage.presumed {
		w.outage = nil
	} else if !w.probe.IsConclusive() {
		w.outage.contradicted = true
	}
}

// recheck probes during an outage, and drops a probe that still fails after a trial was answered.
func (w *Watch) recheck(ctx context.Context) {
	w.mu.Lock()
	seen := w.outage != nil && !w.outage.presumed
	contradicted := seen && w.outage.contradicted
	w.mu.Unlock()
	if !seen {
		return
	}

	sight := w.look(ctx, anyDoubt)

	w.mu.Lock()
	defer w.mu.Unlock()
	if sight == proxyprobe.Down && contradicted && w.outage != nil {
		w.dropLocked(w.outage.problem)
		w.requestTest()
	}
}
