package policy

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"rabbitonce/proxy/config"
	"rabbitonce/proxy/internal/wait"
)

// Guard keeps the verdict of one source queue current, and reports each danger when it begins and ends. It is safe for
// concurrent use.
type Guard struct {
	queue   *config.Queue
	log     *slog.Logger
	gauge   *prometheus.GaugeVec // may be nil
	ready   <-chan struct{}      // nil if no reading will come
	verdict atomic.Pointer[Verdict]

	deadLetters *capacity // nil if no reading will come

	mu      sync.Mutex
	reading *Reading
	broker  Broker
	changed chan struct{} // closed and replaced with each verdict
}

// NewGuard returns a guard that no Reader informs, so that policies are unchecked.
func NewGuard(q *config.Queue, vhost string, log *slog.Logger) *Guard {
	g := &Guard{queue: q, log: log, broker: Broker{Vhost: vhost, Queues: map[string]Declared{}}, changed: make(chan struct{})}
	g.verdict.Store(Judge(nil, q, g.broker))
	return g
}

// Verdict returns the latest verdict.
func (g *Guard) Verdict() *Verdict { return g.verdict.Load() }

// Learn takes note of how the source queue or its dead-letter queue is declared now. version is the broker's VersionNumber.
func (g *Guard) Learn(q Declared, version int) {
	g.update(func() { g.broker.Queues[q.Name], g.broker.Version = q, version })
}

// learnPolicies prefers what the API says of the dead-letter queue, which AMQP shows only while that is being refreshed.
func (g *Guard) learnPolicies(r *Reading) {
	g.update(func() {
		if g.reading = r; r.Knows(g.queue.DeadLetterQueue) {
			delete(g.broker.Queues, g.queue.DeadLetterQueue)
		}
	})
}

// AwaitReading waits for the first reading of the policies, but only some seconds from the start of the process.
func (g *Guard) AwaitReading(ctx context.Context) error {
	if g.ready == nil {
		return nil
	}
	return wait.For(ctx, g.ready)
}

// AwaitOrdering waits while a policy forbids ORDERING.
func (g *Guard) AwaitOrdering(ctx context.Context) error {
	for g.OrderingRefusal() != nil {
		g.mu.Lock()
		changed := g.changed
		g.mu.Unlock()
		if g.OrderingRefusal() == nil {
			break
		}
		if err := wait.For(ctx, changed); err != nil {
			return err
		}
	}
	return nil
}

// OrderingRefusal returns the danger that forbids ORDERING, or nil.
func (g *Guard) OrderingRefusal() error { return g.Verdict().Refusal(Ordering, g.queue.Name) }

// update judges anew after change, which runs under the lock.
func (g *Guard) update(change func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	change()
	now := Judge(g.reading, g.queue, g.broker)
	before := g.verdict.Swap(now)
	close(g.changed)
	g.changed = make(chan struct{})
	for _, d := range before.Dangers {
		if !slices.ContainsFunc(now.Dangers, d.sameCause) {
			g.log.Info("a danger to messages has ended", d.attributes()...)
			if g.gauge != nil {
				g.gauge.DeleteLabelValues(g.queue.Name, d.Queue, d.Policy, d.Key, d.action())
			}
		}
	}
	for _, d := range now.Dangers {
		if !slices.ContainsFunc(before.Dangers, func(old Danger) bool { return old.What == d.What }) {
			g.log.Warn(RiskMessage, append(d.attributes(), "risk", d.What, "hint", d.Remedy)...)
			if g.gauge != nil {
				g.gauge.WithLabelValues(g.queue.Name, d.Queue, d.Policy, d.Key, d.action()).Set(1)
			}
		}
	}
}

// RiskMessage is the log message of a danger.
const RiskMessage = "the broker can delete messages of this queue"

func (d Danger) sameCause(other Danger) bool {
	return d.Queue == other.Queue && d.Policy == other.Policy && d.Key == other.Key && d.Refused == other.Refused
}

func (d Danger) attributes() []any {
	return []any{"affected_queue", d.Queue, "policy", d.Policy, "key", d.Key, "action", d.action()}
}

func (d Danger) action() string {
	if d.Refused != 0 {
		return "refuse"
	}
	return "warn"
}
