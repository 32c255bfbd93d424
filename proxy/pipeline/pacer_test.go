package pipeline

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rabbitonce/proxy/flow"
)

func TestPacer(t *testing.T) {
	for rate, want := range map[float64]time.Duration{0: 0, 10: 2 * time.Second, 0.5: 40 * time.Second, 1000: 20 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			p, start := flow.NewPacer(rate), time.Now()
			begin := func() {
				_ = p.Wait(t.Context())
				p.Begun()
			}
			var all sync.WaitGroup
			for range 21 {
				all.Go(begin)
			}
			all.Wait()
			if took := time.Since(start); took != want {
				t.Errorf("21 at %v a second took %v, want %v", rate, took, want)
			}
			time.Sleep(time.Hour) // what was not used is not saved up
			start = time.Now()
			for range 3 {
				begin()
			}
			if took := time.Since(start); took != want/10 {
				t.Errorf("3 after a pause took %v, want %v", took, want/10)
			}
			ended, cancel := context.WithCancelCause(t.Context())
			cancel(ErrDraining)
			if err := p.Wait(ended); rate != 0 && err != ErrDraining {
				t.Errorf("waited although ended: %v", err)
			}
		})
	}
}
