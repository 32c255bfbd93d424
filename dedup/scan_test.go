package dedup

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"rabbitonce/dedup/id"
)

func TestScanListsOnlyOneConsumersRecords(t *testing.T) {
	eachStore(t, func(b *bench) {
		const consumer = `[a]*\?:`
		prefix := NewDeadID()

		want := map[string]bool{id.Key(prefix, consumer, id.ID{Source: "hash", Value: "a"}): true}
		for i := range 30 { // enough for each primary of a cluster
			want[id.Key(prefix, consumer, id.ID{Value: fmt.Sprint(i)})] = true
		}
		for b.key = range want {
			b.succeed(204)
		}
		for _, b.key = range []string{
			id.Key(prefix, consumer+"2", id.ID{Value: "a"}),
			id.Key(prefix+"2", consumer, id.ID{Value: "a"}),
			id.MemoBase(prefix, consumer) + "a",
		} {
			b.succeed(204)
		}

		b.key = id.Key(prefix, consumer, id.ID{Value: "foreign"})
		b.succeed(204)
		b.put(b.key, "no record")

		got := map[string]bool{}
		err := b.store.Scan(b.Context(), prefix, consumer, func(records []Sighting) error {
			for _, record := range records {
				got[record.Key] = record.Record.State == StateDone
			}
			return nil
		})
		if b.store.isSQL() {
			wantEqual(b, "refused", true, errors.Is(err, ErrCannotScan))
			return
		}

		must(b, err)
		wantEqual(b, "keys", want, got)
	})
}

func TestForgetAllKeepsWhatHasChangedSinceItWasRead(t *testing.T) {
	eachStore(t, func(b *bench) {
		keys := []string{b.key + "-unchanged", b.key + "-done-again", b.key + "-claimed"}
		for _, b.key = range keys {
			b.succeed(204)
			b.travel(time.Hour)
		}
		seen, errs := b.store.LookAll(b.Context(), keys)
		must(b, firstError(errs))

		must(b, errOf(b.store.ForgetAll(b.Context(), seen[1:])))
		must(b, b.store.Succeed(b.Context(), keys[1], 204, payload, keep))
		b.claim(Claimed)

		forgotten, err := b.store.ForgetAll(b.Context(), seen)
		must(b, err)
		wantEqual(b, "forgotten", 1, forgotten)

		left, errs := b.store.LookAll(b.Context(), keys)
		must(b, firstError(errs))
		wantEqual(b, "found", []bool{false, true, true}, []bool{left[0].Found, left[1].Found, left[2].Found})
	})
}
