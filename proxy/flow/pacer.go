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
	next     time.Time // earliest start of the next request; guarded by turn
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
	if err := p.turn.Take(ctx); err != nil {
		return err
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
	wasIdle := now.Sub(p.next) > max(p.interval, pacerSlack)
	if wasIdle { // idle time is not saved up for a burst
		p.next = now
	}

	p.next = p.next.Add(p.interval)
	p.passTurn()
}

// passTurn lets the next caller have the turn, without counting a request.
func (p *pacer) passTurn() { p.turn.Release() }
