package pipeline

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/broker"
)

// stuckLog is a log whose reader has stopped: logging a settlement blocks forever.
type stuckLog struct {
	slog.Handler
	goesOn chan struct{}
}

func (l *stuckLog) Enabled(context.Context, slog.Level) bool { return true }

func (l *stuckLog) Handle(_ context.Context, r slog.Record) error {
	if r.Message == "settled" {
		<-l.goesOn
	}
	return nil
}

// A stuck log may block its writers, but never the store's goroutines, because they renew the leases of requests in flight.
func TestAStuckLogHoldsUpNoClaim(t *testing.T) {
	b := newBench(t, &fakeService{})
	l := &stuckLog{Handler: slog.DiscardHandler, goesOn: make(chan struct{})}
	goOn := sync.OnceFunc(func() { close(l.goesOn) })
	t.Cleanup(goOn)
	b.setLog(slog.New(l))
	const many = 6
	for tag := range uint64(many) {
		b.deliver(tag+1, string(rune('a'+tag)), "200")
	}
	for tag := range many {
		waitUntil(t, func() bool { return b.record(t, string(rune('a'+tag))).State == dedup.StateDone })
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	for range 3 {
		if _, err := b.queue.recorder.store.Claim(ctx, dedup.ClaimRequest{Key: dedup.NewDeadID(), Token: dedup.NewToken(), Lease: time.Second, Retention: time.Minute}); err != nil {
			t.Error(err)
		}
	}
	goOn()
	b.settled(t, many)
}

// A process that has to end does not wait for a store that has fallen silent: it has little time left to acknowledge what is done.
func TestTheEndWaitsForNoSilentStore(t *testing.T) {
	b := newBench(t, &fakeService{})
	claim, err := b.queue.recorder.store.Claim(t.Context(), dedup.ClaimRequest{Key: "m", Token: dedup.NewToken(), Lease: time.Minute, Retention: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	asked := make(chan struct{}, 1)
	silent := dedup.SharedMemory(nil).By(func(ctx context.Context, _ func()) error {
		asked <- struct{}{}
		<-ctx.Done()
		return context.Cause(ctx)
	})
	b.queue.recorder.store, err = dedup.New(dedup.Config{Store: dedup.StoreMemory, Memory: func() *dedup.Memory { return silent }})
	if err != nil {
		t.Fatal(err)
	}
	defer b.queue.recorder.store.Close() //nolint:errcheck // nothing to lose
	m := &message{Delivery: &broker.Delivery{DeliveryTag: 1}, session: b.session, key: "m"}
	b.queue.handlers.enter()
	go b.queue.finishSuccess(b.abortCtx, m, claim.Lease, 200, errors.New("no answer"))
	<-asked
	began := time.Now()
	b.abort(ErrGraceOver)
	if got := b.settled(t, 1); got[1] != "ack" {
		t.Errorf("settled %v", got)
	}
	if took := time.Since(began); took > recordTimeout/2 {
		t.Errorf("acknowledged after %v", took)
	}
}

// Each write has its full time, and those at about the same time have one context in common.
func TestSharedTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p sharedTimeout
		contexts := map[context.Context]bool{}
		for range 1000 {
			ctx := p.context()
			contexts[ctx] = true
			time.Sleep(10 * time.Millisecond)
			go func() {
				time.Sleep(recordTimeout - 20*time.Millisecond)
				if ctx.Err() != nil {
					t.Errorf("ended early: %v", ctx.Err())
				}
				time.Sleep(recordTimeout/10 + 40*time.Millisecond)
				if !errors.Is(context.Cause(ctx), context.DeadlineExceeded) {
					t.Errorf("did not end: %v", context.Cause(ctx))
				}
			}()
		}
		const most = int(10*time.Second/(recordTimeout/10)) + 1
		if n := len(contexts); n < most*4/5 || n > most {
			t.Errorf("%d contexts in ten seconds, at most %d are needed", n, most)
		}
		time.Sleep(2 * recordTimeout)
	})
}
