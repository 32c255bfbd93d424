package pipeline

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"rabbitonce/dedup"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/publish"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/internal/kit/configtest"
	"rabbitonce/proxy/republish"
)

// refusalBench is a queue in virtual time whose dead-letter queue refuses. It remembers what the broker accepted.
type refusalBench struct {
	*fakePublisher
	t *testing.T
	q *Queue

	mu       sync.Mutex
	accepted map[string][]broker.Publishing // by queue
}

func newRefusalBench(t *testing.T, settings ...string) *refusalBench {
	b := &refusalBench{fakePublisher: newFakePublisher(), t: t, accepted: map[string][]broker.Publishing{}}
	b.refuse("orders.dead")
	cfg := configtest.Load(t, configtest.Env(settings...))
	log, metrics, store := slog.New(slog.DiscardHandler), NewMetrics(nil, ""), dedup.NewMemory()
	gate := flow.NewGate(flow.NewDependency("store", log, metrics.StoreUp), func(context.Context) error { return nil })
	q, err := NewQueue(&Shared{Cfg: cfg, Log: log, Publisher: b, Store: store, Holder: dedup.NewHolder(), StoreGate: gate}, cfg.Queues[0], metrics)
	if err != nil {
		t.Fatal(err)
	}
	b.q = q
	go gate.Run(t.Context())
	go func() { _ = store.Run(t.Context()) }()
	t.Cleanup(q.Close)
	synctest.Wait()
	return b
}

func (b *refusalBench) refuse(queue string) {
	b.answer(queue, func() error { return publish.ErrNacked })
}

func (b *refusalBench) Publish(ctx context.Context, to broker.Destination, msg broker.Publishing) error {
	err := b.fakePublisher.Publish(ctx, to, msg)
	if err == nil {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.accepted[to.Queue] = append(b.accepted[to.Queue], msg)
	}
	return err
}

// take empties a queue.
func (b *refusalBench) take(queue string) []broker.Publishing {
	b.mu.Lock()
	defer b.mu.Unlock()
	defer delete(b.accepted, queue)
	return b.accepted[queue]
}

func (b *refusalBench) arrive(p broker.Publishing) *message {
	d := &broker.Delivery{MessageId: p.MessageId, Body: p.Body, Headers: maps.Clone(p.Headers), Expiration: p.Expiration, RoutingKey: "order.paid"}
	a := arrival{delivery: d, received: time.Now(), expiry: expiryOf(d, b.q.limits().MessageTTL)}
	a.firstSeen, _ = b.q.restore(d)
	if b.q.order != nil {
		a.ticket = b.q.issueTicket(b.t.Context(), d)
	}
	m := b.q.identify(a)
	m.entering = false
	return m
}

func (b *refusalBench) start(step func() result) <-chan result {
	ended := make(chan result, 1)
	go func() { ended <- step() }()
	synctest.Wait()
	return ended
}

func (b *refusalBench) publish(m *message, info DeadLetterInfo) <-chan result {
	return b.start(func() result { return b.q.deadLetters.publish(b.t.Context(), m, info) })
}

func (b *refusalBench) admit(m *message) <-chan result {
	return b.start(func() result { return b.q.admit(b.t.Context(), m) })
}

var rejection = DeadLetterInfo{Reason: dedup.ReasonRejected, DeadID: "0011223344556677", Attempts: 2, Status: 422, Response: []byte("no\xff")}

func TestRefusedLettersLeaveHalfThePrefetchFree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newRefusalBench(t, "PREFETCH=16")
		for i := range 16 {
			b.publish(b.arrive(broker.Publishing{MessageId: fmt.Sprint(i)}), rejection)
		}
		for _, then := range []struct {
			after time.Duration
			moved int
		}{{b.q.cfg.Retry.Hold - time.Second, 0}, {time.Minute, 8}} {
			time.Sleep(then.after)
			if got := len(b.take("orders.wait.30s")); got != then.moved {
				t.Errorf("%d moved after %v, want %d", got, then.after, then.moved)
			}
		}
		late := b.publish(b.arrive(broker.Publishing{MessageId: "late"}), rejection)
		if got := len(b.take("orders.wait.30s")); got != 1 || len(late) != 0 {
			t.Errorf("%d moved for one more, want an older one at once", got)
		}
		time.Sleep(maxLocalWait + time.Minute)
		if got := len(b.take("orders.wait.2m")); got != 8 {
			t.Errorf("%d of the other 8 moved before the consumer timeout", got)
		}
	})
}

// After rounds through wait queues and without any record, the message gets no turn, and its dead letter says what it would have at once.
func TestARefusedLetterKeepsItsStory(t *testing.T) {
	for name, c := range map[string]struct {
		id, setting string
		info        DeadLetterInfo
		clears      string
	}{
		"rejected":   {"m", "ORDERING=none", rejection, rejection.DeadID},
		"ordered":    {"m", "ORDERING=queue", rejection, rejection.DeadID},
		"ID by hash": {"", "DEDUP_ON_MISSING_ID=hash", rejection, rejection.DeadID},
		"unknown":    {"m", "ORDERING=none", DeadLetterInfo{Reason: dedup.ReasonUnknownOutcome, DeadID: rejection.DeadID, Problem: "EOF", keepRecord: true}, ""},
		"conflict":   {"m", "ORDERING=none", DeadLetterInfo{Reason: dedup.ReasonConflict, Problem: "another body"}, ""},
		"missing ID": {"", "ORDERING=none", DeadLetterInfo{Reason: dedup.ReasonMissingID, Problem: "no ID"}, ""},
		"unclaimed":  {"", "DEDUP_ON_MISSING_ID=forward", DeadLetterInfo{Reason: dedup.ReasonRejected, Attempts: 1, Status: 400, keepRecord: true}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newRefusalBench(t, c.setting)
				m := b.arrive(broker.Publishing{MessageId: c.id, Body: []byte("body"), Expiration: "1000", Headers: broker.Table{"a": int32(1)}})
				c.info.FirstSeen = time.Now().Add(-time.Minute)
				want, _ := ComposeDeadLetter("orders", m.Delivery, c.info, headerRoom)
				ended, rounds := b.publish(m, c.info), 0
				for began := time.Now(); time.Since(began) < time.Hour; rounds++ {
					if r := <-ended; r.disposition != dispositionDelayed || r.clearDeadID != "" {
						t.Fatalf("round %d: %+v", rounds, r)
					}
					if rounds == 0 && time.Since(began) > time.Minute {
						t.Errorf("a message that can expire stayed for %v", time.Since(began))
					}
					ended = b.bringBack()
				}
				b.answer("orders.dead", nil)
				if r := <-ended; r.disposition != dispositionDead || r.clearDeadID != c.clears {
					t.Fatalf("in the end: %+v", r)
				}
				letters := b.take("orders.dead")
				want.Headers["x-rabbitonce-dead-at"] = republish.FormatTime(time.Now())
				if diff := cmp.Diff([]broker.Publishing{want}, letters); diff != "" {
					t.Errorf("dead letters (-want +got):\n%s", diff)
				}
			})
		})
	}
}

// bringBack admits the one message that is in a wait queue, after its time there.
func (b *refusalBench) bringBack() <-chan result {
	for _, wait := range broker.WaitQueues(b.q.cfg) {
		if copies := b.take(wait.Queue); len(copies) == 1 {
			time.Sleep(time.Duration(wait.Arguments["x-message-ttl"].(int64)) * time.Millisecond)
			return b.admit(b.arrive(copies[0]))
		}
	}
	b.t.Fatal("no wait queue of this queue has the message")
	return nil
}

// Without a wait queue the message stays, its record outlives the retention, and its successor starts.
func TestALetterThatNoQueueAccepts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newRefusalBench(t, "ORDERING=queue", "DEDUP_RETENTION=1h", "RETRY_MAX_AGE=30m")
		b.refuse("orders.wait.30s")
		m, recorder := b.arrive(broker.Publishing{MessageId: "m"}), b.q.recorder
		claim, err := recorder.store.Claim(t.Context(), recorder.newClaimRequest(m))
		if err != nil {
			t.Fatal(err)
		}
		ended := b.start(func() result {
			return b.q.deadLetters.recordAndPublish(t.Context(), t.Context(), m, claim, dedup.ReasonMaxAge, nil)
		})
		next := b.admit(b.arrive(broker.Publishing{MessageId: "next"}))
		if time.Sleep(b.q.cfg.Retry.Hold - time.Second); len(next) != 0 {
			t.Error("the successor started during a hiccup")
		}
		time.Sleep(3 * time.Hour)
		if len(ended) != 0 || len(next) != 1 {
			t.Fatalf("settled: %t, successor started: %t", len(ended) > 0, len(next) > 0)
		}
		if again, err := recorder.store.Claim(t.Context(), recorder.newClaimRequest(m)); err != nil || again.Verdict != dedup.Dead {
			t.Errorf("a redelivery gets %v, %v", again.Verdict, err)
		}
		if s := b.q.Status(); s.DeadLetters.Up || s.WaitQueues.Up {
			t.Errorf("dead letters %+v, wait queues %+v", s.DeadLetters, s.WaitQueues)
		}
		b.answer("orders.wait.30s", nil)
		if r := <-ended; r.disposition != dispositionDelayed {
			t.Errorf("once the wait queue accepts: %+v", r)
		}
	})
}

// The copy may return to another replica, and this one then has no dead letter that could succeed.
func TestARefusalIsNotReportedForEver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newRefusalBench(t, "PREFETCH=1", "FORWARD_CONCURRENCY=1")
		<-b.publish(b.arrive(broker.Publishing{MessageId: "m"}), rejection)
		if time.Sleep(config.ReturnStep); b.q.Status().DeadLetters.Up {
			t.Error("up while the message is in its wait queue")
		}
		if time.Sleep(time.Hour); !b.q.Status().DeadLetters.Up {
			t.Error("still down")
		}
	})
}

// An older replica leaves the verdict in the dead letter that it publishes.
func TestAVerdictEndsWithARedrive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newRefusalBench(t)
		m := b.arrive(broker.Publishing{MessageId: "m"})
		m.setVerdict(rejection)
		time.Sleep(time.Minute)
		for name, p := range map[string]broker.Publishing{
			"redriven":   republish.ReadDeadLetter(m.Delivery, republish.Identifier(b.q.cfg.Dedup)).Redriven(),
			"shovelled":  {MessageId: "m", Headers: m.Headers},
			"unreadable": {MessageId: "m", Headers: broker.Table{verdictHeader: "{"}},
			"not a text": {MessageId: "m", Headers: broker.Table{verdictHeader: int32(1)}},
		} {
			back := b.arrive(p)
			if back.Headers[verdictHeader] == nil {
				t.Fatalf("%s: the header is gone already", name)
			}
			if r := <-b.admit(back); r.final || back.Headers[verdictHeader] != nil {
				t.Errorf("%s: %+v with the headers %v", name, r, back.Headers)
			}
		}
	})
}
