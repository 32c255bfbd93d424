package flow

import (
	"context"
	"time"

	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/internal/base/wait"
)

// pacerSlack is how much time lost to a busy machine or a slow store the pacer makes up for.
const pacerSlack = 200 * time.Millisecond

// pacer spaces requests by FORWARD_RATE. One caller at a time has the turn to start a request. A turn that ends without
// a request does not count against the rate.
type pacer struct {
	interval time.Duration // between two requests; 0 is unlimited
	turn     wait.Semaphore

	// Guarded by turn:
	next      time.Time // earliest start of the next request
	idleAfter time.Time // a caller that arrives later than this finds the queue idle
	restarts  bool      // the schedule begins again with the next request
}

// newPacer returns a pacer for this many requests per second. 0 is unlimited.
func newPacer(perSecond float64) *pacer {
	if perSecond == 0 {
		return &pacer{}
	}

	return &pacer{
		interval: time.Duration(float64(time.Second) / perSecond),
		turn:     make(wait.Semaphore, 1),
	}
}

// wait blocks until the rate allows a request. Unless it fails or the rate is unlimited, the caller then has the turn,
// and must end it with useTurn or passTurn.
func (p *pacer) wait(ctx context.Context) error {
	if p.interval == 0 {
		return nil
	}

	arrived := time.Now()
	if err := p.turn.Take(ctx); err != nil {
		return err
	}

	if arrived.After(p.idleAfter) {
		p.restartSchedule()
	}

	remaining := time.Until(p.next)
	if remaining <= 0 {
		return nil
	}
	if err := backoff.Sleep(ctx, remaining); err != nil {
		p.passTurn()
		return err
	}
	return nil
}

// useTurn counts a request against the rate, and lets the next caller have the turn.
func (p *pacer) useTurn() {
	if p.interval == 0 {
		return
	}

	now := time.Now()
	tooFarBehind := now.Sub(p.next) > max(p.interval, pacerSlack)
	if p.restarts || tooFarBehind {
		p.next = now
		p.restarts = false
	}
	p.next = p.next.Add(p.interval)

	p.idleAfter = p.next
	if p.next.Before(now) { // while the pacer catches up, every caller arrives after its time
		p.idleAfter = now.Add(p.interval)
	}

	p.passTurn()
}

// restartSchedule puts a full interval after the next request, however late that request is. Time in which the queue
// was idle or the service was busy is not saved up for a burst. The caller must have the turn.
func (p *pacer) restartSchedule() { p.restarts = true }

// passTurn lets the next caller have the turn, without counting a request.
func (p *pacer) passTurn() { p.turn.Release() }
