package databases

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"rabbitonce/dedup/secure"
	"rabbitonce/proxy/internal/kit/testkit"
	"rabbitonce/proxy/table"
)

// shared serves all tests. Those that restart or reconfigure a server do not run in parallel.
var shared = testkit.Databases{PostgresSettings: []string{
	"max_prepared_transactions=10",
	"synchronous_standby_names=absent", "synchronous_commit=local", // a commit with synchronous_commit=on waits forever
}}

// authority and certificate are those of the shared servers.
var (
	authority   *testkit.Authority
	certificate testkit.Certificate
)

func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "rabbitonce-certificates-")
	if err == nil {
		authority, err = testkit.NewAuthority(dir, "authority")
	}
	if err == nil {
		certificate, err = authority.Issue(testkit.Holder{Name: "database"})
	}
	if err == nil {
		shared.MariaDBArgs = []string{"--ssl-cert=" + certificate.File, "--ssl-key=" + certificate.KeyFile}
		m.Run()
	}
	if err := errors.Join(err, shared.Close(), os.RemoveAll(dir), goleak.Find()); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

const defaultLayout = "processed_messages(message_id, consumer_name)"

// stand is an inbox, and the table of queue orders that reads it.
type stand struct {
	*testing.T
	inbox   testkit.Inbox
	ctx     context.Context
	pool    *table.Pool
	url     string
	layout  string
	watches map[string]*table.Watch // by key

	sharedWith string
}

func newStand(t *testing.T, servers *testkit.Databases, dialect testkit.Dialect) *stand {
	t.Helper()
	inbox, err := servers.NewInbox(t.Context(), dialect)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	s := &stand{
		T: t, ctx: ctx, inbox: inbox, pool: table.NewPool(), url: inbox.ReaderURL(inbox.Addr), layout: defaultLayout,
		watches: map[string]*table.Watch{},
	}
	s.must(err)
	t.Cleanup(s.pool.Close)
	return s
}

func onBoth(t *testing.T, test func(*stand)) {
	t.Parallel()
	for _, dialect := range []testkit.Dialect{testkit.PostgreSQL, testkit.MariaDB} {
		t.Run(string(dialect), func(t *testing.T) {
			t.Parallel()
			test(newStand(t, &shared, dialect))
		})
	}
}

// either chooses by the stand's dialect.
func either[T any](s *stand, postgres, mariaDB T) T {
	if s.inbox.Dialect == testkit.PostgreSQL {
		return postgres
	}
	return mariaDB
}

func insert(key string) string { return testkit.InsertKey(key, "orders") }

func (s *stand) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *stand) exec(statements string) {
	s.Helper()
	s.must(testkit.ExecSQL(s.ctx, s.inbox.OwnerURL(), statements))
}

// session runs statements in a session that stays open.
func (s *stand) session(statements string) *testkit.SQLSession {
	s.Helper()
	session, err := testkit.OpenSQL(s.ctx, s.inbox.OwnerURL())
	s.must(err)
	s.Cleanup(session.Close)
	s.must(session.Exec(s.ctx, statements))
	return session
}

// background starts statements, and returns a function that waits for their end.
func (s *stand) background(session *testkit.SQLSession, statements string) (wait func() error) {
	var err error
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		err = session.Exec(s.ctx, statements)
	}()
	s.Cleanup(func() { <-ended })
	return func() error {
		<-ended
		return err
	}
}

// waitBlocked waits until a session of the inbox has this wait event or state.
func (s *stand) waitBlocked(state string) {
	s.Helper()
	failsIfNone := fmt.Sprintf(either(s,
		"SELECT 1 / count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event = '%s'",
		"IF NOT EXISTS (SELECT 1 FROM information_schema.processlist WHERE db = database() AND state = '%s') THEN SIGNAL SQLSTATE '45000'; END IF"), state)
	s.must(testkit.Eventually(s.ctx, 20*time.Millisecond, func() error { return testkit.ExecSQL(s.ctx, s.inbox.OwnerURL(), failsIfNone) }))
}

// viaProxy sends further looks through a new proxy.
func (s *stand) viaProxy() *testkit.FaultProxy {
	s.Helper()
	proxy, err := testkit.NewFaultProxy(s.inbox.Addr, testkit.Raw)
	s.must(err)
	s.Cleanup(func() { s.must(proxy.Close()) })
	s.url = s.inbox.ReaderURL(proxy.Addr)
	return proxy
}

func (s *stand) table() *table.Table {
	s.Helper()
	t, err := table.New(s.pool, table.Config{URL: secure.Secret(s.url), Layout: s.layout, SharedWith: s.sharedWith}, "orders")
	s.must(err)
	return t
}

func (s *stand) look(key string, want table.Finding) error {
	if s.watches[key] == nil {
		s.watches[key] = &table.Watch{}
	}
	if got, err := s.table().Look(s.ctx, key, s.watches[key]); got != want || (err != nil) != (want == table.NotKnown) {
		return fmt.Errorf("%s is %s (%v), want %s", key, got, err, want)
	}
	return nil
}

func (s *stand) finds(key string, want table.Finding) {
	s.Helper()
	s.must(s.look(key, want))
}

func (s *stand) soonFinds(key string, want table.Finding) {
	s.Helper()
	s.must(testkit.Eventually(s.ctx, 20*time.Millisecond, func() error { return s.look(key, want) }))
}

func (s *stand) passes() {
	s.Helper()
	if warnings, err := s.table().Examine(s.ctx); err != nil || len(warnings) > 0 {
		s.Errorf("examination of %s: %v, warnings %v", s.layout, err, warnings)
	}
}

// refuses wants an examination to fail with these words, and a look to fail too.
func (s *stand) refuses(cause, remedy string) {
	s.Helper()
	_, err := s.table().Examine(s.ctx)
	p, _ := errors.AsType[table.Problem](err)
	if err == nil || !strings.Contains(p.Cause, cause) || !strings.Contains(p.Remedy, remedy) || strings.Contains(p.Error(), "hunter") {
		s.Errorf("examination of %s: %v, want %q and %q, and no password", s.layout, err, cause, remedy)
		return
	}
	s.finds("a", table.NotKnown)
}
