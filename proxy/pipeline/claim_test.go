package pipeline

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rabbitonce/dedup"
)

// A dead letter that cannot be published does not block other messages.
func TestLetterHoldsNoSlot(t *testing.T) {
	j := &fakeService{}
	b := newBench(t, j, "FORWARD_CONCURRENCY=1") // there is no broker to publish to
	b.deliver(1, "", "no ID")
	waitUntil(t, func() bool { return !b.queue.deadLetters.dependency.Status().Up })
	b.deliver(2, "good", "200")
	if got := b.settled(t, 1)[2]; got != "ack" {
		t.Errorf("settled by %q", got)
	}
	b.drain(ErrDraining)
}

// A message that is claimed ahead of its request counts as waiting, both in the metric and when deciding whether a hung
// service blocks anything.
func TestClaimedAheadWaits(t *testing.T) {
	answer := make(chan struct{})
	b := newBench(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-answer }), "FORWARD_CONCURRENCY=4", "FORWARD_TIMEOUT=20s")
	defer close(answer)
	for range 10 {
		b.queue.limiter.RecordSuccess()
	}
	for tag := range uint64(5) {
		b.deliver(tag+1, fmt.Sprint("m", tag), "x")
	}
	waitUntil(t, func() bool {
		claimed := 0
		for tag := range 5 {
			if b.record(t, fmt.Sprint("m", tag)).State == dedup.StateProcessing {
				claimed++
			}
		}
		return claimed == 5 && len(b.queue.Requests().List()) == 4 && b.queue.delayer.waiting.Load() == 1
	})
}

// FORWARD_RATE is about requests: a copy that is only acknowledged takes none of it.
func TestRateIsOfRequests(t *testing.T) {
	j := &fakeService{}
	b := newBench(t, j, "FORWARD_RATE=1")
	b.deliver(1, "m", "200")
	b.settled(t, 1)
	began := time.Now()
	for tag := range uint64(20) {
		b.deliver(2+tag, "m", "200")
	}
	b.settled(t, 20)
	if took := time.Since(began); took > 5*time.Second {
		t.Errorf("20 copies took %v", took)
	}
}

// A lookup that takes long does not keep the turn that other messages wait for.
func TestRateGoesOnDuringALookup(t *testing.T) {
	asked, answer := make(chan struct{}, 10), make(chan struct{})
	answered := sync.OnceFunc(func() { close(answer) })
	defer answered()
	j := &fakeService{}
	b := newBench(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Method == http.MethodPost:
			j.ServeHTTP(w, r)
			return
		case strings.HasPrefix(r.URL.Path, "/of/m"):
			asked <- struct{}{}
			<-answer
		}
		w.WriteHeader(http.StatusNotFound)
	}), "FORWARD_RATE=100", "FORWARD_ON_UNKNOWN=lookup", "FORWARD_TIMEOUT=200ms", "FORWARD_LOOKUP_URL=http://SERVICE/of/{id}")
	b.deliver(1, "m", "502 200")
	<-asked
	b.deliver(2, "other", "200")
	if got := b.settled(t, 1)[2]; got != "ack" {
		t.Errorf("settled by %q while the service is asked about another message", got)
	}
	answered()
	if got := b.settled(t, 1)[1]; got != "ack" {
		t.Errorf("settled by %q", got)
	}
}

// Without a claim nothing is recorded that a lookup could clear up: the message must not be sent for ever.
func TestUnclaimedUnderLookupEnds(t *testing.T) {
	var posts atomic.Int32
	b := newBench(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			posts.Add(1)
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		w.WriteHeader(http.StatusNotFound)
	}), "DEDUP_ON_MISSING_ID=forward", "FORWARD_ON_UNKNOWN=lookup", "FORWARD_TIMEOUT=20ms", "FORWARD_LOOKUP_URL=http://SERVICE/of/{id}")
	b.deliver(1, "", "x")
	waitUntil(t, func() bool { return !b.queue.deadLetters.dependency.Status().Up }) // there is no broker to publish to
	if n := posts.Load(); n != 1 {
		t.Errorf("%d requests, want 1", n)
	}
	b.drain(ErrDraining)
}

// The store's gate closes while the service is asked: the claim under which it was asked must not live on.
func TestLookupLeavesNoClaimBehind(t *testing.T) {
	statuses := []int{http.StatusBadGateway, http.StatusInternalServerError, http.StatusOK}
	var posts atomic.Int32
	var b *bench
	b = newBench(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Method == http.MethodPost:
			w.WriteHeader(statuses[min(int(posts.Add(1)), len(statuses))-1])
			return
		case strings.HasPrefix(r.URL.Path, "/of/m"):
			b.queue.recorder.gate.Close(errors.New("another delivery's claim timed out"))
		}
		w.WriteHeader(http.StatusNotFound)
	}), "DEDUP_ON_STORE_DOWN=forward", "FORWARD_ON_UNKNOWN=lookup", "FORWARD_TIMEOUT=200ms", "RETRY_MAX_ATTEMPTS=10", "FORWARD_LOOKUP_URL=http://SERVICE/of/{id}")
	b.deliver(1, "m", "x")
	if got := b.settled(t, 1)[1]; got != "ack" || posts.Load() != 3 {
		t.Errorf("settled by %q after %d requests", got, posts.Load())
	}
}

// A lookup that was cut off says nothing of the message.
func TestLookupCutOffIsNoAnswer(t *testing.T) {
	asked := make(chan struct{}, 100)
	b := newBench(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Method == http.MethodPost:
			w.WriteHeader(http.StatusBadGateway)
		case strings.HasPrefix(r.URL.Path, "/of/m"):
			asked <- struct{}{}
			<-r.Context().Done()
		default:
			w.WriteHeader(http.StatusNotFound)
		}
	}), "FORWARD_ON_UNKNOWN=lookup", "FORWARD_TIMEOUT=200ms", "RETRY_MAX_AGE=1s", "FORWARD_LOOKUP_URL=http://SERVICE/of/{id}")
	b.deliver(1, "m", "x")
	<-asked
	b.drain(ErrDraining)
	b.abort(ErrGraceOver)
	b.settled(t, 1)
	if rec := b.record(t, "m"); rec.State == dedup.StateDead || !rec.EverUnknown {
		t.Errorf("the record is %v, ever unknown %t", rec.State, rec.EverUnknown)
	}
}

// A request that cannot be made is known by its advice, and counts as a dead letter without a request.
func TestNoRequestAdvice(t *testing.T) {
	b := newBench(t, &fakeService{}, "FORWARD_BODY=json:/message", "FORWARD_BRAKE_AFTER=20")
	b.queue.limiter.RecordSuccess()
	for tag := range uint64(3) {
		b.deliver(tag+1, fmt.Sprint("m", tag), `{"data":1}`)
	}
	waitUntil(t, func() bool { return b.queue.limiter.Brake() != nil })
	if hint := b.queue.limiter.Brake().Hint; !strings.Contains(hint, "FORWARD_BODY") {
		t.Errorf("hint: %s", hint)
	}
	b.drain(ErrDraining)
}

// TestClaimsAhead: more messages than there may be requests are claimed, so that theirs can follow at once; they are given back
// unused when the queue is drained.
func TestClaimsAhead(t *testing.T) {
	for _, c := range []struct {
		onUnknown string
		claimed   int
	}{{"retry", 7}, {"deadletter", 4}} { // a kill turns each claim into a dead letter there
		t.Run(c.onUnknown, func(t *testing.T) {
			held := make(chan struct{})
			j := &fakeService{gates: map[string]chan struct{}{}}
			ids := []string{"a", "b", "c", "d", "e", "f", "g", "h"}
			for _, id := range ids {
				j.gates[id] = held
			}
			b := newBench(t, j, "FORWARD_CONCURRENCY=4", "FORWARD_ON_UNKNOWN="+c.onUnknown, "FORWARD_BRAKE_AFTER=0")
			b.warmUp(t)
			for i, id := range ids {
				b.deliver(uint64(i+1), id, "200")
			}
			claimed := func() (n int) {
				for _, id := range ids {
					if b.record(t, id).State == dedup.StateProcessing {
						n++
					}
				}
				return n
			}
			waitUntil(t, func() bool { return claimed() == c.claimed && len(j.seen()) == warmth+4 })
			b.drain(ErrDraining)
			b.settled(t, 4)
			if n := claimed(); n != 4 {
				t.Errorf("%d are claimed after the others went back", n)
			}
			close(held)
			b.settled(t, 4)
			if n := len(j.seen()) - warmth; n != 4 || j.most != 4 {
				t.Errorf("%d requests, %d at once", n, j.most)
			}
		})
	}
}

// TestAWaitMakesTheClaimAnew: a request never outlasts the deadline that its record states, however long its claim has waited.
func TestAWaitMakesTheClaimAnew(t *testing.T) {
	held, late := make(chan struct{}), make(chan struct{})
	j := &fakeService{gates: map[string]chan struct{}{"late": late}}
	ids := []string{"a", "b", "c", "d"}
	for _, id := range ids {
		j.gates[id] = held
	}
	b := newBench(t, j, "FORWARD_CONCURRENCY=4", "FORWARD_TIMEOUT=5s")
	b.warmUp(t)
	for i, id := range ids {
		b.deliver(uint64(i+1), id, "200")
	}
	waitUntil(t, func() bool { return len(b.queue.Requests().List()) == 4 })
	b.deliver(5, "late", "200")
	waitUntil(t, func() bool { return b.record(t, "late").State == dedup.StateProcessing })
	first := b.record(t, "late").Deadline
	time.Sleep(claimSlack + 100*time.Millisecond)
	close(held)
	waitUntil(t, func() bool { return len(j.seen()) == warmth+5 })
	if got := b.record(t, "late"); got.Attempts != 1 || got.Deadline.Sub(first) < claimSlack {
		t.Errorf("attempt %d, and its deadline moved by %v", got.Attempts, got.Deadline.Sub(first))
	}
	close(late)
	b.settled(t, 5)
}

// TestBrakeHoldsBackWhoIsClaimed: it was claimed while all went well.
func TestBrakeHoldsBackWhoIsClaimed(t *testing.T) {
	held := make(chan struct{})
	j := &fakeService{gates: map[string]chan struct{}{}}
	ids := []string{"a", "b", "c", "d", "e"}
	for _, id := range ids {
		j.gates[id] = held
	}
	b := newBench(t, j, "FORWARD_CONCURRENCY=4", "FORWARD_BRAKE_AFTER=1")
	b.warmUp(t)
	for i, id := range ids {
		b.deliver(uint64(i+1), id, "500")
	}
	waitUntil(t, func() bool {
		return len(j.seen()) == warmth+4 && len(b.queue.Requests().List()) == 4 && b.processing(t, ids) == 5
	})
	close(held)
	waitUntil(t, func() bool { return b.processing(t, ids) == 0 })
	if n := len(j.seen()) - warmth; n != 4 {
		t.Errorf("%d requests while the brake was on", n)
	}
	b.drain(ErrDraining)
	b.settled(t, 5)
}

// warmth is how many messages warmUp sends.
const warmth = 8

// warmUp has so many messages done that all slots are handed out.
func (b *bench) warmUp(t *testing.T) {
	t.Helper()
	for i := range uint64(warmth) {
		b.deliver(100+i, fmt.Sprint("warm-", i), "200")
	}
	b.settled(t, warmth)
}
