//go:build e2e

package commands

import (
	"bytes"
	"flag"
	"fmt"
	"regexp"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

func TestCheckProvesAQueryAndItsRemediesWork(t *testing.T) {
	onBothDatabases(t, func(t *testing.T, dialect testkit.Dialect) {
		s := newSQLShop(t, dialect, byInteger)
		idInBody := fixture.Env{"DEDUP_ID_FROM": "json:/n"}

		report := s.WantCheck(nil, 1, [][]string{{"FAIL", "the query in the service's database fails"}})
		s.exec(fixture.Submatch(t, report, `(GRANT SELECT ON \w+) to the user`) + " TO " + testkit.ReaderName)

		second := s.WantCheck(nil, 0, [][]string{{"ok", "runs on a primary"}, {"", "without an index"}})
		s.exec(fixture.Submatch(t, second, `run: ([^)]+\))`))

		third := s.WantCheck(nil, 1, [][]string{{"FAIL", "does not fit"}}, "--dry-request", `{"n":17}`)
		must.Contain(t, third, "DEDUP_ID_FROM=json:/orderId")

		last := s.WantCheck(idInBody, 0, [][]string{{"ok", "finds the dry request's work at once"}}, "--dry-request", `{"n":17}`)
		must.Contain(t, last, "the query takes") // whether that is a warning depends on the machine's load
		must.Omit(t, last, "without an index")
		must.Omit(t, report+second+third+last, "hunter2", "FORWARD_LOOKUP_TEXT", "cache")

		s.WantCheck(idInBody, 1, [][]string{{"FAIL", "finds the sample before it is sent"}}, "--dry-request", `{"n":17}`)
		s.WantCheck(idInBody, 1, [][]string{{"FAIL", "not with the value"}}, "--dry-request", `{"n":"018"}`)
		s.WantCheck(fixture.Env{"FORWARD_LOOKUP_BODY": byMark}, 0, [][]string{{"ok", "work at once"}}, "--dry-request", "{}")

		for query, want := range map[string]string{
			"SELECT note FROM orders WHERE note = {id}":           "does not find its work",
			"SELECT note FROM orders WHERE number = {id}":         "not with the value",
			"SELECT count(*) + 0 FROM orders WHERE number = {id}": "a row for a made-up message",
			byNumber + " OR serial > 0":                           "a row for a made-up message",
		} {
			s.WantCheck(fixture.Env{"FORWARD_LOOKUP_BODY": query}, 1, [][]string{{"FAIL", want}}, "--dry-request", "{}")
		}
	})
}

var searchNotice = regexp.MustCompile("search cannot be trusted|search finds messages before they are sent")

func TestAWrongQueryLosesAndRepeatsNothing(t *testing.T) {
	t.Parallel()
	const untested = "no success has tested the search"

	for name, c := range map[string]struct{ query, setup, saved, unsaved string }{
		"the wrong column":        {"SELECT note FROM orders WHERE note = {id}", "", "does not find", "does not find"},
		"another selected column": {"SELECT note FROM orders WHERE number = {id}", "", "not with the value", "not with the value"},
		"a hidden count":          {"SELECT count(*) + 0 FROM orders WHERE number = {id}", "", "not with the value", "not with the value"},
		"older rows":              {byNumber, "INSERT INTO orders (number) VALUES ('11'), ('12'), ('13')", untested, untested},
		"row security":            {byNumber, "ALTER TABLE orders ENABLE ROW LEVEL SECURITY", "row-level security", "row-level security"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSQLShop(t, testkit.PostgreSQL, c.query)
			s.grant()
			s.exec(c.setup)

			replica := s.Start()
			s.Publish("11")
			replica.WaitSettled("done", 1)

			s.publishFailing(afterCommit, "12")
			s.publishFailing(beforeCommit, "13")
			wantUnsettled(replica, "12", c.saved)
			wantUnsettled(replica, "13", c.unsaved)

			s.Until("the status page names the fault", func() (bool, error) {
				_, page, err := replica.Get(s.Ctx, "/")
				return searchNotice.Match(page), err
			})
			s.wantEachOnce(s.requests, "11", "12", "13")
			must.Omit(t, replica.PublicText(), "hunter2", "FORWARD_LOOKUP_TEXT", "check the login", "any cache")
		})
	}
}

func TestAnIDThatAColumnOfNumbersRespellsIsLeftToAnOperator(t *testing.T) {
	onBothDatabases(t, func(t *testing.T, dialect testkit.Dialect) {
		s := newSQLShop(t, dialect, byInteger)
		s.grant()

		replica := s.Start()
		s.Publish("17")
		replica.WaitSettled("done", 1)

		s.publishFailing(afterCommit, "007", "18abc", "21")
		s.publishFailing(beforeCommit, "17abc", "22")

		letters := s.DeadLetters(3)
		must.Equal(t, "dead letters", []string{"007", "17abc", "18abc"}, fixture.SortedIDs(letters))
		for _, letter := range letters {
			must.Equal(t, "reason", "unknown-outcome", letter.Headers["x-rabbitonce-reason"])
		}

		replica.WaitSettled("done", 3)
		s.wantEachOnce(s.requests, "007", "17abc", "18abc", "21")
		s.wantEachOnce(s.saved, "21", "22")
		must.Omit(t, replica.PublicText(), "cannot be trusted")
	})
}

func TestARetryIsNotSentWhileARowMayBeItsWork(t *testing.T) {
	t.Parallel()
	s := newSQLShop(t, testkit.PostgreSQL, byInteger)
	s.grant()

	replica := s.Start()
	s.Publish("17")
	replica.WaitSettled("done", 1)

	s.publishFailing(afterCommit, "007")
	replica.WaitSettled("dead_letter", 1)
	s.RunDeadLetters("retry", "--id", "007")
	replica.WaitSettled("dead_letter", 2)

	must.Contain(t, fmt.Sprint(s.DeadLetters(1)[0].Headers["x-rabbitonce-error"]), "publish it with a new ID")
	s.wantEachOnce(s.requests, "007")
}

// Catches: a dead letter of a missing order, which says that the query returns a row for it.
func TestARespelledSuccessIsNoRowOfAnotherMessage(t *testing.T) {
	t.Parallel()
	s := newSQLShop(t, testkit.PostgreSQL, byInteger)
	s.grant()

	replica := s.Start()
	for i, id := range []string{"17", "18", "008"} {
		s.Publish(id)
		replica.WaitSettled("done", i+1)
	}

	s.publishFailing(beforeCommit, "22")
	wantUnsettled(replica, "22", "not with the value")
	s.NoDeadLetters()
}

func TestAQueryMayHavePlaceholdersOfSeveralTypes(t *testing.T) {
	t.Parallel()
	s := newSQLShop(t, testkit.PostgreSQL, byInteger+" AND day = {json:/day}")
	s.exec("ALTER TABLE orders ADD day date DEFAULT '2027-01-10'")

	idInBody := fixture.Env{"DEDUP_ID_FROM": "json:/n"}
	s.WantCheck(idInBody, 1, [][]string{{"FAIL", "permission denied"}})

	s.grant()
	s.WantCheck(idInBody, 0, [][]string{{"ok", "work at once"}}, "--dry-request", `{"n":17,"day":"2027-01-10"}`)
	s.WantCheck(idInBody, 1, [][]string{{"FAIL", "does not fit"}}, "--dry-request", `{"n":18,"day":"soon"}`)
}

func TestARowThatBreaksTheQueryIsAFaultOfTheSearch(t *testing.T) {
	t.Parallel()
	s := newSQLShop(t, testkit.PostgreSQL, "SELECT number FROM orders WHERE number::int = {id}")
	s.grant()

	replica := s.Start()
	for i, id := range []string{"17", "18"} {
		s.Publish(id)
		replica.WaitSettled("done", i+1)
	}

	s.exec("INSERT INTO orders (number) VALUES ('by hand')")
	s.publishFailing(afterCommit, "21")
	wantUnsettled(replica, "21", "does not fit")

	s.exec("DELETE FROM orders WHERE number = 'by hand'")
	replica.WaitSettled("done", 3)
	s.wantEachOnce(s.requests, "21")
	s.NoDeadLetters()
}

func TestHealthyTrafficMakesNoQueries(t *testing.T) {
	t.Parallel()
	s := newSQLShop(t, testkit.PostgreSQL, byNumber)
	s.grant()

	var queries atomic.Int64
	wire := s.StartFaultProxy(s.database.Addr, testkit.Raw)
	wire.Watch(testkit.ToServer, func(chunk testkit.Unit) { queries.Add(int64(bytes.Count(chunk.Fresh(), []byte("FROM orders")))) })

	replica := s.Start(fixture.Env{"FORWARD_LOOKUP_URL": s.database.ReaderURL(wire.Addr) + "?sslmode=disable"})
	for i, id := range []string{"first", "second"} { // the search for the second makes the first a witness
		s.Publish(id)
		replica.WaitSettled("done", i+1)
	}

	began, before := time.Now(), queries.Load()
	s.Publish(fixture.IDs("order", 500)...)
	replica.WaitSettled("done", 502)

	const queriesPerTest, testInterval = 2, 10 * time.Second
	allowed := queriesPerTest * (2 + int64(time.Since(began)/testInterval))
	if made := queries.Load() - before; before == 0 || made > allowed {
		t.Errorf("%d queries before the witness, and %d for 500 messages; want only the %d of the background test", before, made, allowed)
	}
}

var (
	oldRows  = flag.Int("query.rows", 1000, "how many orders the table has before TestSettlingByAQuery")
	outcomes = flag.Int("query.outcomes", 20, "how many unknown outcomes TestSettlingByAQuery settles")
)

// TestSettlingByAQuery also measures the figures in docs/5-reference/performance.md.
func TestSettlingByAQuery(t *testing.T) {
	t.Parallel()

	for name, c := range map[string]struct{ query, index string }{
		"id":           {byNumber, "CREATE INDEX ON orders (number)"},
		"indexed-mark": {"SELECT note FROM orders WHERE note = 'order {mark}'", "CREATE INDEX ON orders (note)"},
		"scanned-mark": {byMark, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSQLShop(t, testkit.PostgreSQL, c.query)
			s.Ctx = t.Context() // a measurement may take longer than a test
			s.grant()
			s.exec(fmt.Sprintf("INSERT INTO orders SELECT 'old-' || n, n, 'order ro' || left(md5(n::text), 24) "+
				"FROM generate_series(1, %d) AS n; %s; ANALYZE orders", *oldRows, c.index))

			// The brake would spread so many failures in a row over hours.
			replica := s.Start(fixture.Env{"FORWARD_BRAKE_AFTER": "0", "LOG_LEVEL": "error"})
			s.Publish("first")
			replica.WaitSettled("done", 1)

			saved, unsaved := fixture.IDs("saved", *outcomes/2), fixture.IDs("unsaved", *outcomes/2)
			began := time.Now()
			s.publishFailing(afterCommit, saved...)
			s.publishFailing(beforeCommit, unsaved...)
			replica.WaitSettled("done", 2)

			published := time.Now()
			s.Publish("good")
			s.Until("the good message is saved", func() (bool, error) { return s.has("good"), nil })
			waited := time.Since(published)

			replica.WaitSettled("done", 2+len(saved)+len(unsaved))
			t.Logf("%d unknown outcomes against %d rows: %.1f s; a good message waited %.1f s",
				*outcomes, *oldRows, time.Since(began).Seconds(), waited.Seconds())
			s.wantEachOnce(s.saved, slices.Concat(saved, unsaved)...)
			s.NoDeadLetters()
		})
	}
}
