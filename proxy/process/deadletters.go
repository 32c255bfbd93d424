package process

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/status"
	"rabbitonce/proxy/wait"
)

const (
	deadLetterInterval = time.Minute      // between readings of a dead-letter queue
	deadLetterTimeout  = 30 * time.Second // of one reading

	// scheduleSlack is how early a scheduled reading may be. It can only be made in a round of the sampler.
	scheduleSlack = 20 * time.Second

	// The interval of a queue that is missing or refused doubles up to maxAbsentInterval, because the broker logs each
	// such reading as an error. A dead-letter queue is missing until its first dead letter.
	maxAbsentInterval = 15 * time.Minute

	// maxHoldTime is how long a reader is assumed to hold the dead letters that are no longer ready. It is the broker's
	// default consumer timeout: a consumer that stays longer has acknowledged them.
	maxHoldTime = 30 * time.Minute
)

// readTrigger says why dead-letter queues are read.
type readTrigger int

const (
	onSchedule  readTrigger = iota
	onFirstNeed             // the queue was never read, or has got its first dead letter
	onDemand                // an operator is looking
)

// deadLetterWatch knows how many dead letters wait in each dead-letter queue. It is safe for concurrent use.
//
// It does not notice a program that gets dead letters from a classic queue without consuming. Those that a client took
// before the first count appear when they are returned.
type deadLetterWatch struct {
	countQueues broker.QueueCounter
	isDown      func(ctx context.Context, queue string) bool // asks the management API
	shouldShow  func(source string) bool                     // a source queue that counts nothing is out of reach

	mu     sync.Mutex
	queues map[string]*watchedQueue // by the name of the dead-letter queue, which source queues can share
}

// watchedQueue is what is known about one dead-letter queue.
type watchedQueue struct {
	sources         []string        // the source queues
	publishCounters []func() uint64 // count this replica's dead letters, one for each source queue
	lastPublished   uint64          // their sum before the last reading
	lastTried       time.Time
	depth           *int // nil if unknown
	refusals        int  // readings in a row that the broker refused

	beingRead       bool // a client may hold dead letters, which the broker does not count as ready
	lastFullCount   int  // the depth when no client was reading
	lastFullCountAt time.Time
}

func newDeadLetterWatch(countQueues broker.QueueCounter) *deadLetterWatch {
	return &deadLetterWatch{
		countQueues: countQueues,
		isDown:      func(context.Context, string) bool { return false },
		shouldShow:  func(string) bool { return false },
		queues:      map[string]*watchedQueue{},
	}
}

// add watches the dead-letter queue of a source queue. published returns how many dead letters this replica has published
// for the source queue. Call add before the first reading or scrape.
func (w *deadLetterWatch) add(source, deadLetterQueue string, published func() uint64) {
	queue := w.queues[deadLetterQueue]
	if queue == nil {
		queue = &watchedQueue{}
		w.queues[deadLetterQueue] = queue
	}
	queue.sources = append(queue.sources, source)
	queue.publishCounters = append(queue.publishCounters, published)
}

// newGauge returns the gauge that shows a source queue's dead letters.
func (w *deadLetterWatch) newGauge(source, deadLetterQueue string) prometheus.GaugeFunc {
	opts := prometheus.GaugeOpts{
		Name:        "rabbitonce_dead_letters_waiting",
		Help:        "Messages in the queue's dead-letter queue at the last reading; 0 if it is missing or was never read.",
		ConstLabels: prometheus.Labels{"queue": source},
	}

	return prometheus.NewGaugeFunc(opts, func() float64 {
		if depth := w.depth(deadLetterQueue); depth != nil {
			return float64(*depth)
		}
		return 0
	})
}

// read counts the other queues, and then each dead-letter queue that is due.
func (w *deadLetterWatch) read(ctx context.Context, trigger readTrigger, others []string) broker.QueueCounts {
	due := w.takeDue(trigger)
	names := slices.Concat(others, due)
	if len(names) == 0 {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, deadLetterTimeout)
	defer cancel()

	counts := w.countQueues(ctx, names)
	w.doubtEmptyQueues(ctx, due, counts)
	w.addMarkedReaders(ctx, due, counts)
	w.recordCounts(ctx, due, counts)
	return counts
}

// doubtEmptyQueues marks those of the named queues as down in counts that only seem to have become empty. A node
// reports a quorum queue as empty if it does not reach the queue's leader.
func (w *deadLetterWatch) doubtEmptyQueues(ctx context.Context, names []string, counts broker.QueueCounts) {
	var nothing broker.QueueCount

	for _, name := range names {
		count, found := counts[name]
		previous := w.depth(name)
		wasEmpty := previous != nil && *previous == 0
		if !found || count != nothing || wasEmpty {
			continue
		}

		if w.isDown(ctx, name) {
			counts[name] = broker.QueueCount{Down: true}
			continue
		}

		source := w.queues[name].sources[0] // never changed while the watch runs
		if previous == nil || !w.shouldShow(source) {
			continue
		}

		// Count again, beside the source queue: a node that is cut off does not show that queue's consumer either.
		again := w.countQueues(ctx, []string{name, source})
		if again[name] != nothing {
			counts[name] = again[name]
		} else if sourceCount, exists := again[source]; again == nil || exists && sourceCount == nothing {
			counts[name] = broker.QueueCount{Down: true}
		}
	}
}

// addMarkedReaders adds the commands and consoles that read the named queues to their consumers in counts. A classic
// queue does not count them itself, so they consume from a marker queue.
//
// It asks only about a queue that has shrunk, because the broker logs each reading of a missing marker as an error.
func (w *deadLetterWatch) addMarkedReaders(ctx context.Context, names []string, counts broker.QueueCounts) {
	for _, name := range names {
		count, found := counts[name]
		previous := w.depth(name)
		hasShrunk := found && !count.Down && previous != nil && count.Ready < *previous
		marker, canHaveMarker := broker.ReadersMarker(name)
		if !hasShrunk || count.Consumers > 0 || !canHaveMarker {
			continue
		}

		// Count the queue again too, in case its reader has just ended.
		again := w.countQueues(ctx, []string{marker, name})
		counts[name] = broker.QueueCount{
			Ready:     max(count.Ready, again[name].Ready),
			Consumers: again[marker].Consumers,
		}
	}
}

// takeDue returns the dead-letter queues to read now, and marks them as tried. Their order is random, so that many
// queues whose readings hang do not always hide the same others.
func (w *deadLetterWatch) takeDue(trigger readTrigger) (due []string) {
	w.mu.Lock()
	defer w.mu.Unlock()

	for name, queue := range w.queues {
		published := queue.published()
		seemedEmpty := queue.depth == nil || *queue.depth == 0
		gotFirstDeadLetter := seemedEmpty && published != queue.lastPublished
		intervalIsOver := trigger != onFirstNeed && time.Since(queue.lastTried) >= queue.interval(trigger)

		if intervalIsOver || queue.lastTried.IsZero() || gotFirstDeadLetter {
			due = append(due, name)
			queue.lastTried = time.Now()
			queue.lastPublished = published
		}
	}
	return due
}

// recordCounts stores the result of reading the named queues. A queue that the broker's answer lacks counts as refused.
// If the broker gave no answer or the queue is down, the last depth is kept, because an outage removes no dead letter.
// ctx is the context of the reading: if it has ended, the answer may be incomplete.
func (w *deadLetterWatch) recordCounts(ctx context.Context, names []string, counts broker.QueueCounts) {
	w.mu.Lock()
	defer w.mu.Unlock()

	for _, name := range names {
		queue := w.queues[name]
		count, found := counts[name]
		brokerAnswered := counts != nil && ctx.Err() == nil

		if count.Down {
			continue
		}

		if found {
			queue.record(count)
			queue.refusals = 0
		} else if brokerAnswered {
			queue.depth = nil
			queue.beingRead = false
			queue.lastFullCount = 0
			queue.refusals++
		}
	}
}

// depth returns the number of dead letters in a dead-letter queue, or nil if it is unknown.
func (w *deadLetterWatch) depth(name string) *int {
	w.mu.Lock()
	defer w.mu.Unlock()

	if queue := w.queues[name]; queue != nil {
		return queue.depth
	}
	return nil
}

// report adds what is known about its dead-letter queue to the status of a source queue.
func (w *deadLetterWatch) report(source *status.Queue) {
	w.mu.Lock()
	defer w.mu.Unlock()

	queue := w.queues[source.DeadLetterQueue]
	if queue == nil { // DEADLETTER_MODE=reject
		return
	}

	source.DeadLettersWaiting = queue.depth
	source.DeadLettersBeingRead = queue.beingRead
	if len(queue.sources) > 1 {
		source.DeadLettersSharedBy = queue.sources
	}
}

// record stores a reading. While a client reads the queue, the depth does not fall below the count from before.
func (q *watchedQueue) record(count broker.QueueCount) {
	depth := count.Ready
	q.beingRead = count.Consumers > 0

	if !q.beingRead {
		q.lastFullCount = depth
		q.lastFullCountAt = time.Now()
	} else if time.Since(q.lastFullCountAt) < maxHoldTime {
		depth = max(depth, q.lastFullCount)
	}

	q.depth = &depth
}

// published returns how many dead letters this replica has published to the queue.
func (q *watchedQueue) published() uint64 {
	var total uint64
	for _, count := range q.publishCounters {
		total += count()
	}
	return total
}

// interval returns the least time between two readings of the queue. It is longer after the broker has refused a
// reading, because the broker logs each refusal as an error.
func (q *watchedQueue) interval(trigger readTrigger) time.Duration {
	if trigger == onDemand {
		if q.refusals == 0 {
			return 0
		}
		return deadLetterInterval
	}

	return wait.Doubled(deadLetterInterval, q.refusals, maxAbsentInterval) - scheduleSlack
}
