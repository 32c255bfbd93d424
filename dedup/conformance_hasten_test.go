package dedup

import (
	"context"
	"math"
	"testing"
	"time"
)

// longWait outlasts every test, and the deadline of a claim.
const longWait = 10 * time.Minute

func (b *bench) hasten(ownWait WaitID, want bool) Sighting {
	b.Helper()
	after, hastened, err := b.store.Hasten(context.Background(), b.key, ownWait)
	must(b, err)
	wantEqual(b, "hastened", want, hastened)
	return after
}

func (b *bench) lifeLeft() time.Duration {
	b.Helper()
	found, err := b.store.Look(context.Background(), b.key)
	must(b, err)
	return found.Left
}

func TestHastenMakesARetryAfterFailuresDue(t *testing.T) {
	eachStore(t, func(b *bench) {
		b.wait(b.claim(Claimed).Lease, longWait, WaitFailed, Applied)
		b.claim(Waiting)
		want := b.record()

		after := b.hasten(WaitID{}, true)
		want.NotBefore = after.Now
		b.same(want)
		if left := b.lifeLeft(); left <= keep || left > keep+longWait {
			b.Errorf("the record lives for %v, want its retention after the end of the original wait", left)
		}

		b.hasten(WaitID{}, true) // its reply was lost
		b.same(want)

		b.claim(Claimed)
		b.counts(counters{State: StateProcessing, Attempts: 2})
	})
}

func TestHastenKeepsAWaitThatMayNotBeOurOwn(t *testing.T) {
	for _, class := range []WaitClass{WaitDeferred, WaitUnknown} {
		t.Run(class.String(), func(t *testing.T) {
			eachStore(t, func(b *bench) {
				first := b.claim(Claimed)
				b.wait(first.Lease, longWait, WaitFailed, Applied)
				b.hasten(first.Record.WaitID(), true)

				second := b.claim(Claimed)
				b.wait(second.Lease, longWait, class, Applied)
				before := b.record()

				ofEarlierRecord := second.Record
				ofEarlierRecord.FirstClaimed = ofEarlierRecord.FirstClaimed.Add(-time.Millisecond)
				for _, other := range []WaitID{{}, first.Record.WaitID(), ofEarlierRecord.WaitID()} {
					b.hasten(other, false)
				}
				b.same(before)

				// After a failure, the record still shows only that there was such an outcome.
				b.travel(longWait + tick)
				third := b.claim(Claimed)
				b.wait(third.Lease, longWait, WaitFailed, Applied)
				b.hasten(WaitID{}, false)
				b.claim(Waiting)

				b.hasten(ParseWaitID(third.Record.WaitID().String()), true)
				wantEqual(b, "flagged", class == WaitUnknown, b.claim(Claimed).Record.EverUnknown)
			})
		})
	}
}

func TestHastenChangesOnlyWaitingRecords(t *testing.T) {
	eachStore(t, func(b *bench) {
		staysAsItIs := func() {
			before := b.record()
			wantEqual(b, "state", before.State, b.hasten(before.WaitID(), false).Record.State)
			b.same(before)
		}

		wantEqual(b, "found", false, b.hasten(WaitID{}, false).Found)
		b.absent()

		claim := b.claim(Claimed)
		staysAsItIs()

		b.bury(claim.Lease, NewDeadID(), true, Applied)
		staysAsItIs()

		b.succeed(200)
		staysAsItIs()
	})
}

func TestAWaitIDThatCouldMisleadNamesNoWait(t *testing.T) {
	saturated := Record{Attempts: math.MaxUint16, FirstClaimed: time.Now()}

	for _, got := range []WaitID{saturated.WaitID(), ParseWaitID(""), ParseWaitID("1"), ParseWaitID("1 65537"), ParseWaitID("x 1")} {
		if got != (WaitID{}) {
			t.Errorf("got %v, want the zero value", got)
		}
	}
}
