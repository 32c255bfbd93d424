package dedup

import (
	"context"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"rabbitonce/dedup/id"
)

const (
	lease    = 30 * time.Second
	deadline = 60 * time.Second
	keep     = time.Hour

	tick = 2 * replyTimeout // how much later than the server's clock its reckoning may be
)

var (
	payload      = id.FingerprintOf([]byte("the payload"))
	otherPayload = id.FingerprintOf([]byte("another payload"))
)

// claimInOneCall returns a granted claim that the store has not repeated. It repeats one after any closed connection, such as
// those to the Sentinels at its start, and the time of that second call differs from the record's.
func (b *bench) claimInOneCall() Claim {
	b.Helper()
	restorer := b.store.restorer
	if restorer == nil {
		return b.claim(Claimed)
	}

	for {
		known := restorer.disconnects.Load()
		c := b.claim(Claimed)
		if restorer.disconnects.Load() == known {
			return c
		}
		b.settled(b.store.Release(b.Context(), c.Lease))(Applied)
	}
}

func TestAFreshIDIsClaimed(t *testing.T) {
	eachStore(t, func(b *bench) {
		c := b.claimInOneCall()
		want := Record{
			State: StateProcessing, Attempts: 1, FirstClaimed: c.Now, Fingerprint: payload,
			LeaseUntil: c.Now.Add(lease), Deadline: c.Now.Add(deadline),
		}
		wantEqual(b, "claimed record", want, c.Record)
		b.same(want)
		if left := c.Lease.Left(); left <= 0 || left > lease {
			b.Errorf("lease left: %v", left)
		}
		if left := c.Lease.DeadlineLeft(); left <= lease || left > deadline {
			b.Errorf("deadline left: %v", left)
		}
	})
}

func TestAClaimIsSafeToRepeat(t *testing.T) {
	eachStore(t, func(b *bench) {
		request := b.request(NewToken())
		first := b.claimAs(request, Claimed)
		b.travel(20 * time.Second)
		again := b.claimAs(request, Claimed)
		b.counts(counters{State: StateProcessing, Attempts: 1})
		if again.Lease != first.Lease {
			b.Error("the repeat got another lease")
		}
		wantEqual(b, "the lease after the repeat", lease, again.Record.LeaseUntil.Sub(again.Now))
		wantEqual(b, "the deadline after the repeat", deadline, again.Record.Deadline.Sub(again.Now))
		// This also holds after the lease has expired, unless another claim took over.
		b.travel(2 * deadline)
		b.claimAs(request, Claimed)
		b.counts(counters{State: StateProcessing, Attempts: 1})
	})
}

func TestDoneIsDone(t *testing.T) {
	eachStore(t, func(b *bench) {
		c := b.claim(Claimed)
		b.succeed(201)
		b.counts(counters{State: StateDone, Attempts: 1})
		if r := b.record(); r.Status != 201 || !r.FirstClaimed.Equal(c.Record.FirstClaimed) || r.At.IsZero() {
			b.Errorf("done record: %+v", r)
		}
		done := b.record()
		b.claim(Done)
		b.succeed(200) // stays the first success
		b.same(done)
		b.wait(c.Lease, time.Second, WaitFailed, FoundDone)
		b.bury(c.Lease, NewDeadID(), false, FoundDone)
		b.release(c.Lease, FoundDone)
		b.same(done)
	})
}

func TestSuccessIsRecordedWhateverTheRecord(t *testing.T) {
	eachStore(t, func(b *bench) {
		for name, prepare := range map[string]func(*bench){
			"absent":  func(*bench) {},
			"waiting": func(b *bench) { b.wait(b.claim(Claimed).Lease, time.Hour, WaitUnknown, Applied) },
			"dead":    func(b *bench) { b.bury(b.claim(Claimed).Lease, NewDeadID(), true, Applied) },
			"taken over": func(b *bench) {
				b.claim(Claimed)
				b.travel(2 * deadline)
				b.claim(Claimed)
			},
		} {
			b.Run(name, func(t *testing.T) {
				b := &bench{T: t, store: b.store, key: testKey(t), raw: b.raw, put: b.put}
				prepare(b)
				before, found, err := recordOf(context.Background(), b.store, b.key)
				must(t, err)
				b.succeed(200)
				after := b.record()
				if !found {
					before = Record{Attempts: 1, FirstClaimed: after.At}
				}
				ignore := cmpopts.IgnoreFields(Record{}, "State", "At", "Status", "LeaseUntil", "Deadline", "NotBefore", "Reason", "DeadID", "Fingerprint")
				wantEqual(t, "record before and after", before, after, ignore)
				if after.Fingerprint != payload {
					t.Errorf("fingerprint %x", after.Fingerprint)
				}
				b.claim(Done)
			})
		}
	})
}

func TestOneAtATime(t *testing.T) {
	eachStore(t, func(b *bench) {
		first := b.claim(Claimed)
		before := b.record()
		busy := b.claim(Busy)
		if busy.Wait <= lease || busy.Wait > deadline+tick {
			b.Errorf("busy for %v, want until the deadline, in %v", busy.Wait, deadline)
		}
		b.same(before)
		// The lease has expired, but the request's deadline has not.
		b.travel(lease + time.Second)
		b.claim(Busy)
		b.travel(deadline - lease)
		b.claim(Claimed)
		b.counts(counters{State: StateProcessing, Attempts: 2, Unknown: 1, EverUnknown: true})
		// The first holder is too late for everything but a success.
		taken := b.record()
		b.wait(first.Lease, 0, WaitFailed, NotOurs)
		b.bury(first.Lease, NewDeadID(), false, NotOurs)
		b.release(first.Lease, NotOurs)
		b.same(taken)
	})
}

func TestTheLeaseOutlivesAShortDeadline(t *testing.T) {
	eachStore(t, func(b *bench) {
		r := b.request(NewToken())
		r.Deadline = time.Second
		b.claimAs(r, Claimed)
		b.travel(2 * time.Second)
		if c := b.claim(Busy); c.Wait <= lease/2 {
			b.Errorf("busy for %v", c.Wait)
		}
	})
}

func TestADuplicateCannotSkipTheRetryDelay(t *testing.T) {
	eachStore(t, func(b *bench) {
		b.wait(b.claim(Claimed).Lease, 5*time.Minute, WaitFailed, Applied)
		before := b.record()
		if c := b.claim(Waiting); c.Wait <= 4*time.Minute || c.Wait > 5*time.Minute {
			b.Errorf("waiting for %v, want 5m", c.Wait)
		}
		b.same(before)
		b.travel(6 * time.Minute)
		b.claim(Claimed)
		b.counts(counters{State: StateProcessing, Attempts: 2})
	})
}

func TestOutcomesAreCountedApart(t *testing.T) {
	eachStore(t, func(b *bench) {
		b.wait(b.claim(Claimed).Lease, 0, WaitFailed, Applied)
		b.counts(counters{State: StateWaiting, Attempts: 1})
		b.wait(b.claim(Claimed).Lease, 0, WaitDeferred, Applied)
		b.counts(counters{State: StateWaiting, Attempts: 2, Deferred: 1})
		b.wait(b.claim(Claimed).Lease, 0, WaitUnknown, Applied)
		b.counts(counters{State: StateWaiting, Attempts: 3, Deferred: 1, Unknown: 1, EverUnknown: true})
		b.travel(deadline + tick)
		b.wait(b.claim(Claimed).Lease, 0, WaitFailed, Applied) // sticky
		b.counts(counters{State: StateWaiting, Attempts: 4, Deferred: 1, Unknown: 1, EverUnknown: true})
		b.claim(Claimed)
		b.succeed(200)
		b.counts(counters{State: StateDone, Attempts: 5, Deferred: 1, Unknown: 1, EverUnknown: true})
	})
}

func TestAnotherPayloadIsAConflict(t *testing.T) {
	eachStore(t, func(b *bench) {
		conflict := func() {
			b.Helper()
			before := b.record()
			r := b.request(NewToken())
			r.Fingerprint = otherPayload
			r.DeadID = before.DeadID
			b.claimAs(r, Conflict)
			b.same(before)
		}
		c := b.claim(Claimed)
		conflict()
		b.travel(2 * deadline) // before a takeover, too
		conflict()
		b.wait(c.Lease, 0, WaitFailed, Applied)
		conflict()
		b.bury(b.claim(Claimed).Lease, NewDeadID(), false, Applied)
		conflict()
		b.succeed(200)
		conflict()
		// Not compared: an ordinary duplicate.
		r := b.request(NewToken())
		r.Fingerprint, r.Compare = otherPayload, false
		b.claimAs(r, Done)
	})
}

func TestCountersStopAtTheirWidth(t *testing.T) {
	eachStore(t, func(b *bench) {
		b.wait(b.claim(Claimed).Lease, 0, WaitFailed, Applied)
		value, _ := b.raw(b.key)
		r, err := parseRecord(value, time.Now().UnixMilli())
		must(b, err)
		r.attempts, r.deferred, r.unknowns = 65535, 65535, 255
		b.put(b.key, string(appendRecord(nil, r)))
		b.wait(b.claim(Claimed).Lease, 0, WaitDeferred, Applied)
		c := b.claim(Claimed)
		b.wait(c.Lease, 0, WaitUnknown, Applied)
		b.counts(counters{State: StateWaiting, Attempts: 65535, Deferred: 65535, Unknown: 255, EverUnknown: true})
	})
}

func TestBadDeadIDsAreRefused(t *testing.T) {
	eachStore(t, func(b *bench) {
		c := b.claim(Claimed)
		for _, id := range []string{"", "xyz", "0123456789ABCDEF", "0123456789abcde"} {
			if _, err := b.store.Bury(context.Background(), c.Lease, ReasonRejected, id, false); err == nil {
				b.Errorf("bury with dead-id %q: no error", id)
			}
			if err := b.store.Undead(context.Background(), b.key, id); err == nil {
				b.Errorf("undead with dead-id %q: no error", id)
			}
		}
	})
}

func TestAClosedStoreSaysSo(t *testing.T) {
	eachStore(t, func(b *bench) {
		must(b, b.store.Close())
		_, err := b.store.Claim(context.Background(), b.request(NewToken()))
		if !cmp.Equal(err, ErrClosed, cmpopts.EquateErrors()) {
			b.Errorf("claim: %v", err)
		}
	})
}
