package dedup

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rabbitonce/dedup/claimtable"
	"rabbitonce/dedup/database"
	"rabbitonce/dedup/id"
)

func TestOperationsOnOneKeyInABatchKeepTheirOrder(t *testing.T) {
	eachDatabase(t, func(b *bench) {
		claim := func(key string, token byte) operation {
			return operation{kind: opClaim, key: key, token: Token{token}, lease: 60_000, deadline: 60_000, retention: 60_000}
		}
		var batch []*request
		for _, op := range []operation{
			claim(b.key, 1), claim(b.key, 2), claim(b.key+"other", 2),
			{kind: opRelease, key: b.key, token: Token{1}, retention: 60_000},
			claim(b.key, 3), succeedOperation(b.key, 200, payload, 60_000), claim(b.key, 4),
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

type refusingDialer struct{}

func (refusingDialer) DialContext(context.Context, string, string) (net.Conn, error) {
	return nil, errors.New("no way")
}

func TestTheTableIsCleanedAtTheStartAndEveryMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table, err := claimtable.New(database.Config{Variable: "DEDUP_URL", URL: "mysql://user@127.0.0.1/orders", Dial: refusingDialer{}})
		must(t, err)
		var at []time.Duration
		began := time.Now()
		s := newStore(&sqlBackend{table: table}, []Option{WithCleaningReport(func(err error) {
			if at = append(at, time.Since(began)); !strings.Contains(fmt.Sprint(err), "clean the table: no way") {
				t.Error(err)
			}
		})})
		ctx, cancel := context.WithTimeout(t.Context(), 150*time.Second)
		defer cancel()
		must(t, s.Run(ctx))
		wantEqual(t, "cleanings", []time.Duration{0, time.Minute, 2 * time.Minute}, at)
	})
}

func TestSettingsOfTheSQLStore(t *testing.T) {
	for want, cfg := range map[string]Config{
		"[]":                            {Store: StoreSQL, URL: "postgres://u:hunter2@db/orders"},
		"[DEDUP_URL: is required":       {Store: StoreSQL, RedisURL: "redis://redis"},
		"[DEDUP_URL: ":                  {Store: StoreSQL, URL: "redis://u:hunter2@db/0"},
		"[DEDUP_WAIT_REPLICAS: works":   {Store: StoreSQL, URL: "mysql://u:hunter2@db/orders", WaitReplicas: 1},
		`[DEDUP_STORE: "postgres" is n`: {Store: "postgres", URL: "postgres://u:hunter2@db/orders"},
	} {
		if got := fmt.Sprint(cfg.Validate()); !strings.HasPrefix(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
