package outage

import (
	"context"
	"time"

	"rabbitonce/forward"
	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/internal/proxyprobe"
	"rabbitonce/proxy/internal/wait"
)

// retestInterval is how often a probe that has proved wrong gets another chance.
const retestInterval = 5 * time.Minute

// trust is what is known of a probe that the proxy may route differently from messages.
type trust uint8

const (
	untested trust = iota
	trusted        // it has passed, or is conclusive by its nature
	doubted        // it failed right after the service had answered a message
	dropped        // it failed before and after the service answered a message
)

// Run tests the probe: once at the start, and again whenever answers to messages contradict it.
func (w *Watch) Run(_, drainCtx context.Context) {
	if w.probe.UsesHealthPath() && w.probe.MayPassProxy() && w.gate.Wait(drainCtx) == nil {
		w.testProbe(drainCtx)
	}
	if w.probe.IsConclusive() {
		return
	}

	for wait.For(drainCtx, w.testDue) == nil {
		w.testProbe(drainCtx)

		for w.trustInProbe() == dropped && backoff.Sleep(drainCtx, retestInterval) == nil {
			w.testProbe(drainCtx)
		}
	}
}

// considerTestLocked follows an answer of the service. The first test needs a known proxy, because a service that is reached directly
// gains nothing from it, and its handler might run.
func (w *Watch) considerTestLocked(res forward.Result, began time.Time) {
	if !w.tested && w.probe.Proxy() != "" {
		w.tested = true
		w.requestTest()
	}

	succeeded := res.Outcome == forward.Done || res.Outcome == forward.Accepted
	if w.trust == doubted && succeeded && !began.Before(w.doubtedAt) {
		w.requestTest()
	}
}

// requestTest makes Run test the probe.
func (w *Watch) requestTest() {
	select {
	case w.testDue <- struct{}{}:
	default:
	}
}

func (w *Watch) trustInProbe() trust {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.trust
}

// testProbe probes a service that was just seen working, and logs whether an outage would be noticed. It never begins an outage.
func (w *Watch) testProbe(ctx context.Context) {
	if w.tests.Take(ctx) != nil {
		return
	}
	defer w.tests.Release()

	f := w.probe.Look(ctx)
	if ctx.Err() != nil {
		return
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	switch f.Sight {
	case proxyprobe.Up:
		if f.Proxy != "" || w.trust == dropped {
			w.log.Info("the probe reaches the service through its proxy: an outage will be noticed", "proxy", f.Proxy, "probe", f.Text)
		}
		w.trust = trusted
	case proxyprobe.Down:
		w.doubtLocked(f)
	default:
		w.reportBlind(f)
	}
}

// doubtLocked follows a failed test. One is not enough to drop the probe, because the service may have stopped just then.
func (w *Watch) doubtLocked(f proxyprobe.Finding) {
	switch w.trust {
	case untested:
		w.log.Warn("the probe finds the service down behind its proxy", "proxy", f.Proxy, "probe", f.Text, "hint", proxyprobe.DownRemedy)
		w.trust = doubted
		w.doubtedAt = time.Now()
	case doubted:
		w.dropLocked(problemOf(f))
	}
}

func (w *Watch) dropLocked(problem error) {
	w.log.Warn("the probe fails although the service answers messages: outages behind the proxy go unnoticed until it passes",
		"error", problem.Error(), "hint", proxyprobe.HealthRemedy)
	w.outage = nil
	w.trust = dropped
}

// isMisrouted reports whether a failed probe is better explained by its route than by an outage, given that the service itself
// seems to have just deferred a message.
func (w *Watch) isMisrouted(f proxyprobe.Finding) bool {
	switch w.trustInProbe() {
	case untested:
		return f.Behind
	case doubted:
		return f.Sight == proxyprobe.Down
	}
	return false
}

func (w *Watch) reportBlind(f proxyprobe.Finding) {
	w.warnBlind.Do(func() {
		w.log.Warn("the probe gets no further than the web server: an outage behind it would go unnoticed",
			"proxy", f.Proxy, "probe", f.Text, "hint", f.BlindRemedy())
	})
}
