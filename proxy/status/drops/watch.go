package drops

import (
	"context"
	"sync"
	"time"

	"rabbitonce/proxy/broker/policy"
	"rabbitonce/proxy/wait"
)

const (
	// checkInterval is how precisely the beginning and the end of a stop are known.
	checkInterval = time.Second
	// strangerLife outlasts the pause between two rounds of package backlog, each of which reports a stranger again.
	strangerLife = 45 * time.Second
	// longestHold is how long any replica can have held a message that it returns to the queue. It is the broker's default
	// consumer_timeout.
	longestHold = 30 * time.Minute
)

// Options connect a Watch to its pipeline.
type Options struct {
	Retention func() policy.Retention
	// IsHeld reports whether this replica leaves the queue's messages waiting.
	IsHeld func() bool
	// GivesTrials reports whether single messages still pass, as under the brake.
	GivesTrials func() bool
	// HasDeliveries reports whether messages wait in this replica, where no count shows them.
	HasDeliveries func() bool
	// PeerTakesOver reports whether another replica is known to take them. It may ask the store.
	PeerTakesOver func() bool
	// Lateness returns the age of the oldest message that waits for a retry, from its first claim.
	Lateness func() time.Duration
}

// Report is what is known about the drops of one queue.
type Report struct {
	Retention policy.Retention // now
	Latest    *Finding         // nil until a stop may have cost messages
}

// Finding describes a stop that may have cost messages. At least one of Expired and Filled is set.
type Finding struct {
	Expired bool
	Filled  bool

	Began     time.Time
	Until     time.Time        // the end of the stop, or the latest check if it goes on
	Retention policy.Retention // as it was then, because an operator may have changed it since

	// PublishedSince is when the oldest of the dropped messages can have been published. It is zero if that is unknown.
	PublishedSince time.Time
}

// Watch judges the stops of one queue. It is safe for concurrent use.
type Watch struct {
	opts Options

	mu         sync.Mutex
	stop       *stop     // nil unless the queue is stopped
	count      *count    // the latest; nil before the first
	idleAt     time.Time // of the latest count at which no message waited in the queue or in this replica
	strangerAt time.Time
	latest     *Finding // replaced, never changed
}

// count is an answer of the broker.
type count struct{ ready, consumers int }

// stop is a time in which no consumer takes the queue's messages.
type stop struct {
	began           time.Time
	idleAt          time.Time     // that of the Watch when the stop began
	lateness        time.Duration // when the stop began
	emptyAt         time.Time     // the latest count of 0 before any count had messages; at first, began
	longestGap      time.Duration // between two values of emptyAt, in which a message can have come and expired unseen
	hadMessages     bool          // a later count of 0 may mean that they have expired
	deliveriesSince time.Time     // zero unless messages wait in this replica
	filled          bool
}

// NewWatch returns a watch that knows nothing yet.
func NewWatch(opts Options) *Watch { return &Watch{opts: opts} }

// Start follows the queue's stops until ctx ends, without a goroutine of its own. awaitEnd waits for that end.
func (w *Watch) Start(ctx context.Context) (awaitEnd func()) {
	var running sync.WaitGroup
	wait.Every(ctx, checkInterval, &running, w.check)
	return running.Wait
}

// Report returns the queue's limits, and the latest finding.
func (w *Watch) Report() Report {
	w.mu.Lock()
	defer w.mu.Unlock()

	return Report{Retention: w.opts.Retention(), Latest: w.latest}
}

// NoteCount takes a count of the broker, also outside a stop.
func (w *Watch) NoteCount(ready, consumers int) {
	retention := w.opts.Retention()
	givesTrials := w.opts.GivesTrials()
	isIdle := ready == 0 && !w.opts.HasDeliveries()
	isFull := func(ready int) bool { return retention.Length != nil && int64(ready) >= *retention.Length }

	w.mu.Lock()
	defer w.mu.Unlock()

	hasFilled := w.count != nil && !isFull(w.count.ready) && isFull(ready)
	w.count = &count{ready: ready, consumers: consumers}
	if isIdle {
		w.idleAt = time.Now()
	}

	s := w.stop
	if s == nil {
		return
	}

	s.filled = s.filled || hasFilled

	// A queue that runs empty may have lost its messages, unless they were being taken, and long before their TTL.
	wereTaken := givesTrials && retention.TTL != nil && s.longestWait() < *retention.TTL/2
	s.hadMessages = ready > 0 || s.hadMessages && !wereTaken

	if !s.hadMessages {
		s.longestGap = s.longestWait()
		s.emptyAt = time.Now()
	}
}

// NoteStranger takes the news that the queue has a consumer that is no replica.
func (w *Watch) NoteStranger() {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.strangerAt = time.Now()
}

// check begins, judges or ends a stop.
func (w *Watch) check() {
	isHeld := w.opts.IsHeld()
	if !isHeld && !w.isStopped() {
		return
	}

	// A stop is timed even without a limit: a replica that starts without its broker learns the limits only at the end.
	retention := w.opts.Retention()
	hasDeliveries := w.opts.HasDeliveries()
	lateness := w.opts.Lateness()
	peerTakesOver := retention.IsLimited() && w.opts.PeerTakesOver()

	w.mu.Lock()
	defer w.mu.Unlock()

	strangerTakesOver := w.count != nil && w.count.consumers > 0 && time.Since(w.strangerAt) < strangerLife
	if peerTakesOver || strangerTakesOver {
		w.stop = nil
		return
	}

	if w.stop == nil {
		w.stop = &stop{began: time.Now(), emptyAt: time.Now(), idleAt: w.idleAt, lateness: lateness}
	}
	if isHeld {
		w.stop.noteDeliveries(hasDeliveries)
	}

	if found := w.stop.judge(retention); found != nil {
		w.latest = found
	}
	if !isHeld {
		w.stop = nil
	}
}

func (w *Watch) isStopped() bool {
	w.mu.Lock()
	defer w.mu.Unlock()

	return w.stop != nil
}

// noteDeliveries follows the messages that wait in this replica. They cannot expire there, but their time counts if they
// return to the queue during the stop. The broker may then drop them at once, before any count has seen them.
func (s *stop) noteDeliveries(hasDeliveries bool) {
	hadDeliveries := !s.deliveriesSince.IsZero()

	switch {
	case hasDeliveries && !hadDeliveries:
		s.deliveriesSince = time.Now()
	case !hasDeliveries && hadDeliveries:
		if s.deliveriesSince.Before(s.emptyAt) {
			s.emptyAt = s.deliveriesSince
		}
		s.deliveriesSince = time.Time{}
	}
}

// judge returns nil if the stop has cost no message so far, or the queue no longer has the limit.
func (s *stop) judge(retention policy.Retention) *Finding {
	expired := retention.TTL != nil && s.longestWait() > *retention.TTL
	filled := s.filled && retention.Length != nil
	if !expired && !filled {
		return nil
	}

	found := &Finding{Expired: expired, Filled: filled, Began: s.began, Until: time.Now(), Retention: retention}
	found.PublishedSince = s.publishedSince(found)
	return found
}

// publishedSince reaches back before the stop. When that began, messages already waited in the queue, in a replica, or for
// a retry. A TTL bounds how long they were in the queue. Under a length limit, only the latest idle moment does.
func (s *stop) publishedSince(found *Finding) time.Time {
	oldestClaim := s.began.Add(-s.lateness)
	ttl := found.Retention.TTL

	switch {
	case found.Expired, ttl != nil && s.idleAt.Before(oldestClaim.Add(-*ttl)):
		return oldestClaim.Add(-*ttl - longestHold)
	case s.idleAt.IsZero():
		return time.Time{}
	case s.idleAt.Before(oldestClaim):
		return s.idleAt.Add(-longestHold)
	default:
		return oldestClaim.Add(-longestHold)
	}
}

// longestWait returns how long a message may have waited during the stop.
func (s *stop) longestWait() time.Duration { return max(s.longestGap, time.Since(s.emptyAt)) }
