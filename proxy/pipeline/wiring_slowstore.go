package pipeline

import "rabbitonce/proxy/pipeline/internal/slowstore"

// addSlowStoreWatch makes the queue report when the store limits its speed.
func (w *wiring) addSlowStoreWatch() {
	watch := &slowstore.Watch{
		Cfg:       w.cfg,
		Log:       w.log,
		Store:     w.shared.Store,
		Telemetry: w.telemetry,
	}

	w.countGauge("store_limits_speed", "1 while the queue mostly waits for a slow store.", func() int {
		if watch.Status() == nil {
			return 0
		}
		return 1
	})

	w.records.SlowStore = watch
}
