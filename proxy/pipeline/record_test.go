package pipeline

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"testing"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/broker"
)

// stuckLog is a log whose reader has stopped: the line that tells of a settlement never ends.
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

// Whoever writes to the log may be held up, but not the goroutines that speak to the store: they renew the leases of what is in a POST.
func TestAStuckLogHoldsUpNoClaim(t *testing.T) {
	b := newBench(t, &journal{})
	l := &stuckLog{Handler: slog.DiscardHandler, goesOn: make(chan struct{})}
	goOn := sync.OnceFunc(func() { close(l.goesOn) })
	t.Cleanup(goOn)
	b.queue.Log = slog.New(l)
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
		if _, err := b.queue.store.Claim(ctx, dedup.ClaimRequest{Key: dedup.NewDeadID(), Token: dedup.NewToken(), Lease: time.Second, Retention: time.Minute}); err != nil {
			t.Error(err)
		}
	}
	goOn()
	b.settled(t, many)
}

// A process that has to end does not wait for a store that has fallen silent: it has little time left to acknowledge what is done.
func TestTheEndWaitsForNoSilentStore(t *testing.T) {
	b := newBench(t, &journal{})
	claim, err := b.queue.store.Claim(t.Context(), dedup.ClaimRequest{Key: "m", Token: dedup.NewToken(), Lease: time.Minute, Retention: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	asked := make(chan struct{}, 1)
	silent := dedup.SharedMemory(nil).By(func(ctx context.Context, _ func()) error {
		asked <- struct{}{}
		<-ctx.Done()
		return context.Cause(ctx)
	})
	b.queue.store, err = dedup.New(dedup.Config{Store: dedup.StoreMemory, Memory: func() *dedup.Memory { return silent }})
	if err != nil {
		t.Fatal(err)
	}
	defer b.queue.store.Close() //nolint:errcheck // nothing to lose
	m := &Message{Delivery: &broker.Delivery{DeliveryTag: 1}, session: b.session, key: "m"}
	b.queue.startHandler(func() { b.queue.insist(b.work, m, claim.Lease, 200, errors.New("no answer")) })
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
