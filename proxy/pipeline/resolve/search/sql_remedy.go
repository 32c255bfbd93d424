package search

import (
	"cmp"
	"errors"
	"fmt"

	"rabbitonce/dedup/database"
)

const remedyDatabase = "check that the database is running and the table is not locked, then host, port and TLS in FORWARD_LOOKUP_URL"

func (s *sqlTransport) remedy(err error) string {
	column := "the column that holds {" + s.query.Shown + "}"

	if failed, ok := errors.AsType[*queryError](err); ok {
		return s.failureRemedy(failed.err)
	}

	switch {
	case errors.Is(err, ErrEchoes), errors.Is(err, ErrIgnoresFilter), errors.Is(err, errRowForAny):
		return "let FORWARD_LOOKUP_BODY select " + column + ", and only from the rows that have that value: no count, and no OR"
	case errors.Is(err, ErrOtherValue):
		return "let FORWARD_LOOKUP_BODY select " + column + ". If the service stores it in another spelling, search for {mark}"
	case errors.Is(err, database.ErrMisfit):
		return "let FORWARD_LOOKUP_BODY search " + column + ". If the service stores it in another spelling, search for {mark}"
	case errors.Is(err, ErrBlind):
		return "check that FORWARD_LOOKUP_URL names the service's own database, and that FORWARD_LOOKUP_BODY searches " + column +
			", in every row that a success leaves. " +
			"If a restore or a deletion in the service has removed that work, this ends with the next success"
	case errors.Is(err, ErrNoWitness):
		return Remedy(err)
	case errors.Is(err, ErrUnsearchable):
		return "use only {mark} in FORWARD_LOOKUP_BODY"
	default:
		return "check the service, and FORWARD_HEALTH_PATH" // no other error comes from the database
	}
}

// failureRemedy says what to do about a query that has failed.
func (s *sqlTransport) failureRemedy(err error) string {
	const (
		mysqlDatabaseDenied = "1044"
		postgresReadOnly    = "25006"
		mysqlReadOnly       = "1792"
	)

	grant := "GRANT SELECT ON " + cmp.Or(s.query.Select.Table(), "each table of the query") + " to the user of FORWARD_LOOKUP_URL"
	dbErr, isOfDatabase := errors.AsType[*database.Error](err)

	switch {
	case !isOfDatabase, database.TimedOut(err):
		return remedyDatabase + ". If the query is slow, " + s.indexRemedy()
	case database.HasRowSecurity(err):
		return "row security could hide saved work: run ALTER ROLE with BYPASSRLS for the user of FORWARD_LOOKUP_URL"
	case dbErr.Kind == database.Denied && s.query.Dialect == database.PostgreSQL:
		return grant + ", and GRANT USAGE on the schema"
	case dbErr.Kind == database.Denied:
		return grant + "; a missing table gives the same error, so check FORWARD_LOOKUP_BODY"
	case dbErr.Code == mysqlDatabaseDenied:
		return dbErr.Remedy + ": " + grant
	case dbErr.Kind == database.NoTable && s.query.Dialect == database.PostgreSQL:
		return "correct the table in FORWARD_LOOKUP_BODY or the database in FORWARD_LOOKUP_URL, or GRANT USAGE on the schema"
	case dbErr.Kind == database.NoTable:
		return "correct the table in FORWARD_LOOKUP_BODY or the database in FORWARD_LOOKUP_URL"
	case dbErr.Code == postgresReadOnly, dbErr.Code == mysqlReadOnly:
		return "let FORWARD_LOOKUP_BODY only read, without FOR UPDATE"
	case dbErr.Kind == database.NoColumn, dbErr.Kind == database.Invalid:
		return "correct FORWARD_LOOKUP_BODY, which runs as a subquery"
	default:
		return dbErr.Remedy
	}
}

// indexRemedy says how to make the query quick.
func (s *sqlTransport) indexRemedy() string {
	query := s.query.Select
	table, column := query.Table(), query.Column(s.query.Shown)
	isPostgres := s.query.Dialect == database.PostgreSQL
	hasPattern := query.HasPattern(s.query.Shown)

	switch {
	case hasPattern && (!isPostgres || table == "" || column == ""):
		return "let the service store the mark alone in an indexed column, and compare with =. Or add a condition on an indexed date, " +
			"which must reach further back than any message or dead letter waits"
	case table == "" || column == "":
		return "give the column that holds {" + s.query.Shown + "} an index"
	case hasPattern:
		return fmt.Sprintf("run: CREATE EXTENSION IF NOT EXISTS pg_trgm; "+
			"CREATE INDEX CONCURRENTLY ON %s USING gin (%s gin_trgm_ops)", table, column)
	case isPostgres:
		return fmt.Sprintf("run: CREATE INDEX CONCURRENTLY ON %s (%s)", table, column)
	default:
		return fmt.Sprintf("give a TEXT column a length, as in (%[2]s(64)), and run: ALTER TABLE %[1]s ADD INDEX (%[2]s)", table, column)
	}
}
