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
)

var (
	// ErrPaused is the cause with which a pause ends consumption.
	ErrPaused = broker.NewError(broker.EndPausedByOperator, errors.New("paused on request"))
	// ErrResumed means that the queue was resumed before it had drained.
	ErrResumed = errors.New("the queue was resumed meanwhile")
)

// Pause keeps a queue paused on request (operator, drain, preStop) while at least one reason remains. It is kept in memory, so a
// restart resumes the queue. pipeline/pause.go lists the causes of a pause that are not requests.
//
// In the store, a pause that its operator has forgotten would survive every deployment.
type Pause struct {
	mu      sync.Mutex
	reasons map[status.PauseReason]time.Time            // since when
	cancels map[context.Context]context.CancelCauseFunc // of the contexts from During
	resumed chan struct{}                               // closed while there is no reason
	drained chan struct{}                               // closed while the queue is paused or stopped, and has nothing in flight
	stopped bool
}

// NewPause returns the state of a queue that is not paused.
func NewPause() *Pause {
	return &Pause{
		reasons: map[status.PauseReason]time.Time{}, cancels: map[context.Context]context.CancelCauseFunc{},
		resumed: closedSignal(), drained: make(chan struct{}),
	}
}

// Begin adds a reason and reports whether it is new.
func (p *Pause) Begin(r status.PauseReason) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, ok := p.reasons[r]; ok {
		return false
	}
	if len(p.reasons) == 0 {
		p.resumed = make(chan struct{})
	}
	p.reasons[r] = time.Now()
	for _, cancel := range p.cancels {
		cancel(ErrPaused)
	}
	return true
}

// End removes reasons and returns those that were set. The queue resumes when none is left.
func (p *Pause) End(reasons ...status.PauseReason) (ended []status.PauseReason) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range reasons {
		if _, ok := p.reasons[r]; ok {
			delete(p.reasons, r)
			ended = append(ended, r)
		}
	}
	if len(ended) > 0 && len(p.reasons) == 0 {
		close(p.resumed)
		if !p.stopped && isClosed(p.drained) {
			p.drained = make(chan struct{})
		}
	}
	return ended
}

// Reasons returns the current reasons.
func (p *Pause) Reasons() []status.PauseReason {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Sorted(maps.Keys(p.reasons))
}

// Has reports whether r is one of the current reasons.
func (p *Pause) Has(r status.PauseReason) bool { return slices.Contains(p.Reasons(), r) }

// IsPaused reports whether there is any reason.
func (p *Pause) IsPaused() bool { return len(p.Reasons()) > 0 }

// During returns a context that ends with [ErrPaused] as soon as the queue is paused.
func (p *Pause) During(parent context.Context) (context.Context, context.CancelFunc) {
	p.mu.Lock()
	defer p.mu.Unlock()
	ctx, cancel := context.WithCancelCause(parent)
	p.cancels[ctx] = cancel
	if len(p.reasons) > 0 {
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
	if len(p.reasons) > 0 {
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

// Resumed returns a channel that is closed when no reason is left.
func (p *Pause) Resumed() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.resumed
}

// WaitDrained waits until the paused queue has nothing in flight, or fails with [ErrResumed].
func (p *Pause) WaitDrained(ctx context.Context) error {
	p.mu.Lock()
	resumed, drained := p.resumed, p.drained
	p.mu.Unlock()
	if isClosed(drained) {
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

// Status lists the reasons, oldest first.
func (p *Pause) Status() []status.Pause {
	p.mu.Lock()
	defer p.mu.Unlock()
	var all []status.Pause
	for _, r := range slices.Sorted(maps.Keys(p.reasons)) {
		all = append(all, status.Pause{Why: r.String(), Since: p.reasons[r].UTC()})
	}
	slices.SortStableFunc(all, func(a, b status.Pause) int { return a.Since.Compare(b.Since) })
	return all
}

// InFlight counts the work that a pause waits for. Unlike a sync.WaitGroup, it may be incremented while a wait returns.
type InFlight struct {
	mu    sync.Mutex
	n     int
	empty chan struct{} // nil without a waiter
}

// Enter increments the counter.
func (f *InFlight) Enter() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.n++
}

// Leave decrements the counter.
func (f *InFlight) Leave() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.n--
	if f.n == 0 && f.empty != nil {
		close(f.empty)
		f.empty = nil
	}
}

// Busy reports whether the counter is above zero.
func (f *InFlight) Busy() bool { return !isClosed(f.Empty()) }

// Empty returns a channel that is closed once the counter is zero.
func (f *InFlight) Empty() <-chan struct{} {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.n == 0 {
		return closedSignal()
	}
	if f.empty == nil {
		f.empty = make(chan struct{})
	}
	return f.empty
}
