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

// errHalted ends what a queue does when somebody halts it. errResumed is for those who wait for a halt to be complete.
var (
	ErrPaused  = broker.NewError(broker.EndPausedByOperator, errors.New("paused on request"))
	ErrResumed = errors.New("the queue was resumed meanwhile")
)

// Pause holds one queue still for as long as there is a reason. It lives in the process only: a restart resumes. Safe for
// concurrent use; during, stoodStill and over are the queue's supervisor's.
type Pause struct {
	mu      sync.Mutex
	reasons map[status.PauseReason]time.Time // and since when
	cancel  context.CancelCauseFunc          // of what the supervisor does meanwhile; nil when it does nothing
	lifted  chan struct{}                    // closed while there is no reason
	still   chan struct{}                    // closed while nothing of the queue is under way, for good or until it is resumed
	ended   bool                             // the queue's supervisor has returned
}

func NewPause() *Pause {
	h := &Pause{reasons: map[status.PauseReason]time.Time{}, lifted: make(chan struct{}), still: make(chan struct{})}
	close(h.lifted)
	return h
}

// begin adds a reason and reports whether it is new.
func (h *Pause) Begin(r status.PauseReason) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if _, already := h.reasons[r]; already {
		return false
	}
	if len(h.reasons) == 0 {
		h.lifted = make(chan struct{})
	}
	h.reasons[r] = time.Now()
	if h.cancel != nil {
		h.cancel(ErrPaused)
	}
	return true
}

// end takes reasons away and reports which were there. The queue goes on when none is left.
func (h *Pause) End(reasons ...status.PauseReason) (ended []status.PauseReason) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, r := range reasons {
		if _, there := h.reasons[r]; there {
			delete(h.reasons, r)
			ended = append(ended, r)
		}
	}
	if len(ended) > 0 && len(h.reasons) == 0 {
		close(h.lifted)
		if !h.ended {
			h.moveLocked()
		}
	}
	return ended
}

// moveLocked notes that the queue does not stand still, or not yet.
func (h *Pause) moveLocked() {
	select {
	case <-h.still:
		h.still = make(chan struct{})
	default:
	}
}

func (h *Pause) Has(r status.PauseReason) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	_, there := h.reasons[r]
	return there
}

// IsPaused tells whether there is any reason.
func (h *Pause) IsPaused() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.reasons) > 0
}

// during is a context that ends with hold, and with errHalted when a halt begins. end has to be called before the next one.
func (h *Pause) During(hold context.Context) (going context.Context, end func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	going, cancel := context.WithCancelCause(hold)
	h.cancel = cancel
	if len(h.reasons) > 0 {
		cancel(ErrPaused)
	}
	return going, func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.cancel = nil
		cancel(nil)
	}
}

// MarkDrained tells that nothing of the queue is under way any more, unless it was resumed meanwhile.
func (h *Pause) MarkDrained() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.reasons) > 0 {
		h.stillLocked()
	}
}

// MarkStopped tells that the queue's supervisor has returned: nothing comes after it.
func (h *Pause) MarkStopped() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ended = true
	h.stillLocked()
}

func (h *Pause) stillLocked() {
	select {
	case <-h.still:
	default:
		close(h.still)
	}
}

// liftedSignal is closed when there is no reason any more.
func (h *Pause) LiftedSignal() <-chan struct{} {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.lifted
}

// WaitDrained returns when the queue stands still. The error is errResumed, or the cause of ctx's end.
func (h *Pause) WaitDrained(ctx context.Context) error {
	h.mu.Lock()
	lifted, still := h.lifted, h.still
	h.mu.Unlock()
	select {
	case <-still:
		return nil
	default:
	}
	select {
	case <-still:
		return nil
	case <-lifted:
		return ErrResumed
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Reasons are the reasons that there are.
func (h *Pause) Reasons() []status.PauseReason {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Sorted(maps.Keys(h.reasons))
}

// status lists the reasons, the oldest first.
func (h *Pause) Status() []status.Pause {
	h.mu.Lock()
	defer h.mu.Unlock()
	var all []status.Pause
	for _, r := range slices.Sorted(maps.Keys(h.reasons)) {
		all = append(all, status.Pause{Why: r.String(), Since: h.reasons[r].UTC()})
	}
	slices.SortStableFunc(all, func(a, b status.Pause) int { return a.Since.Compare(b.Since) })
	return all
}
