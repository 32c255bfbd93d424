package policy

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"rabbitonce/proxy/broker/members"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/wait"
)

// Guard keeps the verdict of one source queue current, and reports each danger when it begins and ends. It is safe for
// concurrent use.
type Guard struct {
	queue   *config.Queue
	log     *slog.Logger
	gauge   *prometheus.GaugeVec // may be nil
	ready   <-chan struct{}      // nil if consuming does not wait for a reading
	verdict atomic.Pointer[Verdict]
	members atomic.Pointer[members.Reading] // nil until the first reading

	readSoon  chan<- struct{}       // nil if no reading will come
	closeGaps func(context.Context) // owned by Reader.Run; nil once it runs

	contents    contents
	deadLetters *capacity // nil if no reading will come

	mu      sync.Mutex
	reading *Reading
	broker  Broker
	changed chan struct{} // closed and replaced with each verdict

	bindingMistakes []string // guarded by mu; replaced, never changed
	readingFailed   bool     // guarded by mu; at least once
}

// NewGuard returns a guard that is not connected to a Reader, so policies are unchecked.
func NewGuard(queue *config.Queue, vhost string, log *slog.Logger) *Guard {
	g := &Guard{
		queue:   queue,
		log:     log,
		broker:  Broker{Vhost: vhost, Queues: map[string]Declared{}},
		changed: make(chan struct{}),
	}

	var noReading *Reading
	g.verdict.Store(Judge(noReading, queue, g.broker))
	return g
}

// Verdict returns the latest verdict.
func (g *Guard) Verdict() *Verdict { return g.verdict.Load() }

// Learn updates the verdict with the current declaration of the source queue or its dead-letter queue.
// version is the broker's VersionNumber.
func (g *Guard) Learn(queue Declared, version int) {
	g.update(func() {
		g.broker.Queues[queue.Name] = queue
		g.broker.Version = version
	})
}

// learnPolicies updates the verdict with a new reading, or with nil if policies are unchecked again.
func (g *Guard) learnPolicies(reading *Reading) {
	g.update(func() {
		g.reading = reading

		// Forget what AMQP has shown of the dead-letter queue, so that the management API's view applies.
		// The view from AMQP can be stale: it is updated only when the process restarts that queue's expiry.
		if reading.Knows(g.queue.DeadLetterQueue) {
			delete(g.broker.Queues, g.queue.DeadLetterQueue)
		}
	})
}

// AwaitReading waits for the first attempt to read a configured API, but no longer than startWait after the Reader started.
func (g *Guard) AwaitReading(ctx context.Context) error {
	if g.ready == nil {
		return nil
	}
	return wait.For(ctx, g.ready)
}

// AwaitOrdering waits while a policy forbids ORDERING.
func (g *Guard) AwaitOrdering(ctx context.Context) error {
	return g.await(ctx, func() bool { return g.OrderingRefusal() == nil })
}

// await waits until the verdict meets a condition.
func (g *Guard) await(ctx context.Context, isMet func() bool) error {
	for {
		g.mu.Lock()
		changed := g.changed
		g.mu.Unlock()

		if isMet() { // only now, so that no later change is missed
			return nil
		}
		if err := wait.For(ctx, changed); err != nil {
			return err
		}
	}
}

// OrderingRefusal returns the danger that forbids ORDERING, or nil.
func (g *Guard) OrderingRefusal() error { return g.Verdict().Refusal(Ordering, g.queue.Name) }

// update calls change under the lock, computes a new verdict, and reports the dangers that have ended or begun.
func (g *Guard) update(change func()) {
	g.mu.Lock()
	defer g.mu.Unlock()

	change()
	g.judgeBindingsLocked()

	current := Judge(g.reading, g.queue, g.broker)
	previous := g.verdict.Swap(current)

	close(g.changed) // wakes await
	g.changed = make(chan struct{})

	for _, danger := range previous.Dangers {
		if !slices.ContainsFunc(current.Dangers, danger.sameCause) {
			g.reportEnded(danger)
		}
	}
	// Compare texts here, so that a danger is logged again if its value changes.
	for _, danger := range current.Dangers {
		if !slices.ContainsFunc(previous.Dangers, danger.sameText) {
			g.reportBegun(danger)
		}
	}
}

func (g *Guard) reportBegun(danger Danger) {
	attributes := append(danger.attributes(), "risk", danger.What, "hint", danger.Remedy.String())
	if danger.Key == keyConsumers {
		g.log.Warn("another consumer can break the order of this queue", attributes...)
	} else {
		g.log.Warn(RiskMessage, attributes...)
	}

	if g.gauge != nil {
		g.gauge.WithLabelValues(g.queue.Name, danger.Queue, danger.Policy, danger.Key, danger.action()).Set(1)
	}
}

func (g *Guard) reportEnded(danger Danger) {
	g.log.Info("a danger to messages has ended", danger.attributes()...)

	if g.gauge != nil {
		g.gauge.DeleteLabelValues(g.queue.Name, danger.Queue, danger.Policy, danger.Key, danger.action())
	}
}

// RiskMessage is the log message of a danger.
const RiskMessage = "the broker can delete messages of this queue"

func (d Danger) sameCause(other Danger) bool {
	return d.Queue == other.Queue && d.Policy == other.Policy && d.Key == other.Key && d.Refused == other.Refused
}

func (d Danger) sameText(other Danger) bool { return d.What == other.What }

// attributes returns the log attributes that identify the danger.
func (d Danger) attributes() []any {
	return []any{"affected_queue", d.Queue, "policy", d.Policy, "key", d.Key, "action", d.action()}
}

// action returns what the process does about the danger, as a log value and a metric label.
func (d Danger) action() string {
	if d.Refused != 0 {
		return "refuse"
	}
	return "warn"
}
