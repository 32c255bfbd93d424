package flow

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/status"
	"rabbitonce/proxy/wait"
)

var (
	// ErrPaused is the cause with which a pause ends consumption.
	ErrPaused = broker.NewError(broker.EndPausedByOperator, errors.New("paused on request"))
	// ErrResumed means that the queue was resumed before it had drained.
	ErrResumed = errors.New("the queue was resumed meanwhile")
)

// Pause keeps a queue paused on request (operator, drain, preStop) while at least one reason remains. pipeline/holds.go
// lists the causes of a pause that are not requests.
//
// A pause is kept in memory, so a restart resumes the queue. Only the pause of all replicas returns from the store.
type Pause struct {
	mu      sync.Mutex
	reasons map[status.PauseReason]time.Time            // when each reason was added
	cancels map[context.Context]context.CancelCauseFunc // of the contexts from During

	resumed chan struct{} // closed while there is no reason
	drained chan struct{} // closed while the queue is paused or stopped, and has nothing in flight
	stopped bool
}

// NewPause returns the state of a queue that is not paused.
func NewPause() *Pause {
	return &Pause{
		reasons: map[status.PauseReason]time.Time{},
		cancels: map[context.Context]context.CancelCauseFunc{},
		resumed: closedSignal(),
		drained: make(chan struct{}),
	}
}

// Begin pauses the queue for a reason, and ends the contexts from During. It reports whether the reason is new.
func (p *Pause) Begin(reason status.PauseReason) bool {
	p.mu.Lock()
	defer p.mu.Unlock()

	if _, isSet := p.reasons[reason]; isSet {
		return false
	}

	if !p.isPausedLocked() {
		p.resumed = make(chan struct{})
	}
	p.reasons[reason] = time.Now()

	for _, cancel := range p.cancels {
		cancel(ErrPaused)
	}
	return true
}

// End removes reasons for the pause, and returns those that were set. The queue resumes when no reason is left.
func (p *Pause) End(reasons ...status.PauseReason) (ended []status.PauseReason) {
	p.mu.Lock()
	defer p.mu.Unlock()

	for _, reason := range reasons {
		if _, isSet := p.reasons[reason]; isSet {
			delete(p.reasons, reason)
			ended = append(ended, reason)
		}
	}
	if len(ended) == 0 || p.isPausedLocked() {
		return ended
	}

	close(p.resumed)
	if !p.stopped && wait.IsClosed(p.drained) { // a stopped queue stays drained
		p.drained = make(chan struct{}) // the next pause has to drain again
	}
	return ended
}

// Reasons returns the reasons for which the queue is paused.
func (p *Pause) Reasons() []status.PauseReason {
	p.mu.Lock()
	defer p.mu.Unlock()

	return slices.Sorted(maps.Keys(p.reasons))
}

// Has reports whether the queue is paused for this reason.
func (p *Pause) Has(reason status.PauseReason) bool { return slices.Contains(p.Reasons(), reason) }

// IsPaused reports whether the queue is paused for any reason.
func (p *Pause) IsPaused() bool {
	p.mu.Lock()
	defer p.mu.Unlock()

	return p.isPausedLocked()
}

func (p *Pause) isPausedLocked() bool { return len(p.reasons) > 0 }

// During returns a context that ends with [ErrPaused] as soon as the queue is paused. The caller must cancel it.
func (p *Pause) During(parent context.Context) (context.Context, context.CancelFunc) {
	p.mu.Lock()
	defer p.mu.Unlock()

	ctx, cancel := context.WithCancelCause(parent)
	p.cancels[ctx] = cancel
	if p.isPausedLocked() {
		cancel(ErrPaused)
	}

	return ctx, func() {
		cancel(nil)

		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.cancels, ctx)
	}
}

// MarkDrained records that nothing is in flight. It has no effect if the queue was resumed meanwhile.
func (p *Pause) MarkDrained() {
	p.mu.Lock()
	defer p.mu.Unlock()

	if p.isPausedLocked() {
		closeOnce(p.drained)
	}
}

// MarkStopped records that the queue has stopped for good, which counts as drained.
func (p *Pause) MarkStopped() {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.stopped = true
	closeOnce(p.drained)
}

// Resumed returns a channel that is closed when no reason for the pause is left.
func (p *Pause) Resumed() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()

	return p.resumed
}

// WaitDrained waits until the paused queue has nothing in flight. It fails with [ErrResumed] if the pause ends first.
func (p *Pause) WaitDrained(ctx context.Context) error {
	p.mu.Lock()
	resumed := p.resumed
	drained := p.drained
	p.mu.Unlock()

	if wait.IsClosed(drained) { // checked first, because select chooses at random among ready cases
		return nil
	}

	select {
	case <-drained:
		return nil
	case <-resumed:
		return ErrResumed
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Status lists the reasons for the pause, oldest first.
func (p *Pause) Status() []status.Pause {
	p.mu.Lock()
	defer p.mu.Unlock()

	var pauses []status.Pause
	for _, reason := range slices.Sorted(maps.Keys(p.reasons)) {
		pauses = append(pauses, status.Pause{Why: reason.String(), Since: p.reasons[reason].UTC()})
	}

	slices.SortStableFunc(pauses, func(a, b status.Pause) int { return a.Since.Compare(b.Since) })
	return pauses
}
