package pipeline

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	amqp "github.com/rabbitmq/amqp091-go"
	"pgregory.net/rapid"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/session"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/republish"
)

// TestKeyQueues joins and leaves in any order: in each line the earliest place that has not left has its turn and no other
// has, and a line that all have left is gone.
func TestKeyQueues(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l := newKeyQueues()
		lines := map[string][]*ticket{} // those that have not left, in order
		for range rapid.IntRange(1, 60).Draw(t, "steps") {
			name := rapid.SampledFrom([]string{"", "a", "b"}).Draw(t, "line")
			if line := lines[name]; len(line) > 0 && rapid.Bool().Draw(t, "leave") {
				i := rapid.IntRange(0, len(line)-1).Draw(t, "place")
				line[i].leave()
				if rapid.Bool().Draw(t, "twice") {
					line[i].leave()
				}
				lines[name] = append(line[:i:i], line[i+1:]...)
			} else {
				lines[name] = append(line, l.join(name))
			}
			busy := 0
			for name, line := range lines {
				if len(line) > 0 {
					busy++
				}
				for i, p := range line {
					if hasTurn(p) != (i == 0) {
						t.Fatalf("place %d of %d in line %q: turn %t", i, len(line), name, hasTurn(p))
					}
				}
			}
			if len(l.all) != busy {
				t.Fatalf("%d lines are kept, %d are in use", len(l.all), busy)
			}
		}
	})
}

func hasTurn(p *ticket) bool {
	select {
	case <-p.turn:
		return true
	default:
		return false
	}
}

func lines(l *keyQueues) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.all)
}

func TestLaneOfADelivery(t *testing.T) {
	letter := amqp.Table{
		republish.HeaderPrefix + "dead-id": "d", republish.HeaderPrefix + "queue": "orders", republish.HeaderPrefix + "exchange": "shop", republish.HeaderPrefix + "routing-key": "order.created",
	}
	plain := &broker.Delivery{Exchange: "shop", RoutingKey: "order.created", Body: []byte("x")}
	for name, tt := range map[string]struct {
		ordering string
		one, two *broker.Delivery
		same     bool
	}{
		"queue":                      {"queue", &broker.Delivery{MessageId: "a"}, &broker.Delivery{MessageId: "b"}, true},
		"same key":                   {"key:correlation-id", &broker.Delivery{MessageId: "a", CorrelationId: "k"}, &broker.Delivery{MessageId: "b", CorrelationId: "k"}, true},
		"other key":                  {"key:correlation-id", &broker.Delivery{CorrelationId: "k"}, &broker.Delivery{CorrelationId: "K"}, false},
		"number or text":             {"key:header:n", &broker.Delivery{Headers: amqp.Table{"n": int32(7)}}, &broker.Delivery{Headers: amqp.Table{"n": "7"}}, true},
		"without a key":              {"key:header:n", &broker.Delivery{Headers: amqp.Table{"n": " "}}, &broker.Delivery{}, true},
		"with and without a key":     {"key:header:n", &broker.Delivery{Headers: amqp.Table{"n": "x"}}, &broker.Delivery{}, false},
		"pointer":                    {"key:json:/c", &broker.Delivery{Body: []byte(`{"c":"1","d":2}`)}, &broker.Delivery{Body: []byte(`{"c":"1"}`)}, true},
		"a dead letter put back":     {"key:hash", plain, &broker.Delivery{RoutingKey: "orders", Headers: letter, Body: []byte("x")}, true},
		"another body":               {"key:hash", plain, &broker.Delivery{Exchange: "shop", RoutingKey: "order.created", Body: []byte("y")}, false},
		"back from a wait queue":     {"key:hash", plain, &broker.Delivery{RoutingKey: "orders", Headers: republish.DelayedCopy(plain, time.Now()).Headers, Body: []byte("x")}, true},
		"not back from a wait queue": {"key:hash", plain, &broker.Delivery{RoutingKey: "orders", Body: []byte("x")}, false},
	} {
		t.Run(name, func(t *testing.T) {
			ordering, err := config.ParseOrdering(tt.ordering)
			if err != nil {
				t.Fatal(err)
			}
			q := &Queue{cfg: &config.Queue{Name: "orders", Ordering: ordering}}
			q.restore(tt.one)
			q.restore(tt.two)
			if one, two := q.orderingKey(tt.one), q.orderingKey(tt.two); (one == two) != tt.same {
				t.Errorf("lanes %q and %q, want the same: %t", one, two, tt.same)
			}
		})
	}
}

// TestStrictOrder: attempts of one message follow each other, and nothing comes in between or at the same time. Waits
// longer than RETRY_HOLD stay here.
func TestStrictOrder(t *testing.T) {
	j := &fakeService{}
	b := newBench(t, j, "ORDERING=queue", "RETRY_HOLD=1ms", "RETRY_BACKOFF=5ms", "PREFETCH=200", "FORWARD_TIMEOUT=1s")
	const n = 100
	var want []string
	for i := range n {
		id, codes := fmt.Sprintf("m%d", i), "200"
		want = append(want, id+" 1")
		switch {
		case i%10 == 3:
			codes = "500 503 200"
			want = append(want, id+" 2", id+" 3")
		case i%25 == 7:
			id, codes = fmt.Sprintf("m%d", i-1), "200" // a copy
			want = want[:len(want)-1]
		}
		b.deliver(uint64(i+1), id, codes)
	}
	for tag, verb := range b.settled(t, n) {
		if verb != "ack" {
			t.Errorf("delivery %d: %s", tag, verb)
		}
	}
	if diff := cmp.Diff(want, j.seen()); diff != "" {
		t.Errorf("requests (-want +got):\n%s", diff)
	}
	if j.most != 1 {
		t.Errorf("%d requests at once", j.most)
	}
	waitUntil(t, func() bool { return lines(b.queue.order) == 0 })
}

// TestKeysInParallel: one blocked key stops no other, and its own messages wait.
func TestKeysInParallel(t *testing.T) {
	gate := make(chan struct{})
	j := &fakeService{gates: map[string]chan struct{}{"a1": gate}}
	b := newBench(t, j, "ORDERING=key:correlation-id")
	tag := uint64(0)
	send := func(key, id, codes string) {
		tag++
		b.queue.receive(b.abortCtx, b.drainCtx, b.session, &broker.Delivery{DeliveryTag: tag, MessageId: id, CorrelationId: key, Body: []byte(codes), RoutingKey: "orders"})
	}
	send("a", "a1", "200")
	send("a", "a2", "200")
	send("b", "b1", "500 200")
	send("b", "b2", "200")
	for tag, verb := range b.settled(t, 2) {
		if tag != 3 && tag != 4 || verb != "ack" {
			t.Errorf("delivery %d: %s", tag, verb)
		}
	}
	close(gate)
	b.settled(t, 2)
	for key, want := range map[string][]string{"a": {"a1 1", "a2 1"}, "b": {"b1 1", "b1 2", "b2 1"}} {
		got := slices.DeleteFunc(j.seen(), func(call string) bool { return !strings.HasPrefix(call, key) })
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("requests of key %s (-want +got):\n%s", key, diff)
		}
	}
}

// TestADrainEndsTheLine: what is in a POST finishes; what stands behind it begins no more, and is left to the channel.
func TestADrainEndsTheLine(t *testing.T) {
	gate := make(chan struct{})
	j := &fakeService{gates: map[string]chan struct{}{"m1": gate}}
	b := newBench(t, j, "ORDERING=queue")
	b.deliver(1, "m1", "200")
	b.deliver(2, "m2", "200")
	b.deliver(3, "m3", "200")
	waitUntil(t, func() bool { return len(j.seen()) == 1 && b.queue.delayer.waiting.Load() == 2 })
	b.drain(ErrDraining)
	got := b.settled(t, 2)
	close(gate)
	for tag, verb := range b.settled(t, 1) {
		got[tag] = verb
	}
	if diff := cmp.Diff(map[uint64]string{1: "ack", 2: "back", 3: "back"}, got); diff != "" {
		t.Errorf("settled (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff([]string{"m1 1"}, j.seen()); diff != "" {
		t.Errorf("requests (-want +got):\n%s", diff)
	}
}

// Catches: the age of a message that comes back from a wait queue forgotten, so that RETRY_MAX_AGE never ends it.
func TestTheAgeOfAMessageSurvivesOrdering(t *testing.T) {
	for _, ordering := range []string{"none", "queue", "key:header:n"} {
		j := &fakeService{}
		b := newBench(t, j, "ORDERING="+ordering, "DEDUP_ON_MISSING_ID=forward", "RETRY_MAX_AGE=1m", "DEDUP_RETENTION=1h")
		b.setPublisher(newFakePublisher())
		back := republish.DelayedCopy(&broker.Delivery{Body: []byte("503 200"), Headers: amqp.Table{"n": int32(1)}}, time.Now().Add(-time.Hour))
		b.queue.receive(b.abortCtx, b.drainCtx, b.session, &broker.Delivery{DeliveryTag: 1, Headers: back.Headers, Body: back.Body})
		b.settled(t, 1)
		if diff := cmp.Diff([]string{" 1 flagged"}, j.seen()); diff != "" {
			t.Errorf("ORDERING=%s: requests of a message of an hour ago (-want +got):\n%s", ordering, diff)
		}
	}
}

func TestDuplicatesTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newKeyLocks()
		inside, most := 0, 0
		for range 5 {
			go func() {
				if err := c.lock(t.Context(), "k"); err != nil {
					t.Error(err)
					return
				}
				inside++
				most = max(most, inside)
				time.Sleep(time.Second)
				inside--
				c.unlock("k")
			}()
		}
		synctest.Wait()
		began := time.Now()
		if err := c.lock(t.Context(), "other"); err != nil || time.Since(began) != 0 {
			t.Errorf("another key waits: %v, %v", time.Since(began), err)
		}
		time.Sleep(time.Minute)
		synctest.Wait()
		if most != 1 || len(c.keys) != 1 {
			t.Errorf("%d copies at once, keys %v", most, c.keys)
		}
	})
}

func TestDuplicatesWaitEndsWithItsContext(t *testing.T) {
	c := newKeyLocks()
	_ = c.lock(t.Context(), "k")
	ctx, stop := context.WithCancelCause(t.Context())
	stop(session.ErrEnded)
	if err := c.lock(ctx, "k"); !errors.Is(err, session.ErrEnded) {
		t.Errorf("got %v", err)
	}
}
