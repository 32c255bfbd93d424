package world

import (
	"context"
	"errors"

	"rabbitonce/dedup"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/process"
	"rabbitonce/proxy/status"
)

var errStoreDown = errors.New("simulated: the store does not answer")

// Replica is one process.
type Replica struct {
	*process.Process
	Name string // of its host on the network

	world  *World
	cancel context.CancelFunc
	killed bool // under the world's lock
	gone   chan struct{}
}

// Start runs a replica under a name that no other has had. adjust may change what settings cannot, such as the way to the store.
func (w *World) Start(name string, adjust ...func(*config.Config)) *Replica {
	ctx, cancel := context.WithCancel(context.Background())
	r := &Replica{Name: name, world: w, cancel: cancel, gone: make(chan struct{})}
	cfg := w.configOf(name)
	cfg.Dedup.Memory = func() *dedup.Memory { return w.Store.By(r.reachStore) }
	for _, f := range adjust {
		f(cfg)
	}
	var err error
	if r.Process, err = process.New(cfg, w.logOf(name)); err != nil {
		w.t.Fatal(err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.replicas = append(w.replicas, r)
	w.running.Go(func() {
		defer close(r.gone)
		r.Run(ctx)
		r.Kill() // nothing that it has left running reaches others
	})
	return r
}

func (r *Replica) reachStore(_ context.Context, trip func()) error {
	r.world.mu.Lock()
	down := r.killed || r.world.storeDown
	r.world.mu.Unlock()
	if down {
		return errStoreDown
	}
	trip()
	return nil
}

// Terminate begins a shutdown, as SIGTERM does.
func (r *Replica) Terminate() { r.cancel() }

// Wait returns when the replica has ended.
func (r *Replica) Wait() { <-r.gone }

// Kill ends the replica at once. Its goroutines find out by themselves.
func (r *Replica) Kill() {
	r.world.mu.Lock()
	r.killed = true
	r.world.mu.Unlock()
	r.world.Net.Kill(r.Name)
	r.cancel()
}

// SetPaused pauses or resumes all queues, as an operator does.
func (r *Replica) SetPaused(paused bool) {
	for _, q := range r.Queues {
		if paused {
			q.Pause(status.PauseAdmin)
		} else {
			q.Resume(status.PauseAdmin)
		}
	}
}
