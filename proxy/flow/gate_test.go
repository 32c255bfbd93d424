package flow

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rabbitonce/proxy/internal/kit/must"

	"github.com/prometheus/client_golang/prometheus"
)

func TestGateWaitEndsWithItsContext(t *testing.T) {
	ctx, stop := context.WithCancelCause(t.Context())
	stop(errAway)
	if err := testGate(nil).Wait(ctx); !errors.Is(err, errAway) {
		t.Errorf("got %v", err)
	}
}

var errAway = errors.New("away")

func testGate(probe func(context.Context) error) *Gate {
	return NewGate(NewDependency("service", slog.New(slog.DiscardHandler), prometheus.NewGauge(prometheus.GaugeOpts{Name: "up"})), probe)
}

func TestGateOpensWhenTheProbeSucceedsAndClosesAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		var away atomic.Bool
		away.Store(true)
		g := testGate(func(context.Context) error {
			if away.Load() {
				return errAway
			}
			return nil
		})
		done := make(chan struct{})
		go func() { defer close(done); g.Run(ctx) }()
		defer func() { stop(); <-done }()

		time.Sleep(5 * time.Second)
		synctest.Wait()
		if g.IsOpen() || g.Dependency.Status().Problem != "away" {
			t.Fatalf("open %v, status %+v", g.IsOpen(), g.Dependency.Status())
		}
		away.Store(false)
		if err := g.Wait(ctx); err != nil || !g.Dependency.Status().Up {
			t.Fatalf("wait: %v, status %+v", err, g.Dependency.Status())
		}
		g.Close(errAway)
		if g.IsOpen() {
			t.Fatal("open after close")
		}
		must.Succeed(t, g.Wait(ctx))
	})
}

// TestGateDampsAServiceThatOnlyAnswersProbes closes the gate as soon as it opens, as a service does that takes
// connections but no requests.
func TestGateDampsAServiceThatOnlyAnswersProbes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		g := testGate(func(context.Context) error { return nil })
		done := make(chan struct{})
		go func() { defer close(done); g.Run(ctx) }()
		defer func() { stop(); <-done }()

		began, opened := time.Now(), 0
		for time.Since(began) < time.Minute {
			must.Succeed(t, g.Wait(ctx))
			opened++
			g.Close(errAway)
		}
		if opened > 60 {
			t.Errorf("opened %d times in a minute", opened)
		}
	})
}
