package claimtable

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"rabbitonce/dedup/database"
)

// noRightInDatabase is the error of MariaDB and MySQL at the login of a user who has not been granted anything yet.
const noRightInDatabase = "1044"

// NeedsSetup reports whether an error says that the table, or a right on it, is missing.
// The SQL that [Table.Setup] returns fixes both.
func NeedsSetup(err error) bool {
	dbErr, ok := errors.AsType[*database.Error](err)
	if !ok {
		return false
	}
	return dbErr.Kind == database.NoTable || dbErr.Kind == database.Denied || dbErr.Code == noRightInDatabase
}

// createStatements returns the statements that create the table and its index. The server chooses the index's name:
// a fixed name could still be taken by the index of an earlier table that was renamed.
func createStatements(location database.Location) []string {
	// The numbers come first, so that they need no padding.
	const numberColumns = "expires bigint NOT NULL, version bigint NOT NULL, sweep bigint NOT NULL"
	table := qualifiedName(location)

	if location.Dialect == database.MySQL {
		// IF NOT EXISTS, because the server does not tell a user without a right on the table whether it exists.
		const create = "CREATE TABLE IF NOT EXISTS %s " +
			"(%s, id binary(16) PRIMARY KEY, record varbinary(%d) NOT NULL, KEY (sweep)) ENGINE = InnoDB"
		return []string{fmt.Sprintf(create, table, numberColumns, MaxText)}
	}

	const create = "CREATE TABLE %s (%s, id bytea PRIMARY KEY, record bytea NOT NULL) WITH (fillfactor = 80)"
	return []string{
		fmt.Sprintf(create, table, numberColumns),
		"CREATE INDEX ON " + table + " (sweep)",
	}
}

// qualifiedName returns the table's name for SQL that an administrator runs. It includes the schema of the URL, if
// any, or on MariaDB and MySQL the database.
func qualifiedName(location database.Location) string {
	qualifier := location.Schema
	if location.Dialect == database.MySQL {
		qualifier = location.Database
	}

	if qualifier == "" {
		return Name
	}
	return location.Dialect.Quote(qualifier) + "." + Name
}

// location returns where the URL leads now, since the URL's file may have changed. If the current URL is invalid, the
// URL from the start is used.
func (t *Table) location() database.Location {
	current := t.config
	current.URL = current.CurrentURL()

	location, err := current.Locate()
	if err != nil {
		location, _ = t.config.Locate() // New has checked this URL
	}
	return location
}

// Setup returns the SQL, on one line, with which an administrator creates the table and lets the URL's user use it.
func (t *Table) Setup(ctx context.Context) string {
	return strings.Join(t.planSetup(ctx), "; ") + ";"
}

// planSetup asks the server what is missing, and returns the statements that add it. In doubt, it assumes that the
// table is missing.
func (t *Table) planSetup(ctx context.Context) []string {
	conn, err := t.config.Connect(ctx)
	if err != nil {
		location := t.location()
		return createAndGrant(location, refusedAccount(err, location.Dialect))
	}
	defer conn.Close()

	if conn.Dialect == database.MySQL {
		return createAndGrant(conn.Location, currentMySQLAccount(ctx, conn))
	}

	statements, err := planPostgresSetup(ctx, conn)
	if err != nil {
		return createAndGrant(conn.Location, placeholderUser)
	}
	return statements
}

// placeholderUser stands in the setup's SQL if the server does not name the user.
const placeholderUser = "rabbitonce"

func createAndGrant(location database.Location, quotedUser string) []string {
	return append(createStatements(location), grantStatement(location, quotedUser))
}

func grantStatement(location database.Location, quotedUser string) string {
	return "GRANT SELECT, INSERT, UPDATE, DELETE ON " + qualifiedName(location) + " TO " + quotedUser
}

var refusedAccountPattern = regexp.MustCompile(`for user '(.*)'@'(.*)' to database`)

// refusedAccount returns the quoted user@host that MariaDB or MySQL names when it denies access to a database.
// It returns placeholderUser for any other error.
func refusedAccount(loginErr error, dialect database.Dialect) string {
	match := refusedAccountPattern.FindStringSubmatch(loginErr.Error())
	if match == nil {
		return placeholderUser
	}

	user := match[1]
	host := match[2]
	return dialect.Quote(user) + "@" + dialect.Quote(host)
}

// currentMySQLAccount returns the quoted user@host of a connection, or placeholderUser if the query fails.
func currentMySQLAccount(ctx context.Context, conn *database.Conn) string {
	rows, err := conn.Query(ctx, "SELECT current_user()")
	if err != nil {
		return placeholderUser
	}

	account := rows[0][0]
	userEnd := max(0, strings.LastIndexByte(account, '@')) // the user's name may contain an @ too
	user := account[:userEnd]
	host := strings.TrimPrefix(account[userEnd:], "@")

	return database.MySQL.Quote(user) + "@" + database.MySQL.Quote(host)
}

// Create creates the table as the URL's user, unless it exists.
func (t *Table) Create(ctx context.Context) (created bool, err error) {
	_, _, err = t.Read(ctx, "") // any key shows whether the table can be read
	if !t.mayBeMissing(err) {
		return false, err
	}

	config := t.config
	config.Timeout = 0 // selects the default of package database, which is longer than replyTimeout
	conn, err := config.Connect(ctx)
	if err != nil {
		return false, err
	}
	defer conn.Close()

	err = conn.Transaction(ctx, "READ COMMITTED", func() error {
		for _, statement := range createStatements(conn.Location) {
			if _, err := conn.Exec(ctx, statement); err != nil {
				return err
			}
		}
		return nil
	})
	if createdByAnother(err) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("create the table, the store's only step that needs a transaction: %w", err)
	}
	return true, nil
}

// createdByAnother reports whether PostgreSQL refused CREATE TABLE because another process was faster.
func createdByAnother(err error) bool {
	const (
		duplicateTable     = "42P07"
		duplicateRowType   = "42710"
		duplicateInCatalog = "23505"
	)

	dbErr, ok := errors.AsType[*database.Error](err)
	return ok && (dbErr.Code == duplicateTable || dbErr.Code == duplicateRowType || dbErr.Code == duplicateInCatalog)
}

// mayBeMissing reports whether the error of a read can mean that the table does not exist. A denied read counts only
// on MariaDB and MySQL, which give that error for a missing table too.
func (t *Table) mayBeMissing(readErr error) bool {
	if database.KindOf(readErr) == database.Denied {
		return t.location().Dialect != database.PostgreSQL
	}
	return NeedsSetup(readErr)
}

// Removal returns the SQL with which an operator removes the row of a key.
func (t *Table) Removal(key string) string {
	location := t.location()

	binaryLiteral := "decode('%x', 'hex')"
	if location.Dialect == database.MySQL {
		binaryLiteral = "X'%x'"
	}
	id := fmt.Sprintf(binaryLiteral, rowIDOf(key))

	return "DELETE FROM " + qualifiedName(location) + " WHERE id = " + id + ";"
}
