package claimtable

import (
	"cmp"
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
	location := t.location()
	user, statements := t.planSetup(ctx, location)
	if user == "" {
		user = "rabbitonce" // a placeholder, because the server did not name the user
	}

	grant := fmt.Sprintf("GRANT SELECT, INSERT, UPDATE, DELETE ON %s TO %s", qualifiedName(location), user)
	statements = append(statements, grant)

	return strings.Join(statements, "; ") + ";"
}

// planSetup asks the server what is missing. It returns the URL's user as GRANT names it, or "" if that is unknown,
// and the statements that must run before the GRANT. In doubt, it assumes that the table is missing.
func (t *Table) planSetup(ctx context.Context, location database.Location) (user string, statements []string) {
	conn, err := t.config.Connect(ctx)
	if err != nil {
		return refusedAccount(err, location.Dialect), createStatements(location)
	}
	defer conn.Close()

	if location.Dialect == database.MySQL {
		return currentMySQLAccount(ctx, conn), createStatements(location)
	}
	return planPostgresSetup(ctx, conn, location)
}

var refusedAccountPattern = regexp.MustCompile(`for user '(.*)'@'(.*)' to database`)

// refusedAccount returns the quoted user@host that MariaDB or MySQL names when it denies access to a database.
// It returns "" for any other error.
func refusedAccount(loginErr error, dialect database.Dialect) string {
	match := refusedAccountPattern.FindStringSubmatch(loginErr.Error())
	if match == nil {
		return ""
	}

	user := match[1]
	host := match[2]
	return dialect.Quote(user) + "@" + dialect.Quote(host)
}

// currentMySQLAccount returns the quoted user@host of a connection, or "" if the query fails.
func currentMySQLAccount(ctx context.Context, conn *database.Conn) string {
	rows, err := conn.Query(ctx, "SELECT current_user()")
	if err != nil {
		return ""
	}

	account := rows[0][0]
	userEnd := max(0, strings.LastIndexByte(account, '@')) // the user's name may contain an @ too
	user := account[:userEnd]
	host := strings.TrimPrefix(account[userEnd:], "@")

	return database.MySQL.Quote(user) + "@" + database.MySQL.Quote(host)
}

// planPostgresSetup returns the connection's quoted user, and the statements for what is missing: the schema, the
// right to use the schema, and the table. If the query fails, the user is "" and only the table counts as missing.
func planPostgresSetup(
	ctx context.Context, conn *database.Conn, location database.Location,
) (user string, statements []string) {
	const (
		selectUsage    = "SELECT has_schema_privilege(oid, 'USAGE') FROM pg_namespace WHERE nspname = $1"
		inSchemaOrPath = "nspname = $1 OR ($3 AND pg_table_is_visible(c.oid))"
		selectTable    = "SELECT 1 FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace " +
			"WHERE relname = $2 AND (" + inSchemaOrPath + ")"
		query = "SELECT quote_ident(current_user), (" + selectUsage + "), EXISTS (" + selectTable + ")"
	)

	schema := cmp.Or(location.Schema, "public")
	usesSearchPath := location.Schema == ""
	rows, err := conn.Query(ctx, query, schema, Name, usesSearchPath)
	if err != nil {
		return "", createStatements(location)
	}

	cells := rows[0]
	user = cells[0]
	schemaExists := cells[1] != "" // otherwise the privilege is NULL
	mayUseSchema := cells[1] == "t"
	tableExists := cells[2] == "t"

	quotedSchema := location.Dialect.Quote(schema)
	if !schemaExists {
		statements = append(statements, "CREATE SCHEMA "+quotedSchema)
	}
	if !mayUseSchema {
		statements = append(statements, "GRANT USAGE ON SCHEMA "+quotedSchema+" TO "+user)
	}
	if !tableExists {
		statements = append(statements, createStatements(location)...)
	}

	return user, statements
}

// Create creates the table as the URL's user, unless it exists.
func (t *Table) Create(ctx context.Context) (created bool, err error) {
	_, _, err = t.Read(ctx, "") // any key shows whether the table can be read
	if !t.mayBeMissing(err) {
		return false, err
	}

	config := t.config
	config.Timeout = 0 // selects the default of package database, which is longer than statementTimeout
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
	return err == nil, err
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
