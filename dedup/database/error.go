package database

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"
)

// Kind classifies an [Error], so that callers can branch on it.
type Kind string

// The kinds. The caller knows its tables, and so has a better remedy for NoTable, NoColumn and Denied.
//
// MariaDB and MySQL also report a missing table as Denied, if the user has no rights on that table.
const (
	Unavailable Kind = "unavailable" // no answer, or an error of no other kind
	Login       Kind = "login"       // the URL or its user cannot be used
	Replica     Kind = "replica"     // the server is a replica or read-only
	NoTable     Kind = "no-table"    // or no schema; PostgreSQL hides tables in a schema without USAGE
	NoColumn    Kind = "no-column"
	Denied      Kind = "denied"   // a right is missing
	Conflict    Kind = "conflict" // a deadlock or serialization error: no effect, and safe to repeat
	Invalid     Kind = "invalid"  // the statement or a value does not fit the table: no effect
)

// Error is a failure of a connection or a statement. It contains no secret.
type Error struct {
	Kind   Kind
	Code   string // PostgreSQL's SQLSTATE or MySQL's error number; empty unless the server sent the error
	Cause  string // what went wrong
	Remedy string // what an operator can do about it

	err                error
	tooManyConnections bool
}

func (e *Error) Error() string { return e.Cause + ": " + e.Remedy }

// Unwrap returns the cause of a context that ended, or the driver's error.
func (e *Error) Unwrap() error { return e.err }

// KindOf returns the kind of an [*Error] in err, or "" if there is none.
func KindOf(err error) Kind {
	if dbErr, ok := errors.AsType[*Error](err); ok {
		return dbErr.Kind
	}
	return ""
}

var errNoAnswer = errors.New("the database did not answer")

func noAnswerWithin(limit time.Duration) error {
	return fmt.Errorf("%w within %v", errNoAnswer, limit.Round(100*time.Millisecond))
}

// TimedOut reports whether err says that the database did not answer within Config.Timeout.
func TimedOut(err error) bool { return errors.Is(err, errNoAnswer) }

// TooManyConnections reports whether a login was refused because of a limit on open connections.
func TooManyConnections(err error) bool {
	dbErr, ok := errors.AsType[*Error](err)
	return ok && dbErr.tooManyConnections
}

// In remedies, {URL} stands for Config.Variable.
const (
	remedyServer = "check that the database is running and the table is not locked, then host, port and TLS in {URL}, " +
		"and whether a pooler such as PgBouncer has run out of connections"
	remedyLogin   = "check user, password and database in {URL}"
	remedyPrimary = "name the primary in {URL}"
	remedyTable   = "create the table, or correct its name or the database in {URL}"
	remedyColumn  = "add the column to the table"
	remedyInvalid = "compare the table's columns, types and indexes with its definition in the manual"
	remedyGrant   = "grant that right to the user of {URL}"
	remedyRepeat  = "none is needed unless it keeps happening: then look for other writers of the table"
	remedyCrowded = "close other connections, or raise the limit of the server or of the user of {URL}"
	remedyTLS     = "turn TLS on with sslmode=verify-full in {URL}"
	remedyQuota   = "lift the hourly quotas of the user of {URL}: " +
		"ALTER USER ... WITH MAX_QUERIES_PER_HOUR 0 MAX_UPDATES_PER_HOUR 0 MAX_CONNECTIONS_PER_HOUR 0"
	remedyPoolMode = "set pool_mode = transaction in PgBouncer, or name the database's own host and port in {URL}"
)

// newError converts a driver's error into an Error with a kind, a cause and a remedy. The cause is the server's
// message if there is any, otherwise the reason why ctx ended, and otherwise the driver's text.
func (c *Conn) newError(ctx context.Context, err error) *Error {
	// A dial can notice the deadline before the context does. Wait for the context, so that it has a cause.
	if deadline, ok := ctx.Deadline(); ok && !time.Now().Before(deadline) {
		<-ctx.Done()
	}

	result := &Error{
		Kind:   Unavailable,
		Cause:  strings.Join(strings.Fields(err.Error()), " "), // on one line
		Remedy: remedyServer,
		err:    err,
	}

	postgresErr, fromPostgres := errors.AsType[*pgconn.PgError](err)
	mysqlErr, fromMySQL := errors.AsType[*mysql.MySQLError](err)
	_, isOtherHost := errors.AsType[x509.HostnameError](err)
	contextErr := context.Cause(ctx)

	switch {
	case fromPostgres:
		_, atLogin := errors.AsType[*pgconn.ConnectError](err)
		result.Code = postgresErr.Code
		result.Cause = postgresErr.Message
		result.Kind, result.Remedy = classifyPostgres(postgresErr, atLogin)

	case fromMySQL:
		withoutTLS := errors.Is(err, errWithoutTLS)
		result.Code = strconv.Itoa(int(mysqlErr.Number))
		result.Cause = mysqlErr.Message
		result.Kind, result.Remedy = classifyMySQL(mysqlErr, withoutTLS)

	case errors.Is(err, mysql.ErrCleartextPassword):
		result.Kind = Login
		result.Cause = "this user's login sends the password itself, as PAM and IAM do, which needs a verified server"
		result.Remedy = "add allowCleartextPasswords=true and sslmode=verify-full to {URL}, " +
			"with sslrootcert=FILE for a private CA"

	case isOtherHost:
		result.Remedy = "write a host of the server's TLS certificate into {URL}; " +
			"with a private CA, sslmode=verify-ca&sslrootcert=FILE accepts any host"

	case contextErr != nil:
		result.Cause = contextErr.Error()
		result.err = contextErr
	}

	result.tooManyConnections = result.Remedy == remedyCrowded
	result.Remedy = strings.ReplaceAll(result.Remedy, "{URL}", c.config.Variable)
	return result
}

// replicaError returns the error for a server that is not the primary.
func (c *Conn) replicaError() *Error {
	return &Error{
		Kind:   Replica,
		Cause:  "the server is a replica or read-only, and may lack the latest rows",
		Remedy: strings.ReplaceAll(remedyPrimary, "{URL}", c.config.Variable),
	}
}

// joinFailures combines the failures of all servers into one error, which lists the cause for each server.
// The kind and the remedy come from the most relevant failure.
func joinFailures(servers []server, failures []*Error) *Error {
	if len(failures) == 1 {
		return failures[0]
	}

	causes := make([]string, len(failures))
	for i, failure := range failures {
		causes[i] = servers[i].address + ": " + failure.Cause
	}

	joined := *mostRelevant(failures)
	joined.Cause = strings.Join(causes, "; ")
	return &joined
}

// mostRelevant returns the failure whose remedy to show. Among several hosts, replicas and unavailable hosts are
// expected. So any other failure, such as a refused login, comes first, then an unavailable host, then a replica.
func mostRelevant(failures []*Error) *Error {
	for _, failure := range failures {
		if !failure.isExpectedOfSomeHost() {
			return failure
		}
	}

	for _, failure := range failures {
		if failure.Kind == Unavailable {
			return failure
		}
	}

	return failures[0]
}

// isExpectedOfSomeHost reports whether the host is a replica or seems to be down.
func (e *Error) isExpectedOfSomeHost() bool {
	seemsDown := e.Kind == Unavailable && !e.tooManyConnections
	return seemsDown || e.Kind == Replica
}

// classifyPostgres returns the kind and the remedy for an error that PostgreSQL or PgBouncer sent.
// The codes are listed in https://www.postgresql.org/docs/current/errcodes-appendix.html.
func classifyPostgres(serverErr *pgconn.PgError, atLogin bool) (kind Kind, remedy string) {
	switch serverErr.Code {
	case "42P01", "3F000": // undefined_table, invalid_schema_name
		return NoTable, remedyTable
	case "42703": // undefined_column
		return NoColumn, remedyColumn
	case "40001", "40P01": // serialization_failure, deadlock_detected
		return Conflict, remedyRepeat
	case "25006": // read_only_sql_transaction
		return Replica, remedyPrimary + ", and a user without default_transaction_read_only"
	case "53300": // too_many_connections
		return Unavailable, remedyCrowded
	case "42501": // insufficient_privilege
		if atLogin {
			return Login, "GRANT CONNECT on the database to the user of {URL}"
		}
		return Denied, remedyGrant
	case "28P01": // invalid_password
		return Login, remedyLogin + "; an expired password (VALID UNTIL) gives the same error"
	case "28000", "3D000": // invalid_authorization_specification, invalid_catalog_name
		if strings.Contains(serverErr.Message, "pg_hba.conf") {
			return Login, "allow this host and user in pg_hba.conf; if it has only a hostssl line, " + remedyTLS
		}
		return Login, remedyLogin
	case "42704": // undefined_object; at the login, a setting that the server does not know
		if atLogin {
			return Login, "remove that parameter from {URL}"
		}
	case "55000": // object_not_in_prerequisite_state, such as a published table without a replica identity
		if serverErr.Hint != "" {
			return Unavailable, "follow the server's hint: " + serverErr.Hint
		}
	case "08P01": // PgBouncer uses this code for all its errors
		return classifyPgBouncer(serverErr.Message)
	}

	return classifySQLState(serverErr.Code)
}

// classifyPgBouncer returns the kind and the remedy for an error message of PgBouncer.
func classifyPgBouncer(message string) (kind Kind, remedy string) {
	switch {
	case strings.Contains(message, "unsupported startup parameter"):
		return Login, "PgBouncer refuses it: remove options and similar parameters from {URL}, and unset PGOPTIONS"
	case strings.Contains(message, "no more connections allowed"):
		return Unavailable, remedyCrowded
	case strings.Contains(message, "statement pooling mode"):
		return Unavailable, remedyPoolMode
	default:
		return Unavailable, remedyLogin + ", and PgBouncer's log"
	}
}

// classifyMySQL returns the kind and the remedy for an error that MariaDB or MySQL sent. The two share their error
// numbers below 1900. withoutTLS means that the URL forbids TLS.
func classifyMySQL(serverErr *mysql.MySQLError, withoutTLS bool) (kind Kind, remedy string) {
	switch serverErr.Number {
	case 1146: // no such table
		return NoTable, remedyTable
	case 1054: // unknown column
		return NoColumn, remedyColumn
	case 1142, 1143: // access denied to a table, to a column
		return Denied, remedyGrant
	case 1213, 1020: // deadlock; MariaDB's innodb_snapshot_isolation
		return Conflict, remedyRepeat
	case 1290, 1792, 1836: // read_only, a read-only transaction, innodb_read_only
		return Replica, remedyPrimary
	case 1040, 1203: // too many connections
		return Unavailable, remedyCrowded
	case 1226: // a limit of the user, which the message names
		if strings.Contains(serverErr.Message, "max_user_connections") {
			return Unavailable, remedyCrowded
		}
		return Unavailable, remedyQuota
	case 1044: // no right on anything in the database
		return Login, remedyLogin + ", and that the user has a right in that database"
	case mysqlAccessDenied:
		if withoutTLS {
			return Login, remedyLogin + "; a user with REQUIRE SSL gets the same error: then " + remedyTLS
		}
		return Login, remedyLogin + "; a user with REQUIRE X509 gets the same error without sslcert and sslkey"
	case 1049, 1698: // unknown database, login refused
		return Login, remedyLogin
	case mysqlSecureTransportRequired:
		return Login, remedyTLS
	case 1820, 1862: // password expired
		return Login, "the password has expired: set a new one with ALTER USER, and write it into {URL}"
	case 3118, 4151: // account locked, in MySQL and in MariaDB
		return Login, "unlock the user of {URL} with ALTER USER and ACCOUNT UNLOCK"
	case 1130: // host not allowed
		return Login, "create the user of {URL} for this host"
	case 1364, 1366: // no default, incorrect value
		return Invalid, remedyInvalid
	}

	return classifySQLState(string(serverErr.SQLState[:]))
}

// classifySQLState returns the kind and the remedy for an error by its class: the first two characters of its SQLSTATE.
func classifySQLState(sqlState string) (kind Kind, remedy string) {
	const (
		dataException       = "22"
		constraintViolation = "23"
		syntaxError         = "42"
	)

	for _, class := range []string{dataException, constraintViolation, syntaxError} {
		if strings.HasPrefix(sqlState, class) {
			return Invalid, remedyInvalid
		}
	}
	return Unavailable, remedyServer
}
