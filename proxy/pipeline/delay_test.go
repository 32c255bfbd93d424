package pipeline

import (
	"testing"
	"time"

	"rabbitonce/dedup/id"
	"rabbitonce/proxy/broker"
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

// TestALetterPutBackIsWhatItWas also holds an ID made by hash, which covers exchange and routing key.
func TestALetterPutBackIsWhatItWas(t *testing.T) {
	before := broker.Delivery{Exchange: "ex", RoutingKey: "rk", Body: []byte("b")}
	sent, _ := ComposeDeadLetter("orders", &before, DeadLetterInfo{DeadID: "0011223344556677"}, headerRoom)
	back := broker.Delivery{Headers: sent.Headers, RoutingKey: "orders", Body: sent.Body}
	RestoreRedriven("orders", &back)
	if got, want := id.Hash(republish.Envelope(&back)), id.Hash(republish.Envelope(&before)); got != want {
		t.Errorf("the ID became %v, was %v", got, want)
	}
	moved := broker.Delivery{Headers: sent.Headers, RoutingKey: "other"}
	RestoreRedriven("other", &moved)
	if moved.RoutingKey != "other" {
		t.Error("a letter moved to another queue keeps that queue's routing key")
	}
}
