//go:build e2e

package e2e

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// Catches: a POST beside a real open transaction, and a key that the database stores otherwise than it was sent.
func TestTableSettlesUnknownOutcomes(t *testing.T) {
	t.Parallel()
	for _, dialect := range []testkit.Dialect{testkit.PostgreSQL, testkit.MariaDB} {
		t.Run(string(dialect), func(t *testing.T) {
			t.Parallel()
			s := newTableStand(t, dialect, func(r testkit.Received) testkit.Action { return testkit.Action{Close: r.Number == 1} })
			r := s.start(s.env, env{"FORWARD_TIMEOUT": "8s"}) // the look follows it
			commits, rollsBack := s.openKey("commits"), s.openKey("rolls-back")
			long := strings.Repeat("ö", 100)
			done := []string{"gr%C3%B6%C3%9Fe", fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(long))), "commits"}
			s.commitKey(done[0])
			s.commitKey(done[1])
			s.Publish("größe", long, "commits", "rolls-back")
			r.WaitMetric(`rabbitonce_table_waiting{queue="{queue}",why="transaction"}`, 2)
			commits("COMMIT")
			rollsBack("ROLLBACK")
			r.waitSettled("done", 4)
			for _, key := range done {
				s.Posts(key, 1)
			}
			posts := s.Posts("rolls-back", 2)
			s.Repeated(posts[0], posts[1])
			s.NoDeadLetters()
		})
	}
}

func TestTableIsExaminedByCheckAndAtTheStart(t *testing.T) {
	t.Parallel()
	s := newTableStand(t, testkit.MariaDB, nil)
	file := filepath.Join(t.TempDir(), "url")
	s.Must(os.WriteFile(file, []byte(s.env["FORWARD_TABLE_URL"]+"\n"), 0o600))
	s.env["FORWARD_TABLE_URL"], s.env["FORWARD_TABLE_URL_FILE"] = "", file
	s.sql("ALTER TABLE processed_messages DROP PRIMARY KEY, CONVERT TO CHARACTER SET ascii COLLATE ascii_general_ci")
	s.sql("GRANT SELECT ON processed_messages TO rabbitonce") // which shows the user every index
	s.Publish("a")
	r := s.start(s.env)
	const remedy = "ALTER TABLE processed_messages ADD UNIQUE (message_id, consumer_name)"
	all := s.Settings(s.env)
	r.WaitMissing(remedy)
	r.wants(all, 1, remedy, "check")
	s.Posts("a", 0)

	s.sql(remedy)
	s.Answered("a")
	r.WaitLog("the service's table can lose work")
	r.wants(all, 0, "ascii_bin", "check")
	r.Terminate()
	must.Omit(t, r.Logs.Text(), "hunter2") // the password
}

// databases are shared by all tests, and closed by TestMain.
var databases testkit.Databases

// tableStand is a stand whose service has an inbox. The test runs the service's transactions.
type tableStand struct {
	*stand
	inbox testkit.Inbox
	env   env
}

func newTableStand(t *testing.T, dialect testkit.Dialect, behaviour testkit.Behaviour) *tableStand {
	t.Helper()
	inbox, err := databases.NewInbox(t.Context(), dialect)
	s := &tableStand{stand: newStand(t, behaviour), inbox: inbox}
	s.Must(err)
	s.env = env{"FORWARD_ON_UNKNOWN": "table", "FORWARD_TABLE_URL": inbox.ReaderURL(inbox.Addr), "FORWARD_UNKNOWN_MAX": "0"}
	return s
}

func (s *tableStand) sql(statements string) {
	s.Helper()
	s.Must(testkit.ExecSQL(s.Ctx, s.inbox.OwnerURL(), statements))
}

func (s *tableStand) commitKey(key string) { s.openKey(key)("COMMIT") }

// openKey stores a key in a transaction that lasts until end is called with COMMIT or ROLLBACK.
func (s *tableStand) openKey(key string) (end func(statement string)) {
	s.Helper()
	session, err := testkit.OpenSQL(s.Ctx, s.inbox.OwnerURL())
	s.Must(err)
	s.Cleanup(session.Close)
	s.Must(session.Exec(s.Ctx, "BEGIN;"+testkit.InsertKey(key, s.Queue)))
	return func(statement string) { s.Must(session.Exec(s.Ctx, statement)) }
}
