package process

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestDepthIsReadOnDemandAndExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		readings := 0
		c := newDepthCache(func(context.Context, []string) map[string]int {
			readings++
			return map[string]int{"orders": readings}
		}, nil)
		go c.run(t.Context())
		for i, step := range []struct {
			after time.Duration
			want  int
		}{{time.Hour, 1}, {depthInterval - 1, 1}, {1, 2}} {
			time.Sleep(step.after)
			c.refresh()
			if got := c.get("orders"); got == nil || *got != step.want {
				t.Fatalf("step %d does not show reading %d", i, step.want)
			}
		}
		if c.get("missing") != nil {
			t.Error("a queue that was not read has a depth")
		}
		time.Sleep(depthMaxAge)
		if c.get("orders") != nil {
			t.Error("an old depth is still reported")
		}
	})
}

func TestDepthDoesNotWaitForAHangingBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var readings atomic.Int32
		c := newDepthCache(func(ctx context.Context, _ []string) map[string]int {
			readings.Add(1)
			<-ctx.Done()
			return nil
		}, nil)
		go c.run(t.Context())
		for round := range int32(2) {
			time.Sleep(depthTimeout + depthInterval)
			start := time.Now()
			for range 10 {
				c.refresh()
			}
			if took := time.Since(start); took != depthWait || readings.Load() != round+1 || c.get("orders") != nil {
				t.Errorf("round %d: waited %v, %d readings, depth %v", round, took, readings.Load(), c.get("orders"))
			}
		}
	})
}
