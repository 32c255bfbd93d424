package search

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"rabbitonce/forward"
	"rabbitonce/forward/proxyprobe"
	"rabbitonce/proxy/pipeline/delivery"
	"rabbitonce/proxy/status"
	"rabbitonce/proxy/wait"
)

const (
	// tick is how often new witnesses are saved.
	tick = time.Second
	// The search is tested after busyInterval if there is a new success or a fault, and otherwise after quietInterval.
	// Some services allow only a thousand calls a day.
	busyInterval  = 10 * time.Second
	quietInterval = time.Hour
	// keepAliveInterval replaces quietInterval if the session may end when idle: after 20 minutes in IIS, and 24 in PHP.
	keepAliveInterval = 10 * time.Minute
	// A fault that lasts is tested after a tenth of its age, and at least each faultInterval.
	testsPerFaultAge = 10
	faultInterval    = 10 * time.Minute
	// intervalsPerTest keeps the two requests of a test to a tenth of FORWARD_RATE.
	intervalsPerTest = 20
	// outageLead is how long before an outage is noticed it can already have failed a search.
	outageLead = 30 * time.Second
	// failureKept is how long the tests include a message whose own search has failed.
	failureKept = time.Hour
)

// failure is a search for a message in doubt that was inconclusive.
type failure struct {
	terms Terms
	err   error
	at    time.Time
}

// echoError keeps a queue from starting, and has its own notice.
type echoError struct{ error }

func (echoError) Why() string { return status.WhySearchEchoes }

// Admit returns an error if the queue must not start, because its search echoes the query. No other fault holds the
// queue, and none does later: only the messages in doubt need the search.
func (r *Resolver) Admit(ctx context.Context) error {
	if r.admitted.Load() {
		return nil
	}

	err := r.search.sentBy(sendOnce, sendOnce).Probe(ctx) // as part of the health check
	r.report(ctx, err)
	if errors.Is(err, ErrEchoes) {
		return echoError{r.withRemedy(err)}
	}

	r.admitted.Store(true)
	return nil
}

// Run saves the witnesses and tests the search, until drainCtx ends. The end of abortCtx cuts off the last save.
func (r *Resolver) Run(abortCtx, drainCtx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()

	running.Go(func() { r.watch(drainCtx) })

	for wait.Sleep(drainCtx, tick) == nil {
		if r.witnesses.unsaved.Load() {
			r.save(drainCtx)
		}
	}

	if r.witnesses.unsaved.Load() {
		ctx, cancel := context.WithTimeout(abortCtx, tick)
		defer cancel()
		r.save(ctx)
	}
}

// save exchanges witnesses with the store. A store that fails has its own notice.
func (r *Resolver) save(ctx context.Context) {
	if err := r.witnesses.save(ctx); err != nil {
		r.opts.Log.Debug("the latest successes, which test the search, were not saved", "error", err.Error())
	}
}

// watch tests the search, so that a fault shows before a message depends on it.
func (r *Resolver) watch(ctx context.Context) {
	var testedAt time.Time
	var wanted *witness // stays the same while the search lags

	for wait.Sleep(ctx, tick) == nil {
		if r.outageExplainsFault() {
			r.report(ctx, nil)
			testedAt = time.Time{} // a fault of the search itself shows again right after the outage
		}

		if r.isIdle() || time.Since(testedAt) < r.testInterval() {
			continue
		}

		r.save(ctx)
		if wanted == nil {
			wanted = r.witnesses.latest()
		}

		spaced := r.search.sentBy(r.sendTest, r.hurryTest)
		err := r.inOneSession(ctx, spaced, func(search *Search) error { return r.test(ctx, search, wanted) })
		if isSessionEnd(err) { // a session can be shorter than a paced test, and the next login may have to pause
			err = delivery.Postponed{}
		}

		r.excused.Store(r.isExcused(ctx, wanted, err))
		r.report(ctx, err)

		testedAt = time.Now()
		if !errors.Is(err, errLags) {
			wanted = nil
		}
	}
}

// isIdle reports whether the service must be left alone.
func (r *Resolver) isIdle() bool { return r.opts.IsPaused() || r.opts.InOutage() }

// outageExplainsFault reports whether the service is down, and the search has a fault that began with that outage.
func (r *Resolver) outageExplainsFault() bool {
	state := r.opts.State.Status()
	if state.Up || !r.opts.InOutage() || !r.admitted.Load() { // until then, the search itself may hold the queue
		return false
	}
	return r.excused.Load() || time.Since(state.Since) < outageLead
}

func (r *Resolver) testInterval() time.Duration {
	latest := r.witnesses.latest()
	hasNews := latest != nil && !latest.seen
	state := r.opts.State.Status()

	pause := quietInterval
	switch {
	case !state.Up:
		unchangedFor := time.Since(state.Since)
		if hasNews {
			unchangedFor = min(unchangedFor, r.witnesses.age(*latest))
		}
		pause = min(unchangedFor/testsPerFaultAge, faultInterval)
	case hasNews:
		pause = busyInterval
	case r.opts.Client.SessionMayIdleOut():
		pause = keepAliveInterval
	}

	allowedByRate := intervalsPerTest * r.opts.Pacer.Interval()
	return max(pause, busyInterval, allowedByRate)
}

// test returns the fault of the search, if it has one. wanted is nil if no success is known.
func (r *Resolver) test(ctx context.Context, search *Search, wanted *witness) error {
	if err := r.retestLastFailure(ctx, search); err != nil {
		return err
	}
	if wanted != nil {
		_, err := r.findWitness(ctx, search, *wanted)
		return err
	}

	if err := search.Probe(ctx); err != nil {
		return err
	}
	if why := r.looks.whyNoWitness(); errors.Is(why, ErrFoundBefore) {
		return why
	}
	return nil
}

// isExcused reports whether a sound search would have failed a test too: the application has purged the work that the
// search once showed, or its health path shows an outage, such as maintenance.
func (r *Resolver) isExcused(ctx context.Context, wanted *witness, fault error) bool {
	switch {
	case fault == nil:
		return false
	case errors.Is(fault, errLags), isPostponed(fault): // says nothing yet
		return r.excused.Load()
	case errors.Is(fault, ErrBlind) && wanted != nil && wanted.seen:
		return true
	case errors.Is(fault, ErrRateLimited), errors.Is(fault, ErrNoWitness):
		return false
	case r.opts.Cfg.Forward.HealthPath == proxyprobe.HealthByLookup && wanted != nil && !wanted.seen:
		return false // the health check is this same search, and new work shows that the service is up
	}

	healthErr := r.sendTest(ctx, r.opts.Client.Probe)
	return healthErr != nil && !isPostponed(healthErr) && !errors.Is(healthErr, ErrRateLimited) && !isDenial(healthErr)
}

// isDenial reports whether a health check has failed for lack of a login, which does not end by itself as an outage does.
func isDenial(err error) bool {
	var login interface{ IsOutage() bool }
	if errors.As(err, &login) {
		return !login.IsOutage() && !isSessionEnd(err)
	}

	var health interface{ HealthStatus() int }
	if !errors.As(err, &health) {
		return false
	}
	return health.HealthStatus() == http.StatusUnauthorized || health.HealthStatus() == http.StatusForbidden
}

func isSessionEnd(err error) bool {
	var login interface{ IsSessionEnd() bool }
	return errors.As(err, &login) && login.IsSessionEnd()
}

// retestLastFailure repeats the latest inconclusive search, because a fault may concern only some messages.
func (r *Resolver) retestLastFailure(ctx context.Context, search *Search) error {
	last := r.lastFailure.Load()
	if last == nil || time.Since(last.at) > failureKept {
		return nil
	}

	if errors.Is(last.err, ErrNoWitness) && r.witnesses.latest() == nil {
		return r.looks.whyNoWitness()
	}
	if _, err := search.searchMadeUp(ctx, last.terms); err != nil {
		return err
	}
	if _, err := search.Finds(ctx, last.terms); err != nil {
		return err
	}

	r.lastFailure.CompareAndSwap(last, nil)
	return nil
}

// noteFailure reports why the search for a message in doubt was inconclusive.
func (r *Resolver) noteFailure(ctx context.Context, terms Terms, err error) {
	if isPostponed(err) {
		return
	}
	if findingOf(err) == forward.NoService { // the queue now waits for the service, and says so
		return
	}

	isNewFault := r.opts.State.Status().Up || r.excused.Load()
	if isNewFault && mayBeOutage(err) && r.opts.IsDown(ctx) {
		return
	}

	r.lastFailure.Store(&failure{terms: terms, err: err, at: time.Now()})
	r.needed.Store(true)
	r.report(ctx, err)
}

// mayBeOutage reports whether a page in the service's place could have caused err.
func mayBeOutage(err error) bool {
	return !endsSearch(err) && !errors.Is(err, errLags) && !errors.Is(err, errAnswerChanged)
}

// report passes the result of a search on to the log, the page and the metric.
func (r *Resolver) report(ctx context.Context, err error) {
	switch {
	case ctx.Err() != nil, errors.Is(err, errLags), errors.Is(err, errAnswerChanged), isPostponed(err): // says nothing yet
	case err != nil:
		r.untested.Store(uint32(untestedBy(err)))
		r.opts.State.Down(r.withRemedy(err))
		r.opts.NoteChange()
	default:
		r.opts.State.Up()
		r.needed.Store(false)
		r.excused.Store(false)
	}
}

// AddStatus adds the search's part of /status.
func (r *Resolver) AddStatus(s *status.Queue) {
	s.Search = new(r.opts.State.Status())
	s.SearchUntested = status.Untested(r.untested.Load())

	// The message that needed the search may have ended since, also on another replica.
	hasUnfinished := !s.Symptoms.IsCaughtUp() || s.Waiting > 0 || s.InWaitQueues > 0
	// A late message may have asked another replica, or this one before its restart.
	isAwaited := r.needed.Load() && hasUnfinished || s.Symptoms.IsLate()

	switch {
	case s.Search.Up, isAwaited: // no reason to add
	case r.excused.Load(), s.SearchUntested == status.UntestedNoSuccess:
		s.Search.Why = status.WhySearchUntestable
	default:
		s.Search.Why = status.WhySearchBroken
	}
}

func (r *Resolver) withRemedy(err error) error {
	return fmt.Errorf("%w; %s", err, r.search.Remedy(err))
}

// untestedBy returns what a fault says about a search without a witness.
func untestedBy(fault error) status.Untested {
	switch {
	case errors.Is(fault, ErrFoundBefore):
		return status.UntestedFoundBefore
	case errors.Is(fault, ErrNoWitness) && !errors.Is(fault, ErrRateLimited): // no success would end the latter
		return status.UntestedNoSuccess
	default:
		return 0
	}
}
