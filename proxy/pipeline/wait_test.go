package pipeline

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"rabbitonce/proxy/broker/session"
	"rabbitonce/proxy/flow"
)

func testGate(probe func(context.Context) error) *flow.Gate {
	return flow.NewGate(flow.NewDependency("service", slog.New(slog.DiscardHandler), prometheus.NewGauge(prometheus.GaugeOpts{Name: "up"})), probe)
}

func TestGateWaitEndsWithItsContext(t *testing.T) {
	ctx, stop := context.WithCancelCause(t.Context())
	stop(ErrDraining)
	if err := testGate(nil).Wait(ctx); !errors.Is(err, ErrDraining) {
		t.Errorf("got %v", err)
	}
}

func TestCopiesTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCopies()
		inside, most := 0, 0
		for range 5 {
			go func() {
				if err := c.enter(t.Context(), "k"); err != nil {
					t.Error(err)
					return
				}
				inside++
				most = max(most, inside)
				time.Sleep(time.Second)
				inside--
				c.leave("k")
			}()
		}
		synctest.Wait()
		began := time.Now()
		if err := c.enter(t.Context(), "other"); err != nil || time.Since(began) != 0 {
			t.Errorf("another key waits: %v, %v", time.Since(began), err)
		}
		time.Sleep(time.Minute)
		synctest.Wait()
		if most != 1 || len(c.keys) != 1 {
			t.Errorf("%d copies at once, keys %v", most, c.keys)
		}
	})
}

func TestCopiesWaitEndsWithItsContext(t *testing.T) {
	c := newCopies()
	_ = c.enter(t.Context(), "k")
	ctx, stop := context.WithCancelCause(t.Context())
	stop(session.ErrEnded)
	if err := c.enter(ctx, "k"); !errors.Is(err, session.ErrEnded) {
		t.Errorf("got %v", err)
	}
}

func TestAPauseIsShortenedOrLengthenedAsItMay(t *testing.T) {
	for range 1000 {
		if got := (move{pause: time.Minute}).jittered(); got < 48*time.Second || got > time.Minute {
			t.Fatalf("a step of 1m became %v", got)
		}
		if got := (move{pause: time.Minute, asked: true}).jittered(); got < time.Minute || got > 72*time.Second {
			t.Fatalf("1m that was asked for became %v", got)
		}
	}
}
