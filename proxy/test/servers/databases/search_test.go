//go:build e2e

package databases

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"rabbitonce/forward"
	"rabbitonce/proxy/pipeline/resolve/search"
	"rabbitonce/proxy/test/kit/configtest"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

const (
	byNumber  = "SELECT number FROM orders WHERE number = {id}"
	byInteger = "SELECT serial FROM orders WHERE serial = {id}"
	byMark    = "SELECT note FROM orders WHERE note LIKE '%{mark}%'"

	savedUUID = "0f8fad5b-d9cb-469f-a165-70867728950e"
)

// createOrders makes a table that the reader may not read yet.
func (s *inboxTest) createOrders() {
	s.exec(fmt.Sprintf(`CREATE TABLE orders (number varchar(40), serial int, note text, padded char(9), token %s);
		INSERT INTO orders VALUES ('A-17', 17, 'for %s.', 'A-17', '%s'), ('axb', 7, NULL, NULL, NULL)`,
		either(s, "uuid", "char(36)"), strings.ToUpper(forward.Mark("A-17")), savedUUID))
}

func (s *inboxTest) grantOrders() {
	s.createOrders()
	s.exec("GRANT SELECT ON orders TO " + testkit.ReaderName)
}

func (s *inboxTest) search(query string) *search.Search {
	s.Helper()
	queue := configtest.Load(s.T, configtest.Env("FORWARD_ON_UNKNOWN=lookup", "FORWARD_HEALTH_PATH=/me", "FORWARD_HEADERS=Ref: {mark}",
		"FORWARD_LOOKUP_URL="+s.url, "FORWARD_LOOKUP_BODY="+query)).Queues[0]

	client, err := forward.New(queue.Forward, queue.Name)
	s.Must(err)
	s.Cleanup(client.Close)
	return search.New(client, &queue, s.pool)
}

// ask returns "found", "missing", or the error with its remedy. It skips the test for plain values, which is a second guard.
func (s *inboxTest) ask(query, id string) string {
	s.Helper()
	asked := s.search(query)

	found, err := asked.Finds(s.Ctx, search.Terms{"id": id, "mark": forward.Mark(id)})
	if err == nil {
		return map[bool]string{true: "found", false: "missing"}[found]
	}

	text := "error: " + err.Error() + "; " + asked.Remedy(err)
	must.Omit(s.T, text, "hunter")
	return text
}

func (s *inboxTest) answers(query, id, want string) {
	s.Helper()
	if got := s.ask(query, id); got != want {
		s.Errorf("%s for %q: %s, want %s", query, id, got, want)
	}
}

func (s *inboxTest) fails(query, id string, words ...string) string {
	s.Helper()
	got := s.ask(query, id)
	must.Contain(s.T, got, append(words, "error: ")...)
	return got
}

func (s *inboxTest) comparesValues() {
	s.answers(byNumber, "A-17", "found")
	s.answers(byNumber, "A-1", "missing")
	s.answers(byInteger, "17", "found")
	s.answers(byInteger, "18", "missing")
	s.answers(byMark, "A-1", "missing")
	s.answers("SELECT serial, note FROM orders WHERE lower(note) LIKE '%{mark}%' AND '{queue}?' <> '?';", "A-17", "found")
	s.answers("WITH o AS (SELECT padded FROM orders) SELECT padded FROM o WHERE padded = '{id}' -- why?", "A-17", "found")
	s.answers("SELECT token FROM orders WHERE token = {id}", strings.ToUpper(savedUUID), "found")

	s.fails(byInteger, "17abc", "search for {mark}")
	s.fails(byInteger, "18abc", "does not fit")
	s.fails(byInteger, "ORD-18", "does not fit")
	s.fails(byInteger, "007", "not with the value")
	s.fails("SELECT number FROM orders WHERE lower(number) = {id}", "a-17", "not with the value")
	s.fails("SELECT number FROM orders WHERE number LIKE {id}", "a_b", "not with the value")
	s.fails("SELECT note FROM orders WHERE number = {id}", "axb", "not with the value") // a row of NULL is a row
}

func TestAQueryShowsOnlyTheValueThatItWasAskedFor(t *testing.T) {
	onBoth(t, func(s *inboxTest) {
		s.grantOrders()
		s.comparesValues()

		s.exec("CREATE INDEX by_serial ON orders (serial)") // the server converts a value in another way for an index
		s.comparesValues()

		for _, query := range []string{byNumber + " OR serial > 0", "SELECT max(number) FROM orders WHERE number = {id}"} {
			must.Contain(s.T, fmt.Sprint(s.search(query).Probe(s.Ctx)), "a row for a made-up message")
		}
		s.Must(s.search("SELECT token FROM orders WHERE token = {id}").Probe(s.Ctx))
	})
}

func TestAQueryWorksThroughPgBouncer(t *testing.T) {
	t.Parallel()
	s := newInboxTest(t, &shared, testkit.PostgreSQL)
	s.grantOrders()

	pooler, err := testkit.StartPgBouncer(s.Ctx, s.inbox.Postgres)
	s.Must(err)
	s.CloseAtEnd(pooler)
	s.url = s.inbox.ReaderURL(pooler.Addr) + "?sslmode=disable"
	s.comparesValues()

	s.exec("ALTER TABLE orders ENABLE ROW LEVEL SECURITY")
	s.fails(byNumber, "A-17", "BYPASSRLS")
}

func TestNoValueBecomesSQL(t *testing.T) {
	onBoth(t, func(s *inboxTest) {
		s.grantOrders()

		for _, value := range []string{
			"' OR ''='", `" OR ""="`, `\' OR 1=1 -- x`, `a\`, "') OR 1=1 #", "*/ OR 1=1 /*", "$$ OR true OR $$", "$1", "?", "{mark}", "%", "_",
			"'; SELECT 1; --",
		} {
			queries := []string{
				byNumber,
				"SELECT number FROM orders WHERE /* ' */ number = '{id}' AND 'a?' <> '--'",
				either(s, "SELECT number FROM orders WHERE number = $q${id}$q$", `SELECT number FROM orders WHERE number = "{id}"`),
			}
			for _, query := range queries {
				s.answers(query, value, "missing")
			}

			s.exec(fmt.Sprintf("INSERT INTO orders (number) VALUES ("+either(s, "convert_from('\\x%x', 'UTF8')", "x'%x'")+")", value))
			for _, query := range queries {
				s.answers(query, value, "found")
			}
		}

		s.fails("SELECT number FROM orders WHERE number LIKE {id}", "A%", "not with the value")
	})
}

var printedGrant = regexp.MustCompile(`(GRANT SELECT ON \S+) to the user of FORWARD_LOOKUP_URL`)

func TestAQueryThatCannotSeeNeverReadsAsMissing(t *testing.T) {
	onBoth(t, func(s *inboxTest) {
		s.createOrders()

		grant := printedGrant.FindStringSubmatch(s.fails(byNumber, "A-17", "GRANT SELECT ON orders"))
		s.exec(grant[1] + " TO " + testkit.ReaderName)
		s.answers(byNumber, "A-17", "found")

		s.fails("SELECT numbre FROM orders WHERE numbre = {id}", "A-17", "correct FORWARD_LOOKUP_BODY")
		s.fails("SELECT number FROM ordres WHERE number = {id}", "A-17", "FORWARD_LOOKUP_BODY")
		s.fails(byNumber+" FOR UPDATE", "A-17")

		proxy := s.viaProxy()
		s.answers(byNumber, "A-17", "found")
		proxy.Cut()
		s.answers(byNumber, "A-17", "found") // on a new connection
		proxy.Refuse()
		proxy.Cut()
		s.fails(byNumber, "A-17", "the database is running")

		s.url = strings.Replace(s.inbox.ReaderURL(s.inbox.Addr), "hunter2", "hunter3", 1)
		s.fails(byNumber, "A-17", either(s, "password", "Access denied"), "FORWARD_LOOKUP_URL")
	})
}

func TestALockedTableHoldsOneQueryAndNeverReadsAsMissing(t *testing.T) {
	onBothAtOnce(t, func(s *inboxTest) {
		s.grantOrders()
		lock := s.session(either(s, "BEGIN; LOCK TABLE orders", "LOCK TABLES orders WRITE"))
		asked := s.search(byNumber)

		_, first := asked.Finds(s.Ctx, search.Terms{"id": "A-17"})
		must.Contain(s.T, fmt.Sprint(first), "did not answer within 10s")
		must.Contain(s.T, asked.Remedy(first), "not locked", "INDEX")

		ended, end := context.WithCancel(s.Ctx) // a query of its own would fail with that
		end()
		_, next := asked.Finds(ended, search.Terms{"id": "A-18"})
		must.Equal(s.T, "the next error", fmt.Sprint(first), fmt.Sprint(next))

		s.Must(lock.Exec(s.Ctx, either(s, "COMMIT", "UNLOCK TABLES")))
		s.Until("the query works again", func() (bool, error) { return asked.Finds(s.Ctx, search.Terms{"id": "A-17"}) })
	})
}

func TestRowSecurityFailsAQuery(t *testing.T) {
	t.Parallel()
	s := newInboxTest(t, &shared, testkit.PostgreSQL)
	s.createOrders()
	s.exec(`CREATE SCHEMA "Shop"; ALTER TABLE orders SET SCHEMA "Shop"; ALTER TABLE "Shop".orders ENABLE ROW LEVEL SECURITY;
		CREATE USER tenant PASSWORD 'hunter2' IN ROLE rabbitonce;
		GRANT USAGE ON SCHEMA "Shop" TO tenant; GRANT SELECT ON "Shop".orders TO tenant`)
	s.url = fmt.Sprintf("postgres://tenant:hunter2@%s/%s?schema=Shop", s.inbox.Addr, s.inbox.Name)

	s.fails(byNumber, "A-17", "ALTER ROLE with BYPASSRLS")
	s.exec("ALTER ROLE tenant WITH BYPASSRLS")
	s.answers(byNumber, "A-17", "found")
}

func TestAQueryIsRefusedOnAStandby(t *testing.T) {
	t.Parallel()
	own := &testkit.Databases{}
	t.Cleanup(func() { must.Succeed(t, own.Close()) })

	s := newInboxTest(t, own, testkit.PostgreSQL)
	s.grantOrders()
	standby, err := s.inbox.Postgres.StartStandby(s.Ctx)
	s.Must(err)
	s.CloseAtEnd(standby)

	s.url = s.inbox.ReaderURL(standby.Addr)
	s.fails(byNumber, "A-18", "name the primary in FORWARD_LOOKUP_URL")
	s.url = s.inbox.ReaderURL(standby.Addr + "," + s.inbox.Addr)
	s.answers(byNumber, "A-18", "missing")

	// This server keeps its connections when it is demoted.
	s = newInboxTest(t, own, testkit.MariaDB)
	s.grantOrders()
	s.answers(byNumber, "A-18", "missing")
	s.exec("SET GLOBAL read_only = 1")
	s.fails(byNumber, "A-18", "name the primary in FORWARD_LOOKUP_URL")
}

func TestThePrintedIndexServesTheQuery(t *testing.T) {
	onBoth(t, func(s *inboxTest) {
		s.grantOrders()

		for _, query := range either(s, []string{byNumber, byInteger, byMark}, []string{byNumber, byInteger}) {
			before, err := s.search(query).Speed(s.Ctx)
			s.Must(err)
			must.Equal(s.T, query+" scans", true, before.Scans)

			_, statements, _ := strings.Cut(before.Remedy, "run: ")
			for statement := range strings.SplitSeq(statements, ";") {
				s.exec(statement)
			}

			after, err := s.search(query).Speed(s.Ctx)
			s.Must(err)
			must.Equal(s.T, query+" scans after "+statements, false, after.Scans)
		}
	})
}
