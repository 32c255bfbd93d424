//go:build stacks

package identity

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// Two replicas get the two events of each order back to back, and the order's number is the ID.
func TestAWrongIDLosesNoEvent(t *testing.T) {
	t.Parallel()
	test := fixture.New(t)
	postgres, err := testkit.StartPostgres(test.Ctx)
	test.Must(err)
	test.CloseAtEnd(postgres)

	for name, c := range map[string]wrongID{
		"observe_different_bodies": {mode: "observe", secondAmount: 2, reason: "conflict-sent"},
		"observe_equal_bodies":     {mode: "observe", secondAmount: 1, reason: "conflict-sent"},
		"enforce_equal_bodies":     {mode: "enforce", secondAmount: 1, reason: "conflict"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c.test(t, postgres, name)
		})
	}
}

type wrongID struct {
	mode         string
	secondAmount int // the first event has 1
	reason       string
}

func (c wrongID) test(t *testing.T, postgres *testkit.Postgres, database string) {
	const orders = 50
	s := openShop(fixture.NewDeployment(t, nil))
	query := func(database, statements string) string {
		out, err := postgres.Query(s.Ctx, database, statements)
		s.Must(err)
		return out
	}

	schema, err := os.ReadFile(testkit.RepositoryPath("docs/examples/inbox/schema.sql"))
	s.Must(err)
	query("postgres", "create database "+database)
	query(database, string(schema))
	url := serve(s.Test, testkit.RepositoryPath("docs/examples/inbox/python"),
		"/usr/bin/gunicorn --bind 127.0.0.1:$PORT --threads 8 app:app", postgres.Environment(database))

	s.Defaults = fixture.RetryPolicy.With(fixture.Env{ // the service has an inbox
		"FORWARD_URL": url, "FORWARD_STATUS_DONE": "204", "DEDUP_MODE": c.mode, "DEDUP_ID_FROM": "json:/orderId",
	})
	replicas := []*fixture.Replica{s.Start(), s.Start()}
	s.WaitConsumers(s.Queue, 2)

	began := time.Now()
	for _, order := range fixture.IDs("A", orders) {
		s.publish(s.event("order.placed", order, 1), s.event("order.paid", order, c.secondAmount))
	}

	var warned *fixture.Replica
	s.Until("a replica names the setting", func() (bool, error) {
		for _, r := range replicas {
			if strings.Contains(r.Logs.Text(), "DEDUP_ID_FROM=routing-key") {
				warned = r
			}
		}
		return warned != nil, nil
	})
	t.Log("the warning came after", time.Since(began))

	s.WaitDepth(s.Dead, orders)
	s.Emptied()
	must.Equal(t, "invoices", fmt.Sprint(orders), query(database, "select count(*) from invoices"))
	must.Contain(t, warned.Page("/"), "messages share an ID", "routing-key+json:/orderId")

	var advice string
	s.UntilEvery(fixture.SlowPoll, "check reaches the process", func() (bool, error) {
		advice = warned.RunCommand(s.Settings(), "check", "--timeout", "1m").Out
		return strings.Contains(advice, sharedIDWarning), fmt.Errorf("check says: %s", advice)
	})

	// Follow the remedy.
	advice = strings.Join(strings.Fields(advice), " ")
	s.Defaults["DEDUP_ID_FROM"] = fixture.Submatch(t, advice, `set DEDUP_ID_FROM=(\S+) and`)
	for _, r := range replicas {
		r.Terminate()
	}
	s.Start()
	s.Paste(nil, fixture.Submatch(t, advice, `run (rabbitonce redrive \S+ --reason \S+)`), fmt.Sprintf("(%s %d)", c.reason, orders))

	s.Settled()
	s.NoDeadLetters()
	books := query(database, "select count(*), sum(amount) from invoices group by order_id order by 1, 2")
	must.Equal(t, "the invoices of each order", strings.Repeat(fmt.Sprintf("2|%d\n", 1+c.secondAmount), orders), books+"\n")
}
