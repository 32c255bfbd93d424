package brake

import (
	"time"

	"rabbitonce/proxy/internal/rabbit/policy"
)

// The brake keeps messages out of the dead letters, where they are safe. So it lets go before the broker would drop them.

const (
	// maxExpiryMargin is how long before the end of a long TTL the brake lets go. The margin is for messages that had
	// already waited when the brake came on, and for working off the backlog.
	maxExpiryMargin = time.Hour

	// dropCheckInterval is how soon a waiting message learns that the brake has let go.
	dropCheckInterval = time.Second
)

// Drop says why the brake has let go.
type Drop string

// The ways in which the broker drops messages that wait.
const (
	NoDrop   Drop = ""
	ByExpiry Drop = "expiry" // the queue's TTL, or the messages' expiration
	ByLength Drop = "length" // a limit in messages or bytes, which either drops the oldest message or refuses the newest
)

// Queue tells the brake what the broker does to waiting messages. Its methods must not block.
type Queue interface {
	// MessageTTL returns the queue's TTL, or policy.Never.
	MessageTTL() time.Duration
	// CanFillUp reports whether the queue has a length limit.
	CanFillUp() bool
	// IsNearlyFull reports whether the queue is near that limit.
	IsNearlyFull() bool
}

// drops is what the brake knows of the ways in which its queue loses messages.
type drops struct {
	queue   Queue // nil: the brake never lets go
	ordered bool

	expiration      time.Duration // the shortest among recent deliveries
	expirationUntil time.Time     // how long it counts as recent
}

// Protect makes the brake let go before queue drops messages. ordered says that a held retry blocks those behind it.
func (b *Brake) Protect(queue Queue, ordered bool) {
	b.mu.Lock()
	defer b.mu.Unlock()

	b.drops.queue = queue
	b.drops.ordered = ordered
}

// NoteExpiration takes the expiration of a delivery. The messages that still wait in the broker cannot be seen, and are
// taken to have the same. That assumption ends by itself, so that one odd message does not turn the brake off for good.
func (b *Brake) NoteExpiration(expiration time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()

	if expiration <= b.drops.recentExpiration() {
		b.drops.expiration = expiration
		b.drops.expirationUntil = time.Now().Add(expiration).Add(LongestPause)
	}
}

// QueueCanDrop reports whether the broker is known to drop or refuse messages if the queue stands still.
func (b *Brake) QueueCanDrop() bool {
	b.mu.Lock()
	defer b.mu.Unlock()

	return b.drops.arePossible()
}

// SetRelieved says whether another consumer takes the waiting messages. The brake then has no need to let go.
func (b *Brake) SetRelieved(relieved bool) {
	b.mu.Lock()
	defer b.mu.Unlock()

	b.relieved = relieved
}

// InForce returns what the brake really holds: its [Brake.Level], or less if it has let go.
func (b *Brake) InForce() Level {
	b.mu.Lock()
	defer b.mu.Unlock()

	return b.inForceLocked()
}

func (b *Brake) inForceLocked() Level {
	switch b.dueDropLocked() {
	case ByLength: // held retries circle through the queue, and would push other messages out
		return Off
	case ByExpiry:
		if b.drops.ordered {
			return Off
		}
		return Retries
	default:
		return b.level
	}
}

// dueDropLocked returns how the broker would soon drop messages, if the brake went on holding them.
func (b *Brake) dueDropLocked() Drop {
	if b.level == Off || b.relieved || b.drops.queue == nil {
		return NoDrop
	}

	if b.drops.queue.IsNearlyFull() {
		return ByLength
	}

	lifetime := b.drops.lifetime()
	margin := min(lifetime/2, maxExpiryMargin)
	if time.Since(b.since) >= lifetime-margin {
		return ByExpiry
	}
	return NoDrop
}

// letGoLocked returns why the brake holds less than its level calls for.
func (b *Brake) letGoLocked() Drop {
	if b.inForceLocked() < b.level {
		return b.dueDropLocked()
	}

	// At the edge of a length limit, the brake holds and lets go by turns. The status must not change each time.
	if time.Since(b.passedNearLimitAt) < returnSlack {
		return ByLength
	}
	return NoDrop
}

// recheckInLocked shortens wait, after which the slots change anyway, if the brake could let go sooner. 0 is for ever.
func (b *Brake) recheckInLocked(wait time.Duration) time.Duration {
	if !b.drops.arePossible() {
		return wait
	}
	if wait == 0 {
		return dropCheckInterval
	}
	return min(wait, dropCheckInterval)
}

func (d *drops) arePossible() bool {
	return d.queue != nil && (d.queue.CanFillUp() || d.lifetime() != policy.Never)
}

// lifetime returns how long a message may wait in the queue, or policy.Never.
func (d *drops) lifetime() time.Duration { return min(d.queue.MessageTTL(), d.recentExpiration()) }

func (d *drops) recentExpiration() time.Duration {
	if time.Now().Before(d.expirationUntil) {
		return d.expiration
	}
	return policy.Never
}
