package refusal

import (
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"rabbitonce/forward"
)

const (
	maxTokens = 50
	// maxDebt bounds the tokens that requests already in flight can overdraw, and so the seconds without any retry.
	maxDebt = 10
)

// Budget is the budget for refusals of one queue in one replica. It is safe for concurrent use.
type Budget struct {
	// inUse is false while a success would change nothing, so that it needs no lock.
	inUse atomic.Bool

	mu       sync.Mutex
	tokens   float64
	refilled time.Time
	advice   advice
}

// NewBudget returns a full budget.
func NewBudget() *Budget {
	return &Budget{tokens: maxTokens, refilled: time.Now()}
}

// Admits reports whether a message with so many refusals may be sent now. See [Count].
func (b *Budget) Admits(refusals int) bool { return refusals < freeRefusals || !b.IsSpent() }

// IsSpent reports whether no token is left.
func (b *Budget) IsSpent() bool {
	b.mu.Lock()
	defer b.mu.Unlock()

	b.addLocked(0)
	return b.tokens <= 0
}

// RecordSuccess adds a token.
func (b *Budget) RecordSuccess() {
	if !b.inUse.Load() {
		return
	}

	b.mu.Lock()
	defer b.mu.Unlock()

	b.addLocked(1)
	b.advice.noteSuccess()
	b.inUse.Store(b.tokens < maxTokens)
}

// Refill fills the budget, for an operator who has repaired the service.
func (b *Budget) Refill() {
	b.mu.Lock()
	defer b.mu.Unlock()

	b.addLocked(maxDebt + maxTokens)
}

// RecordAnswer counts the answer to a message that had so many refusals before it.
func (b *Budget) RecordAnswer(result forward.Result, earlierRefusals int) {
	if earlierRefusals == 0 || !isRefusal(result) {
		return
	}

	b.mu.Lock()
	defer b.mu.Unlock()

	b.inUse.Store(true)
	if earlierRefusals >= freeRefusals {
		b.addLocked(-1)
	}

	if result.Status == http.StatusConflict { // concerns one message's work, and not the service's load
		return
	}
	b.advice.noteRefusal()
}

// SeesLimit reports whether the service seems to be at a limit.
func (b *Budget) SeesLimit() bool {
	b.mu.Lock()
	defer b.mu.Unlock()

	return b.advice.applies()
}

// addLocked adds the tokens that time has brought, and then the given ones.
func (b *Budget) addLocked(tokens float64) {
	now := time.Now()
	b.tokens = min(b.tokens+now.Sub(b.refilled).Seconds(), maxTokens)
	b.refilled = now

	b.tokens = min(max(b.tokens+tokens, -maxDebt), maxTokens)
}
