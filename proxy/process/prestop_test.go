package process

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rabbitonce/proxy/internal/kit/configtest"
	"rabbitonce/proxy/status"
)

// preStopBench is two queues, of which one's service can be taken away.
type preStopBench struct {
	*preStop
	away atomic.Bool
}

func newPreStopBench(t *testing.T) *preStopBench {
	b := &preStopBench{}
	p, err := New(configtest.Load(t, configtest.Env("QUEUES=orders,mails", "DEDUP_STORE=memory", "REDIS_URL=")), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = p.Store.Close() })
	first, second := p.Queues[0].ServiceGate(), p.Queues[1].ServiceGate()
	first.Probe = func(context.Context) error {
		if b.away.Load() {
			return errAway
		}
		return nil
	}
	second.Probe = func(context.Context) error { return nil }
	b.preStop = newPreStop(p.Queues)
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan struct{}, 3)
	for _, run := range []func(context.Context){first.Run, second.Run, b.run} {
		go func() { run(ctx); done <- struct{}{} }()
	}
	t.Cleanup(func() {
		stop()
		for range cap(done) {
			<-done
		}
	})
	time.Sleep(time.Second)
	synctest.Wait()
	return b
}

func (b *preStopBench) paused() int {
	synctest.Wait()
	n := 0
	for _, q := range b.queues {
		if q.Pauses().Has(status.PausePreStop) {
			n++
		}
	}
	return n
}

func TestPreStopEndsAfterAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newPreStopBench(t)
		b.beginRequest()
		time.Sleep(10 * time.Minute) // without an answer
		if b.paused() != 2 {
			t.Error("consumed before the answer")
		}
		b.endRequest()
		time.Sleep(4 * time.Minute)
		b.beginRequest()
		b.endRequest() // asked again
		time.Sleep(4 * time.Minute)
		if b.paused() != 2 {
			t.Error("consumed 4 minutes after the second answer")
		}
		time.Sleep(2 * time.Minute)
		if b.paused() != 0 {
			t.Error("not consumed 6 minutes after the second answer")
		}
		b.beginRequest()
		b.endRequest()
		if b.paused() != 2 {
			t.Error("a second time does nothing")
		}
	})
}

func TestPreStopEndsWithTheRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newPreStopBench(t)
		b.beginRequest()
		b.endRequest()
		time.Sleep(10 * time.Second)
		b.away.Store(true)
		time.Sleep(20 * time.Second)
		if b.paused() != 2 {
			t.Error("consumed while the service is away")
		}
		b.away.Store(false)
		time.Sleep(5 * time.Second)
		if b.paused() != 0 {
			t.Error("not consumed although the service is back")
		}
	})
}

// The gate waits for a service that stays down.
func TestPreStopOfAServiceThatStaysAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newPreStopBench(t)
		b.beginRequest()
		b.endRequest()
		b.away.Store(true)
		time.Sleep(6 * time.Minute)
		if b.paused() != 0 || b.queues[0].ServiceGate().IsOpen() {
			t.Errorf("%d paused, gate open %t", b.paused(), b.queues[0].ServiceGate().IsOpen())
		}
	})
}

var errAway = errors.New("away")
