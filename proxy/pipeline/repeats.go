package pipeline

import "rabbitonce/proxy/internal/request/repeat"

// addLoad adds the queue to the load of its service's address. The result is complete once all queues are built.
func (w *wiring) addLoad() *repeat.Load {
	if w.shared.loads == nil {
		w.shared.loads = map[string]*repeat.Load{}
	}

	load := w.shared.loads[w.client.Address()]
	if load == nil {
		load = new(repeat.Load)
		w.shared.loads[w.client.Address()] = load
	}

	load.Add(w.cfg.Forward.Concurrency)
	return load
}

func (q *Queue) repeats() repeat.Report {
	settings := repeat.Settings{Timeout: q.cfg.Forward.Timeout, Lease: q.cfg.Dedup.Lease, Grace: q.shutdownGrace, Load: *q.load}
	return q.source.Telemetry.Repeats.Report(settings)
}
