package database

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"
)

// maxRows limits the rows of a Select.
const maxRows = 100

// ErrMisfit is wrapped by the error for a value that the server could not convert, such as 17abc for a column of numbers.
var ErrMisfit = errors.New("a value does not fit its column's type")

// Read runs a query so that "no rows" can be believed: on a primary, and on PostgreSQL with row security as an error
// instead of a filter. The query cannot write. After ErrMisfit, the connection can be used again.
func (c *Conn) Read(ctx context.Context, query Select, values map[string]string) (rows [][]string, err error) {
	// One statement tests the role too. Its LEFT JOIN has a result even if the query has none.
	statement := fmt.Sprintf("SELECT %s, found.* FROM (SELECT 1 AS one) AS one "+
		"LEFT JOIN (SELECT 1 AS rabbitonce_row, q.* FROM (%s) AS q LIMIT %d) AS found ON true", c.ReplicaTest(), query.SQL, maxRows)

	var result [][]string
	err = c.readOnly(ctx, func() (err error) {
		if c.Dialect == PostgreSQL {
			result, err = c.readPostgres(ctx, statement, query.Args(values))
		} else {
			result, err = c.readMySQL(ctx, statement, query.Args(values))
		}
		return err
	})
	if err != nil {
		return nil, err
	}

	for _, cells := range result {
		replicaTest, isRow := cells[0], cells[1] != ""
		if err := c.RefuseReplica(replicaTest); err != nil {
			return nil, err
		}
		if isRow {
			rows = append(rows, cells[2:])
		}
	}
	return rows, nil
}

// readOnly calls do in a transaction for an operator's query.
func (c *Conn) readOnly(ctx context.Context, do func() error) error {
	var settings []string
	if c.Dialect == PostgreSQL {
		settings = append(settings, "SET LOCAL row_security = off")
	}
	if c.Dialect == PostgreSQL && c.Schema != "" {
		settings = append(settings, "SET LOCAL search_path = "+c.Dialect.Quote(c.Schema))
	}

	return c.Transaction(ctx, "READ COMMITTED, READ ONLY", func() error {
		if err := c.execAll(ctx, settings); err != nil {
			return err
		}
		return do()
	})
}

func (c *Conn) readPostgres(ctx context.Context, statement string, args []any) ([][]string, error) {
	rows, err := c.Query(ctx, statement, args...)

	// invalid_text_representation, numeric_value_out_of_range, invalid_datetime_format, datetime_field_overflow
	misfits := []string{"22P02", "22003", "22007", "22008"}
	if failure, ok := errors.AsType[*Error](err); ok && slices.Contains(misfits, failure.Code) {
		return nil, fmt.Errorf("%w: %s", ErrMisfit, failure.Cause)
	}
	return rows, err
}

// readMySQL heeds warnings, because the server only warns when it takes ORD-17 for the number 0, and then finds no row.
func (c *Conn) readMySQL(ctx context.Context, statement string, args []any) ([][]string, error) {
	rows, err := c.Query(ctx, statement, args...)
	if err != nil {
		return nil, err
	}

	warnings, err := c.Query(ctx, "SHOW WARNINGS")
	for _, warning := range warnings {
		const truncatedValue, wrongValueForFunction = "1292", "1411"

		if code, message := warning[1], warning[2]; code == truncatedValue || code == wrongValueForFunction {
			return nil, fmt.Errorf("%w: %s", ErrMisfit, message)
		}
	}
	return rows, err
}

// HasRowSecurity reports whether [Conn.Read] has failed because row security applies to the user.
func HasRowSecurity(err error) bool {
	serverErr, ok := errors.AsType[*pgconn.PgError](err)
	return ok && serverErr.Routine == "check_enable_rls" // unlike the message, in any language
}
