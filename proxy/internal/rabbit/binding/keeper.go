package binding

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
)

const (
	// repeatInterval is how often a binding is made again, in case it has vanished.
	repeatInterval = 5 * time.Second
	// slowRepeatInterval replaces it in a process with more than manyBindings. Each costs the broker some milliseconds.
	slowRepeatInterval = 8 * time.Second
	manyBindings       = 50
	// retryInterval is how often a binding is tried after a failure. Messages are lost until it succeeds.
	retryInterval = time.Second
	// answerTimeout is how long the broker may take before the bindings count as failing.
	answerTimeout = 15 * time.Second
)

var errNoAnswer = errors.New("the broker does not answer a request to bind: check its nodes")

// State shows whether all bindings of a queue succeed.
type State interface {
	Up()
	Down(err error)
}

// Keeper keeps the bindings of one queue, also while that queue is paused. It never stops the queue.
type Keeper struct {
	queue    *config.Queue
	broker   *broker.Broker
	state    State
	wake     chan struct{}
	interval time.Duration

	failures []error // the latest result of each binding; owned by run
}

// NewKeeper returns a Keeper that uses the queue's own connection.
func NewKeeper(cfg *config.Config, queue *config.Queue, connection *broker.Broker, state State) *Keeper {
	return &Keeper{
		queue:    queue,
		broker:   connection,
		state:    state,
		wake:     make(chan struct{}, 1),
		interval: intervalFor(cfg),
		failures: make([]error, len(queue.Bind)),
	}
}

// intervalFor returns how often a process makes each of its bindings again.
func intervalFor(cfg *config.Config) time.Duration {
	bindings := 0
	for i := range cfg.Queues {
		bindings += len(cfg.Queues[i].Bind)
	}

	if bindings > manyBindings {
		return slowRepeatInterval
	}
	return repeatInterval
}

// BindSoon makes the Keeper bind without waiting for its interval. It does not block.
func (k *Keeper) BindSoon() {
	select {
	case k.wake <- struct{}{}:
	default:
	}
}

// Start keeps the bindings until stop is called. Call stop only after the last session, because it can close the
// connection.
func (k *Keeper) Start(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))

	var running sync.WaitGroup
	running.Go(func() { k.run(ctx) })

	return func() {
		cancel()
		running.Wait()
	}
}

// run binds until ctx ends. It begins with a pause, in which a session can declare the queue.
func (k *Keeper) run(ctx context.Context) {
	pause := retryInterval
	var allDue time.Time // until then, only bindings that have failed are tried

	for {
		select {
		case <-ctx.Done():
			return
		case <-k.wake:
			allDue = time.Time{}
		case <-time.After(pause):
		}

		all := !time.Now().Before(allDue)
		if all {
			allDue = time.Now().Add(k.interval)
		}

		failed := k.bindRound(ctx, all)
		pause = time.Until(allDue)
		if failed {
			pause = retryInterval
		}
	}
}

// bindRound makes all bindings, or only those that have failed, and reports whether the broker has refused any. A lost
// connection changes no state, because the queue's consumer reports it.
func (k *Keeper) bindRound(ctx context.Context, all bool) (failed bool) {
	// The requests run outside this call, so that a slow one keeps no consumer from starting.
	var conn *broker.Connection
	if err := k.broker.WithConnection(ctx, func(open *broker.Connection) { conn = open }); err != nil {
		return false
	}

	for i, binding := range k.queue.Bind {
		if !all && k.failures[i] == nil {
			continue
		}

		err := k.awaitBind(ctx, conn, binding)
		if ctx.Err() != nil || conn.IsClosed() {
			return false
		}
		k.failures[i] = err
	}

	for i, err := range k.failures {
		if err != nil {
			k.state.Down(k.broker.Advise(fmt.Errorf("bind to %s: %w", k.queue.Bind[i], err)))
			return true
		}
	}

	k.state.Up()
	return false
}

// awaitBind makes one binding, and reports a broker that is slow to answer. It returns early only if ctx ends.
func (k *Keeper) awaitBind(ctx context.Context, conn *broker.Connection, binding config.Binding) error {
	result := make(chan error, 1)
	go func() { result <- bind(conn, k.queue.Name, binding) }() // ends with the connection at the latest

	overdue := time.After(answerTimeout)
	for {
		select {
		case err := <-result:
			return err
		case <-overdue:
			k.state.Down(errNoAnswer)
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}
