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
