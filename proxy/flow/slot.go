package flow

import (
	"context"

	"rabbitonce/proxy/flow/brake"
	"rabbitonce/proxy/status/failure"
)

// Slot is a worker slot: the right to work on one message. The zero value is a released slot.
type Slot struct {
	limiter  *Limiter
	hasTurn  bool // holds the pacer's turn
	admitted bool // holds a token of Limiter.requests
}

// Admit waits until fewer than FORWARD_CONCURRENCY requests are in flight. It fails with [ErrHeldBack] if the brake has
// come on or the service has gone down since the slot was acquired.
func (s *Slot) Admit(ctx context.Context) error {
	if s.admitted {
		return nil
	}

	limiter := s.limiter
	select {
	case limiter.requests <- struct{}{}: // a token was free, so the delivery does not count as waiting
	default:
		limiter.opts.AddWaiting(1)
		defer limiter.opts.AddWaiting(-1)

		if err := limiter.requests.Take(ctx); err != nil {
			return err
		}
		if err := s.resumeTurn(ctx); err != nil {
			limiter.requests.Release()
			return err
		}
	}
	s.admitted = true

	return s.checkHeldBack()
}

func (s *Slot) resumeTurn(ctx context.Context) error {
	if !s.hasTurn {
		return nil
	}
	return s.limiter.Pacer.Resume(ctx)
}

func (s *Slot) checkHeldBack() error {
	if s.limiter.throttle.holdsBack() || !s.limiter.opts.Service.IsOpen() {
		return ErrHeldBack
	}
	return nil
}

// LendTurn lets calls, such as a health check, use the slot's turn of FORWARD_RATE, and waits for the next. No other
// message passes meanwhile. It fails like Admit. Under a rate, the slot must have a turn.
func (s *Slot) LendTurn(ctx context.Context, calls func(context.Context)) error {
	if err := s.limiter.Pacer.Lend(ctx, calls); err != nil {
		return err
	}
	return s.checkHeldBack()
}

// StartRequest counts a request against FORWARD_RATE, at most once per slot.
func (s *Slot) StartRequest() {
	if s.hasTurn {
		s.hasTurn = false
		s.limiter.Pacer.UseTurn()
	}
}

// BeginSearch lets other requests start during a search or lookup, whose requests each wait for FORWARD_RATE. The slot keeps only
// its place among the workers. Without a rate, nothing changes.
func (s *Slot) BeginSearch() {
	if !s.hasTurn {
		return
	}

	if s.admitted {
		s.admitted = false
		s.limiter.requests.Release()
	}
	s.hasTurn = false
	s.limiter.Pacer.PassTurn()
}

// AwaitResend waits until FORWARD_RATE allows the request that follows a search. Admit must then be called again.
func (s *Slot) AwaitResend(ctx context.Context) error {
	pacer := s.limiter.Pacer
	if err := pacer.WaitAsSearch(ctx); err != nil {
		return err
	}

	s.hasTurn = pacer.Interval() > 0
	return nil
}

// RecordFailure counts a message that fails without a request towards the brake. The slot must be held.
func (s *Slot) RecordFailure(f failure.Failure) { s.limiter.RecordFailure(brake.OnlyAttempt(), f) }

// Release frees the slot, with the pacer's turn and the request token if it holds them. Further calls do nothing.
func (s *Slot) Release() {
	if s.hasTurn {
		s.limiter.Pacer.PassTurn()
	}
	if s.admitted {
		s.limiter.requests.Release()
	}
	if s.limiter != nil {
		s.limiter.throttle.release()
	}

	*s = Slot{}
}
