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
)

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
