package flow

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"rabbitonce/proxy/backoff"
)

// gate holds work back while something that it needs is away, and asks until it is back. A gate starts closed: the
// first answer opens it. Safe for concurrent use; run must be running.
type Gate struct {
	Dependency *Dependency
	Probe      func(context.Context) error
	Ready      func() // called before the gate opens; nil is nothing
	// patience bounds one question.
	Patience time.Duration

	isUp atomic.Bool // whether it is open; changed with mu

	mu     sync.Mutex
	opened chan struct{} // closed while the gate is open
	shut   chan struct{} // closed while the gate is closed
	turned time.Time     // when it last opened or closed
	// wasSteady tells that the gate had been open for a while before it closed.
	wasSteady bool

	Asked  chan struct{} // closed once there was an answer, good or bad
	once   sync.Once
	pauses backoff.Backoff // owned by run
}

const (
	probeFirst   = 100 * time.Millisecond
	probeLast    = 2 * time.Second
	ProbeTimeout = 3 * time.Second
	// steady is how long a gate must have been open to be asked quickly again: a service that accepts connections and
	// takes no request would otherwise be tried in a tight loop.
	steady = 10 * time.Second
)

func NewGate(p *Dependency, probe func(context.Context) error) *Gate {
	g := &Gate{
		Dependency: p, Probe: probe, Patience: ProbeTimeout, Asked: make(chan struct{}), opened: make(chan struct{}), shut: make(chan struct{}), turned: time.Now(),
		pauses: backoff.Backoff{First: probeFirst, Last: probeLast},
	}
	close(g.shut)
	return g
}

// close shuts the gate, because of err.
func (g *Gate) Close(err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.Dependency.Down(err) // with the lock, so that the two never disagree
	if g.isUp.Load() {
		g.wasSteady = time.Since(g.turned) > steady
		g.opened, g.turned = make(chan struct{}), time.Now()
		g.isUp.Store(false)
		close(g.shut)
	}
}

func (g *Gate) Open() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.Dependency.Up()
	if !g.isUp.Load() {
		if g.Ready != nil {
			g.Ready()
		}
		g.shut, g.turned = make(chan struct{}), time.Now()
		g.isUp.Store(true)
		close(g.opened)
	}
}

// wait returns once the gate is open, or with the cause of ctx's end, even when it is open.
func (g *Gate) Wait(ctx context.Context) error {
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case g.isUp.Load():
		return nil
	}
	g.mu.Lock()
	opened := g.opened
	g.mu.Unlock()
	select {
	case <-opened:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// waitAsked returns once it is known whether the gate is open, or with the cause of ctx's end.
func (g *Gate) WaitAsked(ctx context.Context) error {
	select {
	case <-g.Asked:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// signals returns a channel that is closed once the gate is closed, and one that is closed once it is open again.
func (g *Gate) Signals() (shut, opened <-chan struct{}) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.shut, g.opened
}

// run probes while the gate is closed, until ctx ends.
func (g *Gate) Run(ctx context.Context) {
	for first := true; ; first = false {
		shut, _ := g.Signals()
		select {
		case <-shut:
		case <-ctx.Done():
			return
		}
		if !first && backoff.Sleep(ctx, g.firstPause()) != nil {
			return
		}
		g.knock(ctx)
	}
}

// firstPause comes before the first question after the gate was closed.
func (g *Gate) firstPause() time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.wasSteady {
		g.pauses.Reset()
	}
	return g.pauses.Next()
}

// knock probes until it succeeds, then opens the gate.
func (g *Gate) knock(ctx context.Context) {
	for ctx.Err() == nil {
		probeCtx, cancel := context.WithTimeout(ctx, g.Patience)
		err := g.Probe(probeCtx)
		cancel()
		if err == nil {
			g.Open()
			g.once.Do(func() { close(g.Asked) })
			return
		}
		if ctx.Err() == nil {
			g.Dependency.Down(err)
		}
		g.once.Do(func() { close(g.Asked) })
		_ = backoff.Sleep(ctx, g.pauses.Next())
	}
}

func (g *Gate) IsOpen() bool { return g.isUp.Load() }

// WaitRestart returns when the dependency was down and is up again.
func (g *Gate) WaitRestart(ctx context.Context) error {
	for g.IsOpen() {
		probe, cancel := context.WithTimeout(ctx, g.Patience)
		err := g.Probe(probe)
		cancel()
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err != nil {
			g.Close(err)
			break
		}
		if err := backoff.Sleep(ctx, 250*time.Millisecond); err != nil {
			return err
		}
	}
	return g.Wait(ctx)
}
