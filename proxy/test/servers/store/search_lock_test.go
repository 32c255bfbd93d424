//go:build e2e

package store

import (
	"fmt"
	"strings"
	"testing"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// Catches: a resend while the first request waits for a real lock, which a query cannot see.
func TestALockThatOutlastsEveryWaitBooksNothingTwice(t *testing.T) {
	t.Parallel()
	shop, err := fixture.Shared.Databases.NewInbox(t.Context(), testkit.PostgreSQL)
	must.Succeed(t, err)
	must.Succeed(t, testkit.ExecSQL(t.Context(), shop.OwnerURL(), `CREATE TABLE stock (count int); INSERT INTO stock VALUES (9);
		CREATE TABLE orders (number text); GRANT SELECT ON orders TO rabbitonce`))

	d := fixture.NewDeployment(t, func(r testkit.Received) testkit.Action {
		end := "COMMIT"
		if r.Key == "rolled-back" && r.Number == 1 {
			end = "ROLLBACK"
		}

		order := fmt.Sprintf("BEGIN; UPDATE stock SET count = count - 1; INSERT INTO orders VALUES ('%s'); %s", r.Key, end)
		return testkit.Action{Works: true, Save: func() {
			if err := testkit.ExecSQL(t.Context(), shop.OwnerURL(), order); err != nil {
				t.Errorf("save %s: %v", r.Key, err)
			}
		}}
	})

	settings := fixture.Env{
		"FORWARD_ON_UNKNOWN":  "lookup",
		"FORWARD_LOOKUP_URL":  shop.ReaderURL(shop.Addr),
		"FORWARD_LOOKUP_BODY": "SELECT number FROM orders WHERE number = {id}",
		"FORWARD_HEALTH_PATH": "/health",
		"FORWARD_TIMEOUT":     "4s",
	}
	r := d.Start(settings)
	d.Publish("first")
	r.WaitSettled("done", 1)

	job, err := testkit.OpenSQL(d.Ctx, shop.OwnerURL())
	d.Must(err)
	defer job.Close()
	d.Must(job.Exec(d.Ctx, "BEGIN; UPDATE stock SET count = 100"))

	d.Publish("committed", "rolled-back")
	r.WaitSettled("dead_letter", 2)
	r.WantCommand(d.Settings(settings), 0, "left out: 2 dead letters", "redrive", d.Queue)

	d.Must(job.Exec(d.Ctx, "COMMIT"))
	d.Answered("committed", "rolled-back")
	r.WantCommand(d.Settings(settings), 0, "", "dead-letters", "retry", d.Queue, "--reason", "unknown-outcome")
	r.WaitSettled("done", 3)

	d.Posts("committed", 1)
	d.Posts("rolled-back", 2)
	orders, err := shop.Postgres.Query(d.Ctx, shop.Name, "SELECT string_agg(number, ' ' ORDER BY number) FROM orders")
	d.Must(err)
	must.Equal(t, "the orders", "committed first rolled-back", strings.TrimSpace(orders))
}
