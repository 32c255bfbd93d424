package backoff

import (
	"context"
	"sync"
	"time"
)

// Every calls f after each pause until ctx ends. Unlike a loop it keeps no goroutine, and so no stack, during the pauses.
// running counts it until ctx has ended and f has returned.
func Every(ctx context.Context, pause time.Duration, running *sync.WaitGroup, f func()) {
	next := make(chan *time.Timer, 1) // empty while f runs
	next <- time.AfterFunc(pause, func() {
		timer := <-next
		if ctx.Err() == nil {
			f()
			timer.Reset(pause)
		}
		next <- timer
	})
	running.Add(1)
	context.AfterFunc(ctx, func() {
		defer running.Done()
		timer := <-next
		timer.Stop()
		next <- timer
	})
}
