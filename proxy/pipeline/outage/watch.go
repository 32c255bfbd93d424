package outage

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"rabbitonce/forward"
	"rabbitonce/forward/proxyprobe"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/output/warning"
	"rabbitonce/proxy/status"
	"rabbitonce/proxy/wait"
)

const (
	// firstTrialAfter is how long an outage lasts before the first trial. Each later trial comes when the outage has lasted
	// twice as long.
	firstTrialAfter = time.Minute
	// earlyTrialAfter is when a presumed outage gets an additional trial, because its only sign may have been one
	// message that crashed its worker.
	earlyTrialAfter = 2 * time.Second
	// maxPresumedPause limits the time between two trials if nothing else can end the outage.
	maxPresumedPause = 5 * time.Minute
)

// Options connect a Watch to its queue.
type Options struct {
	Cfg      *forward.Config
	Probe    *proxyprobe.Probe
	State    *flow.Dependency // of the service
	Log      *slog.Logger
	Warnings *warning.Board

	// CheckAddress checks that the service's address answers.
	CheckAddress func(context.Context) error
	// NeedsLogin reports whether LogIn must precede the next message.
	NeedsLogin func() bool
	LogIn      func(context.Context)
	// TestSlots is shared by the whole process, so that hundreds of queues do not test their probes at once.
	TestSlots wait.Semaphore
	// UnlistedTotal counts the 2xx answers that confirm nothing.
	UnlistedTotal *atomic.Uint64
}

// Watch notices the outages of one queue's service. It implements delivery.Outages, and is safe for concurrent use.
type Watch struct {
	Options

	gate    *flow.Gate
	testDue chan struct{}

	probeLock      wait.Semaphore // allows one probe at a time, and guards the next two fields
	lastProbeBegan time.Time
	lastResult     proxyprobe.Result

	mu                 sync.Mutex
	outage             *outage   // nil while the service is believed to be up
	lastSeenUp         time.Time // when the service was last seen working
	lastSuccess        time.Time // when an answer last confirmed the work
	probeJustPassed    bool      // the latest answer was followed by a probe, which passed
	lastAddressError   string    // the latest error of CheckAddress, or ""
	trust              trust
	firstTestRequested bool // the first test of the probe has been requested
	doubtedAt          time.Time
	unlisted           *status.Unlisted
}

// NewWatch returns a Watch with the service's gate.
func NewWatch(opts Options) *Watch {
	w := &Watch{
		Options:   opts,
		testDue:   make(chan struct{}, 1),
		probeLock: make(wait.Semaphore, 1),
	}
	if w.Probe.IsConclusive() {
		w.trust = trusted
	}

	w.gate = flow.NewGate(opts.State, w.ProbeGate)
	w.gate.Timeout = time.Hour // never reached: each request limits its own wait and duration
	return w
}

// Gate returns the gate that is closed while the service is down. It starts closed, and the caller must run it.
func (w *Watch) Gate() *flow.Gate { return w.gate }

// outage is a period in which the service is believed to be down.
type outage struct {
	problem        error
	since          time.Time
	nextTrialAfter time.Duration // how long the outage must have lasted for the next trial

	presumed      bool // no probe has seen the outage, so no probe can see its end
	trialAnswered bool // the service has answered a trial
}

// scheduleTrial sets the time of the next trial, by doubling it until it lies in the future.
func (o *outage) scheduleTrial() {
	lasted := time.Since(o.since)

	o.nextTrialAfter = max(o.nextTrialAfter, firstTrialAfter)
	for o.nextTrialAfter <= lasted {
		o.nextTrialAfter *= 2
	}

	if o.presumed {
		o.nextTrialAfter = min(o.nextTrialAfter, lasted+maxPresumedPause)
	}
}

// wasTrial reports whether the request that started at began was a trial. An outage stops all other requests.
func (o *outage) wasTrial(began time.Time) bool {
	if o.presumed {
		return began.Sub(o.since) >= earlyTrialAfter
	}
	return began.Sub(o.since) >= firstTrialAfter
}

// applyResult begins, updates or ends an outage according to a probe's result. It does not open the gate, which
// opens after its own next probe.
func (w *Watch) applyResult(probed proxyprobe.Result) {
	w.mu.Lock()
	defer w.mu.Unlock()

	probeTellsNothing := probed.State == proxyprobe.Inconclusive || w.trust == ignored
	endsOnlyByTrial := w.outage != nil && w.outage.presumed
	if probeTellsNothing || endsOnlyByTrial {
		return
	}

	switch {
	case probed.State != proxyprobe.Down:
		w.outage = nil
		w.lastSeenUp = time.Now()
		w.trust = trusted
	case w.outage != nil:
		w.outage.problem = problemOf(probed)
	default:
		w.beginOutageLocked(problemOf(probed))
	}
}

// presumeOutage begins an outage that the probe cannot confirm, unless an outage has already begun.
func (w *Watch) presumeOutage() {
	w.mu.Lock()
	defer w.mu.Unlock()

	if w.outage != nil {
		return
	}

	w.beginOutageLocked(explainedError{
		text: "the proxy answered a message with its own 503, and the probe does not reach the service",
		why:  status.WhyPresumed,
	})
	w.outage.presumed = true
	w.outage.nextTrialAfter = earlyTrialAfter
}

// beginOutageLocked notes the start of an outage, and closes the service's gate.
func (w *Watch) beginOutageLocked(problem error) {
	w.outage = &outage{problem: problem, since: time.Now(), nextTrialAfter: firstTrialAfter}
	w.gate.Close(problem)
}

// inOutage reports whether the service is believed to be down.
func (w *Watch) inOutage() bool {
	w.mu.Lock()
	defer w.mu.Unlock()

	return w.outage != nil
}

// outageState returns whether a trial is due, and the problem of the current outage. Without an outage, problem is nil.
func (w *Watch) outageState() (trialDue bool, problem error) {
	w.mu.Lock()
	defer w.mu.Unlock()

	if w.outage == nil {
		return false, nil
	}
	return w.isTrialDueLocked(), w.outage.problem
}

// isTrialDueLocked reports whether to send one message to test the service. A conclusive probe that has seen the
// outage replaces such trials. w.outage must not be nil.
func (w *Watch) isTrialDueLocked() bool {
	if w.Probe.IsConclusive() && !w.outage.presumed {
		return false
	}
	return time.Since(w.outage.since) >= w.outage.nextTrialAfter
}

// explainedError is a problem for which the status page has its own notice.
type explainedError struct {
	text string
	why  string // selects the notice
}

func (e explainedError) Error() string { return e.text }
func (e explainedError) Why() string   { return e.why }

// problemOf returns the error that operators see for a failed probe.
func problemOf(probed proxyprobe.Result) error {
	switch {
	case probed.NoSession:
		return explainedError{text: probed.Text, why: proxyprobe.WhyLogin}
	case probed.ReportedByProxy:
		return explainedError{text: "the service is down behind its proxy: " + probed.Text, why: status.WhyBehindProxy}
	case probed.Unexpected2xx:
		return explainedError{text: "something other than your service answers: " + probed.Text, why: status.WhyStranger}
	case probed.Unhealthy:
		return explainedError{text: probed.Text, why: proxyprobe.WhyUnhealthy}
	default:
		return errors.New(probed.Text)
	}
}
