package table

import (
	"errors"
	"fmt"
	"strings"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"
)

// Problem is something wrong with the table or the connection to it. It contains no secret.
type Problem struct{ Cause, Remedy string }

func (p Problem) Error() string { return p.Cause + ": " + p.Remedy }

var errReplica = Problem{"the server is a replica or read-only, and may lack the latest rows", "name the primary in FORWARD_TABLE_URL"}

const (
	remedyColumn = "name the table's columns in FORWARD_TABLE, in their exact case"
	remedyLogin  = "check user, password and database in FORWARD_TABLE_URL"
	remedyServer = "check that the database is running and the table is not locked, then host, port and TLS in FORWARD_TABLE_URL"
	remedyType   = "this type is not supported: use text columns (or uuid for the key), or FORWARD_ON_UNKNOWN=lookup"
)

// explain turns an error into a Problem, and keeps nil.
func explain(err error, l layout) error {
	if _, explained := errors.AsType[Problem](err); explained || err == nil {
		return err
	}
	table, columns := l.quoted("")
	grant := fmt.Sprintf("GRANT SELECT (%s) ON %s to the user of FORWARD_TABLE_URL", columns, table)
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		_, atLogin := errors.AsType[*pgconn.ConnectError](err)
		return Problem{e.Message, postgresRemedy(e, atLogin, grant)}
	}
	if e, ok := errors.AsType[*mysql.MySQLError](err); ok {
		return Problem{e.Message, mysqlRemedy(e, grant)}
	}
	return Problem{strings.Join(strings.Fields(err.Error()), " "), remedyServer}
}

// postgresRemedy goes by https://www.postgresql.org/docs/current/errcodes-appendix.html.
func postgresRemedy(e *pgconn.PgError, atLogin bool, grant string) string {
	switch e.Code {
	case "42501": // insufficient_privilege
		if atLogin {
			return "GRANT CONNECT on the database to the user of FORWARD_TABLE_URL"
		}
		return grant + ", and GRANT USAGE on the schema"
	case "42P01", "3F000": // undefined_table, invalid_schema_name
		return "create the table, GRANT USAGE on the schema, or write schema.table in FORWARD_TABLE, in its exact case; " +
			"check the database in FORWARD_TABLE_URL"
	case "42703": // undefined_column
		return remedyColumn
	case "42883", "22003", "22007": // the column's type has no = or cannot hold the key
		return remedyType
	case "28000", "28P01", "3D000": // authorization, password, database name
		return remedyLogin
	case "42704": // undefined_object
		return "remove that parameter from FORWARD_TABLE_URL"
	case "08P01": // PgBouncer uses this code for all its errors
		if strings.Contains(e.Message, "unsupported startup parameter") {
			return "PgBouncer refuses it: remove options and similar parameters from FORWARD_TABLE_URL, and unset PGOPTIONS"
		}
		return remedyLogin + ", and PgBouncer's log"
	}
	return remedyServer
}

// mysqlRemedy goes by the error numbers that MariaDB and MySQL share.
func mysqlRemedy(e *mysql.MySQLError, grant string) string {
	switch e.Number {
	case 1142, 1143: // table or column access denied
		return grant + "; a missing table or column gives the same error, so check FORWARD_TABLE"
	case 1146: // no such table
		return "create the table, or correct FORWARD_TABLE or the database in FORWARD_TABLE_URL"
	case 1054: // unknown column
		return remedyColumn
	case 1044: // database access denied
		return remedyLogin + ", and " + grant
	case 1045, 1049, 1698: // login refused, unknown database
		return remedyLogin
	}
	return remedyServer
}
