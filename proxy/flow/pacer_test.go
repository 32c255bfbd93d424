package flow

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// Turns in which nothing begins, and those of sessions that end, cost nobody anything.
func TestPacerPassed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := NewPacer(1)
		for range 100 { // copies of what is done
			_ = p.Wait(t.Context())
			p.Pass()
		}
		_ = p.Wait(t.Context())
		p.Begun()
		for range 20 {
			ctx, cancel := context.WithTimeout(t.Context(), 40*time.Millisecond)
			var all sync.WaitGroup
			for range 4 {
				all.Go(func() {
					if p.Wait(ctx) == nil {
						p.Pass()
					}
				})
			}
			all.Wait()
			cancel()
		}
		start := time.Now()
		_ = p.Wait(t.Context())
		p.Pass()
		if took := time.Since(start); took > 200*time.Millisecond {
			t.Errorf("the next one waits %v", took)
		}
	})
}
