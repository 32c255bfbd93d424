package e2e

import (
	"testing"

	"rabbitonce/proxy/internal/kit/testkit"
)

// databases are shared by all tests, and closed by lastLook.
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
	s.must(err)
	s.env = env{"FORWARD_ON_UNKNOWN": "table", "FORWARD_TABLE_URL": inbox.ReaderURL(inbox.Addr), "FORWARD_UNKNOWN_MAX": "0"}
	return s
}

func (s *tableStand) sql(statements string) {
	s.t.Helper()
	s.must(testkit.ExecSQL(s.ctx, s.inbox.OwnerURL(), statements))
}

func (s *tableStand) commitKey(key string) { s.openKey(key)("COMMIT") }

// openKey stores a key in a transaction that lasts until end is called with COMMIT or ROLLBACK.
func (s *tableStand) openKey(key string) (end func(statement string)) {
	s.t.Helper()
	session, err := testkit.OpenSQL(s.ctx, s.inbox.OwnerURL())
	s.must(err)
	s.t.Cleanup(session.Close)
	s.must(session.Exec(s.ctx, "BEGIN;"+testkit.InsertKey(key, s.queue)))
	return func(statement string) { s.must(session.Exec(s.ctx, statement)) }
}
