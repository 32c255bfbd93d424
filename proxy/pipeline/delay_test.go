package pipeline

import (
	"context"
	"errors"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"rabbitonce/dedup/id"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/session"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/republish"
)

func TestAPauseIsShortenedOrLengthenedAsItMay(t *testing.T) {
	for range 1000 {
		if got := (decision{delay: time.Minute}).jittered(); got < 48*time.Second || got > time.Minute {
			t.Fatalf("a step of 1m became %v", got)
		}
		if got := (decision{delay: time.Minute, requested: true}).jittered(); got < time.Minute || got > 72*time.Second {
			t.Fatalf("1m that was asked for became %v", got)
		}
	}
}

// TestWhatIsHeldTooLongMoves to a wait queue, and stays where it cannot.
func TestWhatIsHeldTooLongMoves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, b := delayBench(t, 4)
		m := &message{Delivery: &broker.Delivery{}, received: time.Now(), firstSeen: time.Now()}
		if got := q.delayer.withoutSlot(t.Context(), m, flow.ErrHeldTooLong); !got.final || got.disposition != dispositionDelayed || b.published["orders.wait.30s"] != 1 {
			t.Errorf("%+v, moved to %v", got, b.published)
		}
		b.answer("orders.wait.30s", func() error { return errAway })
		if got := q.delayer.withoutSlot(t.Context(), m, flow.ErrHeldTooLong); got.final {
			t.Errorf("it could not move: %+v", got)
		}
		if got := q.delayer.withoutSlot(t.Context(), m, errors.New("shutting down")); !got.final || got.disposition != dispositionReturned {
			t.Errorf("at the end: %+v", got)
		}
	})
}

// Catches: a message that came back often worked on at once because RETRY_HOLD is longer than the wait that it should take.
func TestAnArrivalThatCameBackOften(t *testing.T) {
	for _, hold := range []string{"1s", "30s", "10m"} {
		j, fake := &fakeService{}, newFakePublisher()
		b := newBench(t, j, "RETRY_HOLD="+hold)
		b.setPublisher(fake)
		d := &broker.Delivery{DeliveryTag: 1, MessageId: "m", Body: []byte("200"), Redelivered: true, Headers: broker.Table{"x-delivery-count": int64(broker.ArrivalLimit)}}
		b.queue.receive(b.abortCtx, b.drainCtx, b.session, d)
		if got := b.settled(t, 1)[1]; got != "ack" || len(j.seen()) != 0 {
			t.Errorf("RETRY_HOLD=%s: %s after %v", hold, got, j.seen())
		}
		if diff := cmp.Diff([]string{"orders.wait.30s"}, slices.Collect(maps.Keys(fake.published))); diff != "" {
			t.Errorf("RETRY_HOLD=%s: moved to (-want +got):\n%s", hold, diff)
		}
	}
}

// Catches: a message POSTed at its delivery limit because the broker stalled for a few seconds; a queue that stands still for good
// because its wait queue does.
func TestAnArrivalThatCameBackOftenOutwaitsAStall(t *testing.T) {
	for stall, wantMoved := range map[time.Duration]bool{14 * time.Second: true, 16 * time.Second: false} {
		synctest.Test(t, func(t *testing.T) {
			q, b := delayBench(t, 4)
			over := time.After(stall)
			b.answer("orders.wait.30s", func() error { <-over; return nil })
			d := &broker.Delivery{Redelivered: true, Headers: broker.Table{"x-delivery-count": int64(broker.ArrivalLimit)}}
			got := q.admit(t.Context(), &message{Delivery: d, key: "m", received: time.Now(), firstSeen: time.Now()})
			if got.final != wantMoved || wantMoved && got.disposition != dispositionDelayed {
				t.Errorf("after a stall of %v: %+v, want moved %t", stall, got, wantMoved)
			}
			time.Sleep(stall) // the late confirm
		})
	}
}

func told(g *waiter) bool {
	select {
	case <-g.evicted:
		return true
	default:
		return false
	}
}

// TestTheOldestMakesRoom enters guests in another order than they arrived.
func TestTheOldestMakesRoom(t *testing.T) {
	at := func(s int) time.Time { return time.Unix(int64(s), 0) }
	r := newBackoffPool(8)
	fixed := r.add(at(0), false) // the oldest, and may not go
	second, first, third := r.add(at(2), true), r.add(at(1), true), r.add(at(3), true)
	if told(first) || told(second) || told(third) {
		t.Fatal("somebody left although half of the prefetch is free")
	}
	fourth := r.add(at(4), true)
	if !told(first) || told(fixed) || told(second) || told(third) || told(fourth) {
		t.Fatal("not the oldest, and it alone, was told to leave")
	}
	r.readmit(first) // it could not
	if !told(second) || told(third) {
		t.Fatal("the next one was not told instead")
	}
	r.remove(second)
	r.remove(third)
	fifth := r.add(at(5), true) // fixed, first, fourth, fifth
	if told(fourth) || told(fifth) {
		t.Error("half of the prefetch is free, and somebody was told to leave")
	}
	for _, g := range []*waiter{fixed, first, fourth, fifth} {
		r.remove(g)
	}
	if r.size != 0 || len(r.movable) != 0 {
		t.Errorf("%d rest, %d may be told, and nobody is there", r.size, len(r.movable))
	}
}

func TestAPrefetchOfOneIsNeverHeld(t *testing.T) {
	r := newBackoffPool(1)
	if g := r.add(time.Now(), true); !told(g) {
		t.Error("the only place is taken by somebody who rests")
	}
}

type waitResult struct {
	parked   bool
	returned bool
	took     time.Duration
}

func (q *Queue) startWait(ctx context.Context, d, free time.Duration) <-chan waitResult {
	result := make(chan waitResult, 1)
	m := &message{Delivery: &broker.Delivery{}, received: time.Now(), firstSeen: time.Now()}
	go func() {
		began := time.Now()
		r := q.delayer.waitLocally(ctx, m, d, free)
		result <- waitResult{r.disposition == dispositionDelayed, r.disposition == dispositionReturned, time.Since(began)}
	}()
	synctest.Wait()
	return result
}

func TestRestingMakesRoom(t *testing.T) {
	s := time.Second
	synctest.Test(t, func(t *testing.T) {
		q, b := delayBench(t, 4)
		short := q.startWait(t.Context(), 100*time.Millisecond, 100*time.Millisecond)
		first := q.startWait(t.Context(), 4*s, 4*s)
		second := q.startWait(t.Context(), 60*s, 60*s)
		if got := <-first; !got.parked || got.took != 0 {
			t.Errorf("the oldest that is worth it: %+v", got)
		}
		if got := <-short; got.parked || got.took != 100*time.Millisecond {
			t.Errorf("a short rest: %+v", got)
		}
		third, fourth := q.startWait(t.Context(), 4*s, 4*s), q.startWait(t.Context(), 4*s, 0)
		if got := <-second; !got.parked {
			t.Errorf("the next oldest: %+v", got)
		}
		if got, stayed := <-third, <-fourth; got.parked || stayed.parked || got.took != 4*s || stayed.took != 4*s {
			t.Errorf("two that have room: %+v, %+v", got, stayed)
		}
		want := map[string]int{"orders.wait.5s": 1, "orders.wait.30s": 1} // RETRY_HOLD, and the longest step that is not too long
		if !maps.Equal(b.published, want) {
			t.Errorf("moved to %v, want %v", b.published, want)
		}
	})
}

// TestWhatCannotMoveRestsOn has a wait queue that refuses: each message rests as long as it would have, and not every
// one of them is tried.
func TestWhatCannotMoveRestsOn(t *testing.T) {
	s := time.Second
	synctest.Test(t, func(t *testing.T) {
		q, b := delayBench(t, 2)
		tries := 0
		b.answer("orders.wait.5s", func() error { tries++; return errAway })
		var all []<-chan waitResult
		for range 6 {
			all = append(all, q.startWait(t.Context(), 4*s, 4*s))
		}
		synctest.Wait()
		if status := q.delayer.dependency.Status(); tries != 1 || status.Up {
			t.Errorf("%d tries, status %+v", tries, status)
		}
		for i, result := range all {
			if got := <-result; got.parked || got.returned || got.took != 4*s {
				t.Errorf("message %d: %+v", i, got)
			}
		}
		if status := q.delayer.dependency.Status(); tries != 1 || !status.Up {
			t.Errorf("%d tries, status %+v when nothing waits any more", tries, status)
		}
		time.Sleep(time.Minute)
		b.answer("orders.wait.5s", nil)
		first, _ := q.startWait(t.Context(), 4*s, 4*s), q.startWait(t.Context(), 4*s, 4*s)
		if got := <-first; !got.parked || !q.delayer.dependency.Status().Up {
			t.Errorf("after the trouble: %+v, status %+v", got, q.delayer.dependency.Status())
		}
		time.Sleep(5 * s)
		synctest.Wait()
		if q.delayer.pool.size != 0 || len(q.delayer.pool.movable) != 0 {
			t.Errorf("%d rest, %d may be told", q.delayer.pool.size, len(q.delayer.pool.movable))
		}
	})
}

// TestRestEndsWithItsSession also when a move is in flight that the broker does not answer. That does not count as a wait
// queue failure.
func TestRestEndsWithItsSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, b := delayBench(t, 1)
		b.answer("orders.wait.30s", func() error { <-t.Context().Done(); return errAway })
		hold, end := context.WithCancelCause(t.Context())
		moving := q.startWait(hold, time.Hour, time.Hour)
		resting := q.startWait(hold, time.Hour, 0)
		end(session.ErrEnded)
		for _, result := range []<-chan waitResult{moving, resting} {
			if got := <-result; got.parked || !got.returned {
				t.Errorf("got %+v", got)
			}
		}
		if !q.delayer.dependency.Status().Up {
			t.Errorf("status %+v", q.delayer.dependency.Status())
		}
	})
}

func TestWaitSteps(t *testing.T) {
	s := time.Second
	for name, tt := range map[string]struct {
		ladder config.Ladder
		hold   time.Duration
		want   []time.Duration
	}{
		"the default":        {config.Ladder{s, 5 * s, 30 * s, 120 * s, 600 * s}, 5 * s, []time.Duration{5 * s, 30 * s, 120 * s, 600 * s}},
		"any order, repeats": {config.Ladder{60 * s, 31 * s, 60 * s}, 5 * s, []time.Duration{5 * s, 30 * s, 31 * s, 60 * s}},
		"nothing longer":     {config.Ladder{s}, 5 * s, []time.Duration{5 * s, 30 * s}},
		"few and long":       {config.Ladder{s, 3600 * s}, 5 * s, []time.Duration{5 * s, 30 * s, 3600 * s}},
		"a long hold":        {config.Ladder{s}, 60 * s, []time.Duration{30 * s, 60 * s}},
		"hold is a step":     {config.Ladder{5 * s, 30 * s}, 5 * s, []time.Duration{5 * s, 30 * s}},
	} {
		if diff := cmp.Diff(tt.want, config.WaitSteps(tt.ladder, tt.hold)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
	q := &delayer{cfg: &config.Queue{}, steps: []time.Duration{5 * s, 30 * s, 120 * s}}
	q.cfg.Retry.Hold = 5 * s // a step for what makes room, not for a pause
	for pause, want := range map[time.Duration]time.Duration{
		0: 0, 6 * s: 0, 29 * s: 0, 31 * s: 30 * s, 120 * s: 120 * s, time.Hour: 120 * s, // never later than asked
	} {
		if got := q.stepFor(pause); got != want {
			t.Errorf("step for %v is %v, want %v", pause, got, want)
		}
	}
}

// TestALetterPutBackIsWhatItWas also holds an ID made by hash, which covers exchange and routing key.
func TestALetterPutBackIsWhatItWas(t *testing.T) {
	q := &Queue{cfg: &config.Queue{Name: "orders"}}
	before := broker.Delivery{Exchange: "ex", RoutingKey: "rk", Body: []byte("b")}
	sent, _ := ComposeDeadLetter("orders", &before, DeadLetterInfo{DeadID: "0011223344556677"}, headerRoom)
	back := broker.Delivery{Headers: sent.Headers, RoutingKey: "orders", Body: sent.Body}
	RestoreRedriven(q.cfg.Name, &back)
	if got, want := id.Hash(republish.Envelope(&back)), id.Hash(republish.Envelope(&before)); got != want {
		t.Errorf("the ID became %v, was %v", got, want)
	}
	other := &Queue{cfg: &config.Queue{Name: "other"}}
	moved := broker.Delivery{Headers: sent.Headers, RoutingKey: "other"}
	RestoreRedriven(other.cfg.Name, &moved)
	if moved.RoutingKey != "other" {
		t.Error("a letter moved to another queue keeps that queue's routing key")
	}
}
