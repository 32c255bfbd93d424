package outage

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"rabbitonce/forward"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/internal/proxyprobe"
	"rabbitonce/proxy/internal/wait"
	"rabbitonce/proxy/status"
)

const (
	// firstTrial is how long an outage lasts before the first trial. Each later one comes when it has lasted twice as long.
	firstTrial = time.Minute
	// maxPresumedPause limits the time between two trials if nothing else can end the outage.
	maxPresumedPause = 5 * time.Minute
)

// Options connect a Watch to its queue.
type Options struct {
	Cfg      *forward.Config
	Probe    *proxyprobe.Probe
	Gate     *flow.Gate
	Log      *slog.Logger
	Tests    wait.Semaphore     // of the process, so that hundreds of queues do not test their probes at once
	Unlisted prometheus.Counter // of unlisted 2xx answers
}

// Watch notices the outages of one queue's service. It is safe for concurrent use.
type Watch struct {
	cfg           *forward.Config
	probe         *proxyprobe.Probe
	gate          *flow.Gate
	reach         func(context.Context) error // the gate's own probe
	log           *slog.Logger
	tests         wait.Semaphore
	testDue       chan struct{}
	unlistedTotal prometheus.Counter
	warnBlind     sync.Once

	turn      wait.Semaphore // one probe at a time; guards the next two
	lastBegan time.Time
	last      proxyprobe.Finding

	mu        sync.Mutex
	outage    *outage   // nil while the service is believed to be up
	answered  time.Time // when the service was last seen working
	cleared   bool      // the probe after the latest answer passed
	unreached string    // the latest error of reach
	trust     trust
	tested    bool // the first test of the probe has been requested
	doubtedAt time.Time
	unlisted  *status.Unlisted
}

type outage struct {
	problem   error
	since     time.Time
	nextTrial time.Duration // after since

	presumed     bool // no probe has seen it, so none can see its end
	contradicted bool // the service has answered a trial
}

func (o *outage) scheduleTrial() {
	lasted := time.Since(o.since)
	for o.nextTrial <= lasted {
		o.nextTrial *= 2
	}
	if o.presumed {
		o.nextTrial = min(o.nextTrial, lasted+maxPresumedPause)
	}
}

// explainedError is a problem for which the status page has its own notice.
type explainedError struct {
	text string
	why  string
}

func (e explainedError) Error() string { return e.text }
func (e explainedError) Why() string   { return e.why }

// NewWatch takes over the probe of the service's gate, which must not run yet.
func NewWatch(opts Options) *Watch {
	w := &Watch{
		cfg:           opts.Cfg,
		probe:         opts.Probe,
		gate:          opts.Gate,
		reach:         opts.Gate.Probe,
		log:           opts.Log,
		tests:         opts.Tests,
		testDue:       make(chan struct{}, 1),
		unlistedTotal: opts.Unlisted,
		turn:          make(wait.Semaphore, 1),
	}
	if w.probe.IsConclusive() {
		w.trust = trusted
	}

	w.gate.Probe = w.probeGate
	w.gate.Timeout += proxyprobe.Timeout
	return w
}

// probeGate keeps the gate closed during an outage, except while a trial is due. Without a health path it never begins an outage:
// a probe that is wrong would delay every start.
func (w *Watch) probeGate(ctx context.Context) error {
	w.recheck(ctx)
	trialDue, problem := w.state()
	if problem != nil && !trialDue {
		return problem
	}

	err := w.reach(ctx)
	switch {
	case problem != nil && err == nil:
		return flow.OnTrial(problem)
	case problem != nil:
		return problem
	}

	if err := w.explain(ctx, err); err != nil {
		return err
	}
	return w.probe.CheckScript(ctx)
}

// explain finds out whether the health path fails because a proxy or a page answers in the service's place. It asks once for each error.
func (w *Watch) explain(ctx context.Context, err error) error {
	text := ""
	if err != nil {
		text = err.Error()
	}
	w.mu.Lock()
	known := text == w.unreached
	w.unreached = text
	w.mu.Unlock()
	if err == nil || known || !w.probe.UsesHealthPath() {
		return err
	}
	if f := w.probe.Look(ctx); f.Behind || f.Stranger {
		w.note(f)
		return problemOf(f)
	}
	return err
}

// occasion is what a probe follows.
type occasion uint8

const (
	anyDoubt      occasion = iota
	plainDeferral          // a 503 that is no known page of a proxy
)

// look probes, unless a probe begins while it waits for its turn, and acts on the finding.
func (w *Watch) look(ctx context.Context, after occasion) proxyprobe.Sight {
	asked := time.Now()
	if w.turn.Take(ctx) != nil {
		return proxyprobe.Nothing
	}
	defer w.turn.Release()

	if !w.lastBegan.After(asked) || w.last.Sight == proxyprobe.Nothing {
		w.lastBegan = time.Now()
		w.last = w.probe.Look(ctx)
	}

	f := w.last
	if after == plainDeferral && w.isMisrouted(f) {
		return proxyprobe.Nothing
	}
	if f.Sight == proxyprobe.Blind {
		w.reportBlind(f)
	}
	w.note(f)
	return f.Sight
}

// note begins or ends an outage. The gate opens by its own next probe.
func (w *Watch) note(f proxyprobe.Finding) {
	w.mu.Lock()
	defer w.mu.Unlock()

	presumed := w.outage != nil && w.outage.presumed
	if f.Sight == proxyprobe.Nothing || w.trust == dropped || presumed {
		return
	}

	switch {
	case f.Sight != proxyprobe.Down:
		w.outage = nil
		w.answered = time.Now()
		w.trust = trusted
	case w.outage != nil:
		w.outage.problem = problemOf(f)
	default:
		w.beginOutageLocked(problemOf(f))
	}
}

// presumeOutage holds the queue although the probe has seen nothing.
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
}

func (w *Watch) beginOutageLocked(problem error) {
	w.outage = &outage{problem: problem, since: time.Now(), nextTrial: firstTrial}
	w.gate.Close(problem)
}

func problemOf(f proxyprobe.Finding) error {
	switch {
	case f.Behind:
		return explainedError{"the service is down behind its proxy: " + f.Text, status.WhyBehindProxy}
	case f.Stranger:
		return explainedError{"something other than your service answers: " + f.Text, status.WhyStranger}
	}
	return errors.New(f.Text)
}

// state returns a problem only during an outage.
func (w *Watch) state() (trialDue bool, problem error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.outage == nil {
		return false, nil
	}
	return w.isTrialDueLocked(), w.outage.problem
}

// isTrialDueLocked reports whether to send one message to test the service. A conclusive probe that has seen the outage replaces such
// trials. w.outage must not be nil.
func (w *Watch) isTrialDueLocked() bool {
	if w.probe.IsConclusive() && !w.outage.presumed {
		return false
	}
	return time.Since(w.outage.since) >= w.outage.nextTrial
}
