//go:build e2e

package commands

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync"
	"testing"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/testkit"
)

const (
	byNumber  = "SELECT number FROM orders WHERE number = {id}"
	byInteger = "SELECT serial FROM orders WHERE serial = {id}"
	byMark    = "SELECT note FROM orders WHERE note LIKE '%{mark}%'"
)

// failure says when the shop answers an order's first request with 500.
type failure int

const (
	beforeCommit failure = iota + 1
	afterCommit
)

// sqlShop is a service without an inbox. It saves a row for each request, with the ID also as a number.
type sqlShop struct {
	*fixture.Deployment
	database testkit.Inbox

	mu       sync.Mutex
	session  *testkit.SQLSession
	failures map[string]failure
	requests map[string]int
	saved    map[string]int
}

// newSQLShop makes the table, which the reader may not read yet, and the settings for a query.
func newSQLShop(t *testing.T, dialect testkit.Dialect, query string) *sqlShop {
	s := &sqlShop{
		Deployment: fixture.NewDeployment(t, nil),
		failures:   map[string]failure{}, requests: map[string]int{}, saved: map[string]int{},
	}

	var err error
	s.database, err = fixture.Shared.Databases.NewInbox(s.Ctx, dialect)
	s.Must(err)
	s.session, err = testkit.OpenSQL(s.Ctx, s.database.OwnerURL())
	s.Must(err)
	t.Cleanup(s.session.Close)
	s.exec("CREATE TABLE orders (number varchar(60), serial int, note varchar(200))")

	server := httptest.NewServer(s)
	t.Cleanup(server.Close)

	s.Defaults = fixture.Env{
		"FORWARD_URL": server.URL + "/orders", "FORWARD_BODY": "form:id={id}&mark={mark}", "FORWARD_HEALTH_PATH": "/health",
		"FORWARD_ON_UNKNOWN": "lookup", "FORWARD_LOOKUP_URL": s.database.ReaderURL(s.database.Addr), "FORWARD_LOOKUP_BODY": query,
		"FORWARD_TIMEOUT": "5s", // an unknown outcome waits for it
	}
	return s
}

func (s *sqlShop) exec(statements string) {
	s.Helper()
	s.Must(testkit.ExecSQL(s.Ctx, s.database.OwnerURL(), statements))
}

func (s *sqlShop) grant() { s.exec("GRANT SELECT ON orders TO " + testkit.ReaderName) }

var leadingDigits = regexp.MustCompile(`^\d*`)

func (s *sqlShop) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/health" {
		return
	}
	if r.URL.Path != "/orders" || r.Method != http.MethodPost {
		http.NotFound(w, r)
		return
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	id := r.FormValue("id")
	fails := s.failures[id]
	delete(s.failures, id)
	s.requests[id]++

	if fails != beforeCommit {
		insert := fmt.Sprintf("INSERT INTO orders VALUES ('%s', 0%s, 'order %s')", id, leadingDigits.FindString(id), r.FormValue("mark"))
		if err := s.session.Exec(s.Ctx, insert); err != nil {
			s.Error(err)
		}
		s.saved[id]++
	}

	if fails != 0 {
		w.WriteHeader(http.StatusInternalServerError)
		return
	}
	w.WriteHeader(http.StatusCreated)
}

// publishFailing publishes orders whose first request fails.
func (s *sqlShop) publishFailing(when failure, ids ...string) {
	s.mu.Lock()
	for _, id := range ids {
		s.failures[id] = when
	}
	s.mu.Unlock()

	s.Publish(ids...)
}

func (s *sqlShop) has(id string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	return s.saved[id] > 0
}

// wantEachOnce takes s.requests or s.saved.
func (s *sqlShop) wantEachOnce(counts map[string]int, ids ...string) {
	s.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()

	for _, id := range ids {
		if counts[id] != 1 {
			s.Errorf("%s: %d times, want once", id, counts[id])
		}
	}
}

// wantUnsettled waits for the first search for an ID, which must be inconclusive for a reason with these words.
func wantUnsettled(replica *fixture.Replica, id, words string) {
	line := replica.WaitLine(func(l testkit.LogLine) bool { return l.Message() == "looked up" && l.Fields["id"] == id })

	if reason := fmt.Sprint(line.Fields["error"]); !strings.Contains(reason, words) {
		replica.Deployment.Errorf("%s: %v, want an error with %q", id, line.Fields, words)
	}
}

func onBothDatabases(t *testing.T, test func(*testing.T, testkit.Dialect)) {
	t.Parallel()
	for _, dialect := range []testkit.Dialect{testkit.PostgreSQL, testkit.MariaDB} {
		t.Run(string(dialect), func(t *testing.T) {
			t.Parallel()
			test(t, dialect)
		})
	}
}
