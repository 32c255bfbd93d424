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
	queue       *config.Queue
	connection  *Connection
	queueBroker *broker.Broker
	state       State
	wake        chan struct{}
	interval    time.Duration

	failures []error // the latest result of each binding; owned by run
}

// roundEnd says how a round of bindings has ended.
type roundEnd uint8

const (
	roundDone        roundEnd = iota // also if the broker is away, which the queue's consumer reports
	roundFailed                      // the state shows why
	roundInterrupted                 // the connection has ended, or the Keeper stops
)

// NewKeeper returns a Keeper that binds on connection. At the broker's limit of connections it uses queueBroker's.
func NewKeeper(
	cfg *config.Config, queue *config.Queue, connection *Connection, queueBroker *broker.Broker, state State,
) *Keeper {
	return &Keeper{
		queue:       queue,
		connection:  connection,
		queueBroker: queueBroker,
		state:       state,
		wake:        make(chan struct{}, 1),
		interval:    intervalFor(cfg),
		failures:    make([]error, len(queue.Bind)),
	}
}

// Count returns how many bindings a process keeps.
func Count(cfg *config.Config) (bindings int) {
	for i := range cfg.Queues {
		bindings += len(cfg.Queues[i].Bind)
	}
	return bindings
}

// intervalFor returns how often a process makes each of its bindings again.
func intervalFor(cfg *config.Config) time.Duration {
	if Count(cfg) > manyBindings {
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

		switch k.bindRound(ctx, all) {
		case roundDone:
			pause = time.Until(allDue)
		case roundFailed:
			pause = retryInterval
		case roundInterrupted:
			pause = retryInterval
			allDue = time.Time{}
		}
	}
}

// bindRound makes all bindings, or only those that have failed.
func (k *Keeper) bindRound(ctx context.Context, all bool) roundEnd {
	own, ownErr := k.connection.open(ctx)
	if ownErr == nil {
		return k.bindOn(ctx, own, all)
	}

	// The requests run outside this call, so that a slow one keeps no consumer from starting.
	var conn *broker.Connection
	if err := k.queueBroker.WithConnection(ctx, func(open *broker.Connection) { conn = open }); err != nil {
		return roundDone
	}
	if errors.Is(ownErr, errAtLimit) {
		return k.bindOn(ctx, newLink(conn), all)
	}

	// Only new connections fail, as after a change of the password. The queue's consumer does not notice that.
	k.state.Down(k.queueBroker.Advise(fmt.Errorf("connect to bind: %w", ownErr)))
	return roundFailed
}

// bindOn makes the bindings of a round on one connection, and updates the state.
func (k *Keeper) bindOn(ctx context.Context, via *link, all bool) roundEnd {
	for i, binding := range k.queue.Bind {
		if !all && k.failures[i] == nil {
			continue
		}

		err := k.awaitBind(ctx, via, binding)
		if broker.HasCode(err, broker.InternalError) { // the binding has closed the connection
			k.failures[i] = err
			break
		}
		if ctx.Err() != nil || via.conn.IsClosed() {
			return roundInterrupted
		}
		k.failures[i] = err
	}

	for i, err := range k.failures {
		if err != nil {
			k.state.Down(k.queueBroker.Advise(fmt.Errorf("bind to %s: %w", k.queue.Bind[i], err)))
			return roundFailed
		}
	}

	k.state.Up()
	return roundDone
}

// awaitBind makes one binding, and reports a broker that is slow to answer. It returns early only if ctx ends.
func (k *Keeper) awaitBind(ctx context.Context, via *link, binding config.Binding) error {
	result := make(chan error, 1)
	go func() { result <- via.bind(ctx, k.queue.Name, binding) }() // ends with the connection at the latest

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
