package brake

import (
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rabbitonce/proxy/status"
	"rabbitonce/proxy/status/failure"
)

const (
	// unprovenFailures are too many before the first success, when a wrong setting is their likeliest cause. The retries
	// of one bad message count once.
	unprovenFailures = 3
	// UnprovenSlots limits the messages in flight plus the failed ones before the first success.
	UnprovenSlots = 4

	// Under ORDERING the brake does not let go of rejections, but a service that has worked is probably right in them.
	// That is a guess, so it holds only so often.
	shortPause     = time.Second
	maxShortPauses = 500

	// returnSlack is how late an expected retry may be before the brake assumes that another replica has it.
	returnSlack = time.Minute
)

// Level says what the brake holds.
type Level uint8

// The levels.
const (
	Off Level = iota
	Retries
	All
)

// String returns the level's name in the status and in metrics.
func (l Level) String() string { return [...]string{"nothing", "retries", "all"}[l] }

// Brake is the brake of one queue in one replica. It is safe for concurrent use.
type Brake struct {
	after   int // FORWARD_BRAKE_AFTER; 0 never brakes
	onLetGo func()

	trusted atomic.Bool // the service has taken a request since it was last deployed, as far as the replica can tell

	mu         sync.Mutex
	proven     bool // a message has succeeded since the process started
	trialTaken bool // a retry has the trial
	limits     limits
	whileOn    func(since time.Time) // may be nil
	streak
}

// streak is the state since the last success or release.
type streak struct {
	failures    int
	costly      int // the failures that were not harmless
	last        failure.Failure
	lastHarm    harm      // of the latest costly failure
	failedKeys  []string  // of the first different messages that failed, at most unprovenFailures
	cutOffAt    time.Time // when the first failure was counted, if its request got no response
	shortPauses int
	budget      budget
	exemption   exemption

	level      Level
	since      time.Time
	retryPause pause // no retry has a trial during it
	fullPause  pause // no message is tried during it
	newestNext bool
	holdsUntil time.Time // rejections do not pass earlier

	expectedAt time.Time // when the last of the waiting retries returns

	standstill
}

// New returns a brake that comes on after this many failures in a row, or never for 0. ordered says that a held retry
// blocks the messages behind it.
func New(after int, queue Queue, ordered bool) *Brake {
	return &Brake{after: after, onLetGo: func() {}, limits: limits{queue: queue, ordered: ordered}}
}

// State is a snapshot of a Brake.
type State struct {
	Level     Level              // what the failures call for
	LetGo     status.LetGoReason // why the brake holds less than that
	Proven    bool               // a message has succeeded since the process started
	InARow    int                // failures
	Last      failure.Failure
	Since     time.Time
	Next      time.Time // when a held message may be tried
	NextRetry time.Time // when a retry may be tried; never before Next
	Unkept    bool      // rejections are held without an end, because their dead letters may not be kept

	// Holding is false while the brake is off, and while it is on but has nothing to hold, as when the failed messages
	// have all become dead letters. It still applies to the next ones, because no success has shown a repair.
	Holding bool

	// NewestNext says that the newest waiting message is tried next, because it may lie beyond a run of bad messages.
	// It alternates with the oldest.
	NewestNext bool
}

// State returns the current state.
func (b *Brake) State() State {
	b.mu.Lock()
	defer b.mu.Unlock()

	inForce := b.inForceLocked()
	state := State{
		Level:      b.level,
		LetGo:      b.letGoLocked(),
		Proven:     b.proven,
		InARow:     b.failures,
		Last:       b.last,
		Since:      b.since,
		Next:       b.retryPause.until,
		NextRetry:  b.retryPause.until,
		Unkept:     b.holdsRetriableLocked() && !b.holdsForRejectionsLocked(),
		Holding:    b.isHoldingLocked(),
		NewestNext: b.newestNext && inForce == All,
	}

	switch inForce {
	case All:
		state.Next = b.fullPause.until
	case Off: // no pause applies
		state.Next = b.since
		state.NextRetry = b.since
	}

	if state.Next.After(state.NextRetry) {
		state.NextRetry = state.Next
	}
	return state
}

func (b *Brake) isHoldingLocked() bool {
	if b.level == Off {
		return false
	}

	retriesWait := b.trialTaken || time.Since(b.expectedAt) < returnSlack
	queueWaits := b.level == All && time.Since(b.fullPause.until) < returnSlack
	return retriesWait || queueWaits
}

// Expect notes that a retry, or the replica itself, waits for so long. That keeps [State.Holding] set.
func (b *Brake) Expect(wait time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()

	b.expectLocked(wait)
}

func (b *Brake) expectLocked(wait time.Duration) {
	if at := time.Now().Add(wait); at.After(b.expectedAt) {
		b.expectedAt = at
	}
}

// Level returns what the failures call for. The brake holds less if it has let go: see [Brake.InForce].
func (b *Brake) Level() Level {
	b.mu.Lock()
	defer b.mu.Unlock()

	return b.level
}

// Slots returns how many messages may be in progress now. During a pause that is 0, and pauseLeft is set.
func (b *Brake) Slots() (limit int, pauseLeft time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()

	switch {
	case b.reasonDueLocked() != status.NotLetGo:
		return math.MaxInt, 0
	case b.level == All:
		if left := time.Until(b.fullPause.until); left > 0 {
			return 0, left
		}
		return 1, 0
	case b.proven || b.after == 0:
		return math.MaxInt, 0
	case b.level == Retries: // only costly failures can still add dead letters
		return UnprovenSlots - b.costly, 0
	default:
		return UnprovenSlots - b.suspectsLocked(), 0
	}
}

// RecordSuccess releases the brake.
func (b *Brake) RecordSuccess() {
	b.mu.Lock()
	defer b.mu.Unlock()

	b.proven = true
	b.streak = streak{}
}

// EndPauses lets the next message and the next retry be tried now. It returns false if no pause was running.
func (b *Brake) EndPauses() (ended bool) {
	b.mu.Lock()
	defer b.mu.Unlock()

	if !b.retryPause.isRunning() && !b.fullPause.isRunning() {
		return false
	}

	b.retryPause.until = time.Now()
	b.fullPause.until = time.Now()
	return true
}

// RecordAccepted begins the next pause after the service has accepted a job. The job's outcome comes later, so a
// service that accepts every message and then fails it would otherwise not be slowed down.
func (b *Brake) RecordAccepted(a Attempt) {
	b.mu.Lock()
	defer b.mu.Unlock()

	switch {
	case b.level != Off && a.isRetry():
		b.retryPause.begin()
	case b.level == All:
		b.fullPause.begin()
	}
}

// RecordFailure takes a failed attempt, and begins the pauses that it calls for. It reports whether the failure counts.
func (b *Brake) RecordFailure(a Attempt, f failure.Failure) (counts bool) {
	b.mu.Lock()
	defer b.mu.Unlock()

	// The restart of a working service counts once, however many requests it cuts off.
	cutOffWithFirst := b.proven && wasCutOff(f) && a.Began.Before(b.cutOffAt)
	if cutOffWithFirst || b.exemption.covers(f) {
		return false
	}

	b.countLocked(a, f)
	b.expectLocked(0) // the pause of its retry is not known yet
	if b.isTooManyLocked(b.failures, b.suspectsLocked()) {
		b.holdLocked(a, harmOf(a, f))
	}
	return true
}

// holdLocked begins the pauses after a failure that was one too many.
func (b *Brake) holdLocked(a Attempt, done harm) {
	if b.level == Off {
		b.turnOnLocked()
	}

	// A new message has tested the service as well as a retry would.
	if !a.Repeat || a.isRetry() {
		b.retryPause.begin()
	}

	tooCostly := done != harmless && (b.level == All || b.isTooManyLocked(b.costly, b.costly))
	if tooCostly {
		b.holdAllLocked()
	}
	if b.letsRejectionsPassLocked() {
		b.prolongNoticeLocked()
	}

	// Retries leave enough of the budget for new messages to keep their slots.
	b.retryPause.extendTo(b.budget.allowsAt(1 + UnprovenSlots))
	b.fullPause.extendTo(b.budget.allowsAt(1))
}

func (b *Brake) countLocked(a Attempt, f failure.Failure) {
	if b.failures == 0 && wasCutOff(f) {
		b.cutOffAt = time.Now()
	}
	b.failures++
	b.last = f

	done := harmOf(a, f)
	if done != harmless {
		b.costly++
		b.lastHarm = done
	}
	if done == doubt {
		b.holdsUntil = time.Now().Add(longestHold)
	}

	isAnotherMessage := a.Key == "" || !slices.Contains(b.failedKeys, a.Key)
	if isAnotherMessage && len(b.failedKeys) < unprovenFailures {
		b.failedKeys = append(b.failedKeys, a.Key)
	}

	reason := b.reasonDueLocked()
	avertsDrop := b.inForceLocked() < b.level && reason != status.LetGoByRejections
	if avertsDrop {
		b.lastReason = reason
		b.passedAt = time.Now()
	}

	hasBudget := !b.proven && b.after > 0 && reason == status.NotLetGo
	if hasBudget && (done != harmless || exhausts(a, f)) {
		b.budget.spend()
	}
}

// suspectsLocked counts the failures that point to a wrong setting: those of different messages, or the costly ones.
func (b *Brake) suspectsLocked() int { return max(len(b.failedKeys), b.costly) }

// isTooManyLocked reports whether this many failures without a success call for the brake. Before the first success,
// the suspects among them are enough.
func (b *Brake) isTooManyLocked(failures, suspects int) bool {
	if b.after == 0 {
		return false
	}

	failsFromTheStart := !b.proven && suspects >= unprovenFailures
	return failures >= b.after || failsFromTheStart
}

func (b *Brake) turnOnLocked() {
	b.level = Retries
	b.since = time.Now()
	b.fullPause = newPause()
	b.retryPause = newPause()
	b.retryPause.begin()

	b.standstill = standstill{backlogSince: b.since}
	if b.whileOn != nil {
		b.whileOn(b.since)
	}
}

// holdAllLocked makes all messages wait after a costly failure.
func (b *Brake) holdAllLocked() {
	if b.level != All && !b.hasWorkedLocked() {
		b.holdsUntil = time.Now().Add(longestHold)
	}

	b.level = All
	if b.fullPause.isRunning() { // the request was already in flight when the pause began
		return
	}

	b.newestNext = !b.newestNext
	if b.limits.ordered && b.lastHarm == rejection && b.proven && b.shortPauses < maxShortPauses {
		b.shortPauses++
		b.fullPause.extendTo(time.Now().Add(shortPause))
	} else {
		b.fullPause.begin()
	}
}
