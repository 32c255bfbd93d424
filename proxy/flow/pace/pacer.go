// Package pace spaces the requests of a queue by FORWARD_RATE, and shares that rate between messages, searches and
// other calls.
//
// Beside its messages, each replica makes these calls:
//
//   - An idle queue makes none. With a search, it makes two an hour, or twelve if its session can end when idle.
//   - A quiet queue asks its health path before each last attempt, which under FORWARD_ON_UNKNOWN=deadletter is every
//     attempt. With a search, it makes two calls after each success.
//   - A backlog causes none. With a search, it causes at most one in 50.
//   - A rejection or a failure causes one health check, if there is a health path. Rejections in a row can share one.
//   - An unknown outcome causes one health check, and about five calls for a search. A lookup takes four, or six with a
//     login.
//   - An outage causes one every 2 seconds. Under a rate, failing answers slow that after three minutes, down to one a
//     minute.
//
// A call has 10 seconds for its answer. With a rate, login or lookup, a 429's Retry-After delays the next one, by at
// most a minute. The command retry-now ends that wait. Without a login or cookie, the check after a 422 causes none.
//
// These requests can exceed the rate:
//
//   - Tests for a wrong port, and health checks during a shutdown or a preStop hook.
//   - The first search after check --dry-request, which follows at once to show a lagging index. If it is refused, it
//     is repeated in its turn.
//   - A call that has waited [MaxWait] for its turn.
//   - If a session ends within a search or within two turns, the next login and the requests that need it.
//
// A start takes up to six calls before the first message. Below a rate of 0.04, a queue whose messages are mostly rejected
// needs half the default PREFETCH: with a health check for each, they could wait beyond the broker's consumer timeout.
//
// Below a rate of 100, the pacer does not catch up after a stall, because that would be a burst. So if one store call in
// 20 takes 80 ms, FORWARD_RATE=50 gives about 40 requests a second.
//
// Replicas do not know of each other's turns. In a simulation of nginx's limit_req, three replicas had up to two thirds
// of their requests refused without a burst, and none with burst=3. No work was repeated. Good messages became dead
// letters only if the limit answered 503.
package pace

import (
	"context"
	"slices"
	"sync"
	"time"

	"rabbitonce/proxy/wait"
)

// The pacer makes up for time that is lost to a busy machine or a slow store. The service sees that as a burst.
const (
	// pacerSlack is the most that it makes up for. High rates need that much, because any delay spans many intervals.
	pacerSlack = 200 * time.Millisecond
	// highRateInterval is that of the lowest such rate.
	highRateInterval = 10 * time.Millisecond
	// lowRateSlack covers the time of an ordinary claim, which would otherwise lengthen each interval.
	lowRateSlack = 50 * time.Millisecond
)

// maxYields is how often the turn's holder lets calls go first. They may show an outage, but must not starve messages.
const maxYields = 3

// Pacer spaces requests by FORWARD_RATE. One caller at a time has the turn to start a request. A turn that ends without
// a request does not count against the rate.
type Pacer struct {
	interval time.Duration // between two requests; 0 is unlimited
	turn     wait.Semaphore
	inFlight wait.Semaphore // one token for each request, up to FORWARD_CONCURRENCY

	// Only the first caller of each line waits for the turn, and it stays first until its turn ends.
	messages wait.Semaphore
	searches wait.Semaphore

	// Guarded by turn:
	line          wait.Semaphore // of the turn's holder
	searchWasLast bool           // the latest request came from the line of searches
	idleAfter     time.Time      // a caller that arrives later than this finds the queue idle
	restarts      bool           // the schedule begins again with the next request
	lastDelay     time.Duration  // how far the latest request was behind its time

	mu          sync.Mutex
	next        time.Time     // earliest start of the next request, apart from calls
	afterCalls  time.Time     // one interval after the latest call that is booked
	afterHolder time.Time     // one interval after the time that the turn's holder has booked; zero if it has none
	pausedUntil time.Time     // no call starts earlier
	hurries     int           // calls of Hurry that have not been stopped
	pauseEnded  chan struct{} // closed and replaced to wake the calls that wait for pausedUntil
	hurried     chan struct{} // likewise for those that wait for their time
}

// New returns a pacer for this many requests per second. 0 is unlimited.
func New(perSecond float64, inFlight wait.Semaphore) *Pacer {
	p := &Pacer{pauseEnded: make(chan struct{}), hurried: make(chan struct{})}
	if perSecond == 0 {
		return p
	}

	p.interval = time.Duration(float64(time.Second) / perSecond)
	p.turn = make(wait.Semaphore, 1)
	p.inFlight = inFlight
	p.messages = make(wait.Semaphore, 1)
	p.searches = make(wait.Semaphore, 1)
	return p
}

// Interval returns the time between two requests, or 0 if the rate is unlimited.
func (p *Pacer) Interval() time.Duration { return p.interval }

// Wait blocks until the rate allows a request. Unless it fails or the rate is unlimited, the caller then has the turn,
// and must end it with UseTurn or PassTurn.
func (p *Pacer) Wait(ctx context.Context) error { return p.waitIn(ctx, p.messages) }

func (p *Pacer) waitIn(ctx context.Context, line wait.Semaphore) error {
	if p.interval == 0 {
		return nil
	}

	arrived := time.Now()
	if err := line.Take(ctx); err != nil {
		return err
	}
	if err := p.turn.Take(ctx); err != nil {
		line.Release()
		return err
	}
	p.line = line

	if arrived.After(p.idleAfter) {
		p.RestartSchedule()
	}

	if err := p.awaitTime(ctx); err != nil {
		p.PassTurn()
		return err
	}
	return nil
}

// awaitTime sleeps until the rate allows the holder's request, and books that time, so that no call takes it during
// the claim. The caller must have the turn.
func (p *Pacer) awaitTime(ctx context.Context) error {
	p.cancelBooking()

	for yields := 0; yields < maxYields && p.untilFree() > 0; yields++ {
		if err := wait.Sleep(ctx, p.untilFree()); err != nil {
			return err
		}
	}

	remaining := p.book()
	if remaining <= 0 {
		return nil
	}
	return wait.Sleep(ctx, remaining)
}

func (p *Pacer) untilFree() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()

	return time.Until(latest(p.next, p.afterCalls))
}

// book keeps the earliest free time for the turn's holder, and returns how far off it is.
func (p *Pacer) book() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.next = latest(p.next, p.afterCalls)
	p.afterHolder = latest(p.next, time.Now()).Add(p.interval)
	return time.Until(p.next)
}

func (p *Pacer) cancelBooking() {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.afterHolder = time.Time{}
}

// Lend lets calls use the time of the turn's holder, and then waits for another. Unless the rate is unlimited, the caller
// must have the turn, and keeps it even after an error.
func (p *Pacer) Lend(ctx context.Context, calls func(context.Context)) error {
	if p.interval == 0 {
		calls(ctx)
		return nil
	}

	p.cancelBooking()
	calls(ctx)

	return p.Resume(ctx)
}

// Resume follows a delay of the turn's holder, in which calls may have started. It waits until the holder's request is
// an interval away from those. The caller must have the turn, and keeps it even after an error.
func (p *Pacer) Resume(ctx context.Context) error {
	p.RestartSchedule()
	return p.awaitTime(ctx)
}

// UseTurn counts a request against the rate, and lets the next caller have the turn.
func (p *Pacer) UseTurn() {
	if p.interval == 0 {
		return
	}

	p.advanceSchedule()
	p.PassTurn()
}

func (p *Pacer) advanceSchedule() {
	p.mu.Lock()
	defer p.mu.Unlock()

	now := time.Now()
	tooFarBehind := now.Sub(p.next) > max(p.interval, pacerSlack)
	if p.restarts || tooFarBehind {
		p.next = now
		p.restarts = false
	}

	delay := now.Sub(p.next)
	p.next = latest(p.next, now.Add(-p.slack())).Add(p.interval)
	p.lastDelay = delay

	p.searchWasLast = p.line == p.searches
	p.idleAfter = p.next
	if p.next.Before(now) { // while the pacer catches up, every caller arrives after its time
		p.idleAfter = now.Add(p.interval)
	}
}

// slack returns how much lost time is made up for. At a low rate, that never amounts to more than one request.
func (p *Pacer) slack() time.Duration {
	if p.interval <= highRateInterval {
		return pacerSlack
	}
	return min(p.interval, max(lowRateSlack, p.lastDelay)) // a delay that recurs is a slow store, and no stall
}

// RestartSchedule puts a full interval after the next request, however late that request is. Time in which the queue
// was idle or the service was busy is not saved up for a burst. The caller must have the turn.
func (p *Pacer) RestartSchedule() { p.restarts = true }

// PassTurn lets the next caller have the turn, without counting a request.
func (p *Pacer) PassTurn() {
	p.cancelBooking()

	line := p.line
	p.turn.Release()
	line.Release()
}

func latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }
