package outbox

import (
	"cmp"
	"context"
	"regexp"

	"rabbitonce/dedup/database"
	"rabbitonce/proxy/config"
)

// tableSchema is what the database's catalogue says about the table.
type tableSchema struct {
	transactional bool
	absoluteTime  bool // due_at does not depend on a session's time zone
	seqIndexed    bool
	dueIndexed    bool
	seqNullable   bool
	dueNullable   bool
}

// Examine checks the table's columns, indexes and rights, and changes no row. The error is a [Problem].
func Examine(ctx context.Context, cfg config.Outbox) (warnings []Problem, err error) {
	t := &table{cfg: cfg}
	defer t.close()

	// The first poll connects and examines the table.
	if _, _, err := t.poll(ctx); err != nil {
		return nil, t.names.explain(err)
	}
	return t.warnings, nil
}

// refusedAccount matches the account in MariaDB's and MySQL's refusal of a user who has no right in the database yet.
var refusedAccount = regexp.MustCompile(`'[^'\\]*'@'[^'\\]*'`)

// These statements select the current user, quoted as GRANT needs it.
const (
	postgresUserQuery = "SELECT quote_ident(current_user)"
	mySQLUserQuery    = "SELECT " +
		"concat(quote(left(current_user(), char_length(current_user()) - locate('@', reverse(current_user())))), '@', " +
		"quote(substring_index(current_user(), '@', -1)))"
)

// connect opens the connection, chooses the dialect and examines the table. Even if it fails, it fills in t.names as
// far as it can, because the remedy for the error names the table and the user.
func (t *table) connect(ctx context.Context) (err error) {
	// Read the URL's file once, so that Locate and Connect use the same URL.
	target := t.cfg.Database()
	target.URL = target.CurrentURL()
	target.URLFile = "" // do not read the file again

	location, _ := target.Locate() // Connect reports the error
	schema, name := t.cfg.Names()
	t.names = names{
		dialect: location.Dialect,
		schema:  cmp.Or(schema, location.Schema),
		name:    name,
	}

	t.conn, err = target.Connect(ctx)
	if err != nil {
		// We cannot ask for the user's name, but MariaDB and MySQL may quote it in their refusal.
		t.names.user = refusedAccount.FindString(err.Error())
		return err
	}

	var userQuery string
	if location.Dialect == database.MySQL {
		t.sql = mySQL{conn: t.conn, names: t.names}
		userQuery = mySQLUserQuery
	} else {
		t.sql = &postgres{conn: t.conn, table: t.names.table()}
		userQuery = postgresUserQuery
	}

	cells, err := t.conn.Query(ctx, userQuery)
	if err != nil {
		return err
	}
	t.names.user = cells[0][0]

	return t.examine(ctx)
}

// examine checks the table's schema and our rights. To test the rights, it runs each kind of statement so that no row
// matches. Without this test, a relay that may take rows but not delete them would publish them for ever.
func (t *table) examine(ctx context.Context) error {
	schema, err := t.sql.describe(ctx)
	if err != nil {
		return err
	}

	t.warnings, err = t.names.checkSchema(schema)
	if err != nil {
		return err
	}

	const noRows, noLease = 0, 0
	if _, err := t.sql.take(ctx, noRows, noLease); err != nil {
		return err
	}

	// This row matches nothing in the table. reschedule accepts only postponed and failed rows.
	absent := []*row{{seq: -1, version: "no such row", postponed: true}}
	if err := t.sql.reschedule(ctx, absent); err != nil {
		return err
	}
	return t.sql.remove(ctx, absent)
}
