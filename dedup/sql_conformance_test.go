//go:build e2e

package dedup

import (
	"strings"
	"testing"
	"time"

	"rabbitonce/dedup/claimtable"
	"rabbitonce/dedup/id"
)

func TestDatabasesAndMemoryAgree(t *testing.T) { eachDatabase(t, agreeWithMemory) }

func TestOperationsOnOneKeyInABatchKeepTheirOrder(t *testing.T) {
	eachDatabase(t, func(b *bench) {
		claim := func(key string, token byte) operation {
			return operation{kind: opClaim, key: key, token: Token{token}, lease: 60_000, deadline: 60_000, retention: 60_000}
		}
		var batch []*request
		for _, op := range []operation{
			claim(b.key, 1), claim(b.key, 2), claim(b.key+"other", 2),
			{kind: opRelease, key: b.key, token: Token{1}, retention: 60_000},
			claim(b.key, 3), Success{Status: 200, Fingerprint: payload}.operation(b.key, 60_000), claim(b.key, 4),
		} {
			batch = append(batch, &request{op: op})
		}
		b.store.backend.run(b.Context(), batch)
		var codes []replyCode
		for _, r := range batch {
			must(b, r.err)
			codes = append(codes, r.reply.code)
		}
		wantEqual(b, "replies", []replyCode{codeClaimed, codeBusy, codeClaimed, codeApplied, codeClaimed, codeApplied, codeDone}, codes)
		b.counts(counters{State: StateDone, Attempts: 1})
	})
}

func TestSimilarKeysHaveRowsOfTheirOwn(t *testing.T) {
	eachDatabase(t, func(b *bench) {
		long := strings.Repeat("x", 10_000)
		for _, verdict := range []Verdict{Claimed, Busy} {
			for _, end := range []string{"a", "A", "a ", "a\x00", "ä", "\xff", `'\`, long + "1", long + "2"} {
				wantClaim(b, b.store, claimRequest(b.key+end), verdict)
			}
		}
	})
}

func TestADatabaseHasAMarker(t *testing.T) {
	eachDatabase(t, func(b *bench) {
		key, table := id.MarkerKey("p", 0), TableOf(b.store)
		changeRow(b.T, table, key, func(v *claimtable.Value) { *v = claimtable.Value{} }) // two of the URLs lead to one table
		replica := func() *Store { return openStore(b.T, b.config) }
		one, other := replica(), replica()
		wantLoss(b.T, one, "")
		backup, _ := b.raw(key)
		for _, s := range []*Store{other, one, other} {
			wantLoss(b.T, s, "")
		}
		b.put(key, backup)
		first := wantLoss(b.T, one, "rolled-back")
		wantEqual(b, "the loss", first, wantLoss(b.T, other, "rolled-back"))

		time.Sleep(2 * time.Millisecond) // the resolution of a marker's times
		changeRow(b.T, table, key, func(v *claimtable.Value) { *v = claimtable.Value{} })
		newcomer := replica()
		wantLoss(b.T, newcomer, "")
		second := wantLoss(b.T, one, "emptied")
		for _, s := range []*Store{other, one, newcomer} {
			wantEqual(b, "the loss", second, wantLoss(b.T, s, "emptied"))
		}
		if got, err := replica().ReadMarker(b.Context(), "p"); got != second || err != nil || !second.Lost.After(first.Lost) {
			b.Errorf("read %+v, %v; want %+v, after %+v", got, err, second, first)
		}
	})
}
