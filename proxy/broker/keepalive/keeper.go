package keepalive

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/internal/policy"
	"rabbitonce/proxy/internal/wait"
)

// probeInterval spaces the probes for a missing dead-letter exchange, each of which the broker logs as an error.
const probeInterval = time.Minute

// Options connect a [Keeper] to its queue.
type Options struct {
	Queue *config.Queue
	Vhost string
	Log   *slog.Logger
	// StandIn provides the connection of the stand-in.
	StandIn *broker.Broker
	// Idle reports whether the queue is paused or waits for its service or store, so that no consumer is being started.
	Idle func() bool
	// Guard knows what is in force on the queues. Nil: policies are unchecked.
	Guard *policy.Guard
	// Deprecated: Republish is never called, because no message is moved to keep its queue alive.
	Republish func(ctx context.Context, from string, d *broker.Delivery) bool
}

// Keeper is the Broker of one source queue. It keeps that queue, its wait queues and its dead-letter queue in existence.
type Keeper struct {
	*broker.Broker
	opts    Options
	facts   atomic.Pointer[Facts]
	fresh   atomic.Bool // the queue cannot have been replaced since facts were read
	standIn atomic.Pointer[standIn]
	turn    wait.Semaphore // held while a consumer of the source queue is being started, or facts are read

	mu       sync.Mutex
	vanished []string // wait and dead-letter queues that disappeared with messages
}

// New returns a Keeper that has not connected yet.
func New(b *broker.Broker, opts Options) *Keeper {
	if opts.Guard == nil {
		opts.Guard = policy.NewGuard(opts.Queue, opts.Vhost, opts.Log)
	}
	k := &Keeper{Broker: b, opts: opts, turn: make(wait.Semaphore, 1)}
	k.facts.Store(&Facts{})
	return k
}

// Facts returns what is known of the source queue.
func (k *Keeper) Facts() *Facts { return k.facts.Load() }

// Declaration returns how the source queue was declared, or the zero value if that is unknown.
func (k *Keeper) Declaration() broker.Declaration { return k.Facts().Declaration }

// Invalidate has the facts read again, after an error that could hide a replacement of the queue.
func (k *Keeper) Invalidate() { k.fresh.Store(false) }

// Consume is Broker.Consume, preceded by a stand-in if the queue needs one.
func (k *Keeper) Consume(ctx context.Context, queue string, prefetch int) (c *broker.Consumer, err error) {
	err = k.withTurn(ctx, func() error {
		k.Invalidate() // the queue may have been declared again while it had no consumer
		if err := k.protect(ctx, true); err != nil {
			return err
		}
		if k.Facts().Type == broker.TypeQuorum && !k.opts.Queue.Ordering.Enabled() {
			k.StartCautiously()
		}
		if c, err = k.Broker.Consume(ctx, queue, prefetch); err != nil {
			return err
		}
		_ = k.protect(ctx, true) // the queue may have just been declared; the session notices a lost connection
		if k.fresh.Load() && !k.needsStandIn() {
			k.standIn.Swap(nil).stop()
		}
		return nil
	})
	return c, err
}

// Start keeps the queues alive until stop is called, which must follow the last session.
func (k *Keeper) Start(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var running sync.WaitGroup
	r := newRefresher(k)
	backoff.Every(ctx, time.Second, &running, func() {
		if k.opts.Idle() {
			_ = k.withTurn(ctx, func() error { return k.protect(ctx, false) }) // the next Consume reports errors
		}
		r.refreshIfDue(ctx)
	})
	backoff.Every(ctx, probeInterval, &running, func() { k.probeAgain(ctx) })
	return func() {
		cancel()
		running.Wait()
		k.standIn.Swap(nil).stop()
	}
}

// probeAgain notices that a missing dead-letter exchange has been declared.
func (k *Keeper) probeAgain(ctx context.Context) {
	if !k.opts.Guard.Verdict().NeedsProbe() {
		return
	}

	_ = k.withTurn(ctx, func() error { // the queue's consumer reports a lost connection
		k.Invalidate()
		return k.protect(ctx, false)
	})
}

// Close is Broker.Close, also for the stand-in.
func (k *Keeper) Close() {
	k.Broker.Close()
	k.opts.StandIn.Close()
}

func (k *Keeper) withTurn(ctx context.Context, f func() error) error {
	if err := k.turn.Take(ctx); err != nil {
		return err
	}
	defer k.turn.Release()
	return f()
}

// protect reads the facts and starts the stand-in, if either is due. It fails only without a connection.
func (k *Keeper) protect(ctx context.Context, consuming bool) error {
	if k.fresh.Load() && (!k.needsStandIn() || k.standIn.Load() != nil) {
		return nil
	}
	var consumers int
	var refusal error
	var facts *Facts // nil unless they were read anew
	err := k.WithConnection(ctx, func(conn *broker.Connection) {
		_, consumers, refusal = broker.CountQueue(conn, k.opts.Queue.Name, broker.AccessRead)
		if refusal == nil && !k.fresh.Load() {
			if read, err := readFacts(conn, k.opts.Queue.Name, k.Facts()); err == nil {
				facts = read
			}
		}
	})
	if err != nil || refusal != nil {
		return err
	}
	if consumers == 0 { // a stand-in, if there is one, has lost its queue
		k.standIn.Swap(nil).stop()
	}
	if facts != nil {
		k.facts.Store(facts)
		k.fresh.Store(true)
		k.opts.Guard.Learn(facts.declared(k.opts.Queue.Name), facts.Version)
	}
	if k.fresh.Load() && k.needsStandIn() && (consuming || consumers > 0) { // a queue that never had a consumer is safer without one
		k.startStandIn(ctx)
	}
	return nil
}

func (k *Keeper) logRisk(r Risk) {
	k.opts.Log.Warn(policy.RiskMessage, "risk", r.What, "hint", r.Remedy)
}

// Warnings describes the dangers of the queues, and Losses.
func (k *Keeper) Warnings() (all []string) {
	for _, d := range k.opts.Guard.Verdict().Dangers {
		all = append(all, d.Error())
	}
	return append(all, k.Losses()...)
}

// Losses describes the wait and dead-letter queues that disappeared with messages in them.
func (k *Keeper) Losses() (all []string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, queue := range k.vanished {
		all = append(all, vanishedRisk(k.opts.Vhost, queue).String())
	}
	return all
}

func (k *Keeper) noteVanished(queue string) {
	k.logRisk(vanishedRisk(k.opts.Vhost, queue))
	k.mu.Lock()
	defer k.mu.Unlock()
	if !slices.Contains(k.vanished, queue) {
		k.vanished = append(k.vanished, queue)
	}
}
