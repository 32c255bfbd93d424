package flow

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"rabbitonce/proxy/status"
)

func TestPauseEndsWhatIsUnderWay(t *testing.T) {
	h := NewPause()
	going, end := h.During(t.Context())
	if !h.Begin(status.PauseAdmin) || h.Begin(status.PauseAdmin) {
		t.Error("a second begin counts")
	}
	if !errors.Is(context.Cause(going), ErrPaused) {
		t.Errorf("it goes on: %v", context.Cause(going))
	}
	end()
	going, end = h.During(t.Context())
	if going.Err() == nil {
		t.Error("something begins while halted")
	}
	end()
	h.Begin(status.PauseDrain)
	h.End(status.PauseAdmin)
	if !h.IsPaused() || h.Has(status.PauseAdmin) {
		t.Error("one reason less, and the other is gone too")
	}
	h.End(status.PauseReasons()...)
	going, end = h.During(t.Context())
	defer end()
	if h.IsPaused() || going.Err() != nil {
		t.Error("halted without a reason")
	}
}

func TestPauseTellsWhenNothingIsUnderWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := NewPause()
		wait := func() error {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			return h.WaitDrained(ctx)
		}
		h.Begin(status.PauseAdmin)
		if err := wait(); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("before it stands still: %v", err)
		}
		h.MarkDrained()
		if err := wait(); err != nil {
			t.Errorf("while it stands still: %v", err)
		}
		h.End(status.PauseAdmin)
		h.MarkDrained() // too late
		h.Begin(status.PauseAdmin)
		if err := wait(); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("of a later halt: %v", err)
		}
		time.AfterFunc(100*time.Millisecond, func() { h.End(status.PauseAdmin) })
		if err := wait(); !errors.Is(err, ErrResumed) {
			t.Errorf("resumed meanwhile: %v", err)
		}
		h.MarkStopped()
		h.Begin(status.PauseDrain)
		if err := wait(); err != nil {
			t.Errorf("after the end: %v", err)
		}
	})
}

func TestInFlight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c InFlight
		for range 3 {
			<-c.Empty()
			c.Enter()
			c.Enter()
			empty := c.Empty()
			c.Leave()
			select {
			case <-empty:
				t.Fatal("empty with one left")
			default:
			}
			go c.Leave()
			<-empty
		}
	})
}
