package pipeline

import (
	"net/http"

	"rabbitonce/proxy/status/unknown"
)

// addLoad adds the queue to the load of its service's address. The result is complete once all queues are built.
func (w *wiring) addLoad() *unknown.Load {
	if w.shared.loads == nil {
		w.shared.loads = map[string]*unknown.Load{}
	}

	load := w.shared.loads[w.client.Address()]
	if load == nil {
		load = new(unknown.Load)
		w.shared.loads[w.client.Address()] = load
	}

	load.Add(w.cfg.Forward.Concurrency)
	return load
}

// limits returns the settings on which the advice on unknown outcomes depends.
func (q *Queue) limits() unknown.Settings {
	return unknown.Settings{
		Timeout: q.cfg.Forward.Timeout,
		Lease:   q.cfg.Dedup.Lease,
		Grace:   q.shared.Cfg.ShutdownGrace,
		Load:    *q.load,
		For500:  q.loop.Limiter.Hints.ForServerError(http.StatusInternalServerError),
	}
}
