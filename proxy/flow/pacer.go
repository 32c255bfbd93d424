package flow

import (
	"context"
	"time"

	"rabbitonce/proxy/backoff"
)

// pacer spaces the requests that begin: FORWARD_RATE. One at a time has the turn, and a turn in which no request begins
// costs nothing. Safe for concurrent use; the zero value waits for nothing.
type Pacer struct {
	Interval time.Duration // between two; 0 is no limit
	turn     chan struct{} // holds one token: who put it in has the turn
	next     time.Time     // when the next one may begin; owned by who has the turn
}

// pacerSlack is what may be made up for, of the time that a busy machine or a slow store held a turn up.
const pacerSlack = 200 * time.Millisecond

func NewPacer(perSecond float64) *Pacer {
	if perSecond == 0 {
		return &Pacer{}
	}
	return &Pacer{Interval: time.Duration(float64(time.Second) / perSecond), turn: make(chan struct{}, 1)}
}

// wait returns when the caller may begin a request, or with the cause of ctx's end. Without an error the caller has the
// turn, and calls begun or pass.
func (p *Pacer) Wait(ctx context.Context) error {
	if p.Interval == 0 {
		return nil
	}
	select {
	case p.turn <- struct{}{}:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if left := time.Until(p.next); left > 0 {
		if err := backoff.Sleep(ctx, left); err != nil {
			p.Pass()
			return err
		}
	}
	return nil
}

// begun ends the turn with a request.
func (p *Pacer) Begun() {
	if p.Interval == 0 {
		return
	}
	now := time.Now()
	if now.Sub(p.next) > max(p.Interval, pacerSlack) { // what was not used is not saved up
		p.next = now
	}
	p.next = p.next.Add(p.Interval)
	<-p.turn
}

// pass ends the turn without one.
func (p *Pacer) Pass() {
	if p.Interval != 0 {
		<-p.turn
	}
}
