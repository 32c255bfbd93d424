package broker

import (
	"context"
	"runtime"
	"testing"
	"testing/synctest"
	"time"
)

const mib = 1 << 20

func take(s *bodyStore, size int64) []byte { return s.memory.allocate(s, size, size) }

func TestMemoryCountsABodyWhileItIsInUse(t *testing.T) {
	m := NewMemory(2*mib, 1)
	a, b := newBodyStore(m), newBodyStore(m)
	first := take(a, mib)
	if first == nil || take(a, mib/2) != nil {
		t.Fatal("want room for the first body only")
	}
	runtime.KeepAlive(first)
	if !m.reserve(b, mib) {
		t.Fatal("no room after the body was dropped")
	}
	m.use(b)
	if take(a, mib/2) != nil || take(b, mib) == nil || m.IsShort() {
		t.Error("want the room to go to the queue that reserved it, which ends the reservation")
	}
}

func TestAFullSharedPartLeavesOtherQueuesOneBody(t *testing.T) {
	m := NewMemory(57*mib, 1)
	holder, a, b := newBodyStore(m), newBodyStore(m), newBodyStore(m)
	held := [][]byte{take(holder, 28*mib), take(a, 3*mib)}
	if held[1] == nil || take(a, mib) != nil || take(holder, mib) != nil {
		t.Error("want room only for the first body of another queue")
	}
	if take(b, 7*mib) != nil || take(b, 6*mib) == nil {
		t.Error("want all bodies together to stay within the largest one")
	}
	runtime.KeepAlive(held)
}

// Catches: a request that cannot be met and stops all large messages; one that is passed for ever.
func TestARequestHoldsUpOthersOnlyWhenThatHelps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := NewMemory(20*mib, 1)
		holder, waiter, other := newBodyStore(m), newBodyStore(m), newBodyStore(m)
		held := take(holder, 6*mib)
		if m.reserve(waiter, 8*mib) || !m.reserve(other, 3*mib) {
			t.Fatal("want room for the later and smaller request only")
		}
		m.use(other)
		later := take(other, 3*mib)
		runtime.KeepAlive(held)
		if m.reserve(waiter, 8*mib) || take(other, mib) != nil {
			t.Error("want no further body once the earlier ones are gone")
		}
		runtime.KeepAlive(later)
		if !m.reserve(waiter, 8*mib) {
			t.Error("no room in the end")
		}
	})
}

func TestOnlyTheLargerHoldersAreAskedForRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := NewMemory(20*mib, 1)
		much, little, waiter := take(newBodyStore(m), 6*mib), take(newBodyStore(m), mib), newBodyStore(m)
		m.reserve(waiter, 8*mib)
		early := m.IsWanted(much, time.Second)
		time.Sleep(time.Second)
		if early || !m.IsWanted(much, time.Second) || m.IsWanted(little, time.Second) || m.IsWanted(make([]byte, 100), time.Second) {
			t.Error("want only the large holder's body, and only after the wait")
		}
		if m.withdraw(waiter); m.IsWanted(much, time.Second) {
			t.Error("wanted without a request")
		}
	})
}

// Catches: a queue that goes on without room and so skips, wait after wait, messages that it has already returned.
func TestAQueueGoesOnOnlyIfThatSparesReturnedMessages(t *testing.T) {
	for name, c := range map[string]struct {
		returns, ahead        int
		ordered               bool
		goesOn, startsWithout bool
	}{
		"first delivery":             {goesOn: true, startsWithout: true},
		"returned once":              {returns: 1, goesOn: true},
		"returned twice":             {returns: 2},
		"other returned ones follow": {returns: 1, ahead: 1},
		"ordered":                    {ordered: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := NewMemory(20*mib, 1)
			held := take(newBodyStore(m), 6*mib)
			w := &window{store: newBodyStore(m), full: 8, requeued: c.ahead + 1}
			consumer := &Consumer{window: w, prefetch: w.full}
			d := &Delivery{Body: w.store.appendToken(nil, nil, 8*mib), Redelivered: c.returns > 0, Headers: Table{deliveryCountHeader: int64(c.returns)}}
			if consumer.AttachBody(d); !c.ordered {
				consumer.LowerPrefetch(d)
			}
			returns := func(wait func(context.Context) error) bool {
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				return wait(ctx) == nil
			}
			if got := returns(consumer.AwaitRoom); got != c.goesOn || consumer.GoesOn() != c.goesOn {
				t.Errorf("%s: goes on: %t", name, got)
			}
			if got := returns(w.awaitRoomForSession); got != c.startsWithout {
				t.Errorf("%s: the next session starts without room: %t", name, got)
			}
			runtime.KeepAlive(held)
			if !returns(w.awaitRoomForSession) || consumer.GoesOn() {
				t.Errorf("%s: still waits with room", name)
			}
		})
	}
}
