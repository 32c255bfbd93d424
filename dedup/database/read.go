package database

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"
)

const (
	maxRows    = 100 // of a Select
	ownColumns = 2   // come before those of a Select: the server's role, and whether there is a row
)

var (
	mysqlNumberType = regexp.MustCompile(`INT$|^(DECIMAL|FLOAT|DOUBLE)$`)
	number          = regexp.MustCompile(`^\d+(\.\d+)?$`)
)

// ErrMisfit is wrapped by the error for a value that the server could not convert, such as 17abc for a column of numbers.
var ErrMisfit = errors.New("a value does not fit its column's type")

// Read runs a query so that "no rows" can be believed: on a primary, and on PostgreSQL with row security as an error
// instead of a filter. The query cannot write, and should select the value of placeholder. After ErrMisfit, the connection can
// be used again.
func (c *Conn) Read(ctx context.Context, query Select, values map[string]string, placeholder string) ([][]string, error) {
	args := query.Args(values)
	rows, err := c.read(ctx, query, args, values[placeholder])
	if c.Dialect != PostgreSQL || !errors.Is(err, ErrMisfit) {
		return rows, err
	}

	// A misfit hides every other fault, such as a missing right or a standby. NULL fits any type.
	nulls := make([]any, len(args))
	_, fault := c.read(ctx, query, nulls, "")
	return nil, cmp.Or(fault, err)
}

func (c *Conn) read(ctx context.Context, query Select, args []any, wanted string) (rows [][]string, err error) {
	// One statement tests the role too. Its LEFT JOIN has a result even if the query has none.
	statement := fmt.Sprintf("SELECT %s, found.* FROM (SELECT 1 AS one) AS one "+
		"LEFT JOIN (SELECT 1 AS rabbitonce_row, q.* FROM (%s) AS q LIMIT %d) AS found ON true", c.ReplicaTest(), query.SQL, maxRows)

	var result [][]string
	err = c.readOnly(ctx, func() (err error) {
		if c.Dialect == PostgreSQL {
			result, err = c.readPostgres(ctx, statement, args)
		} else {
			result, err = c.readMySQL(ctx, statement, args, wanted)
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
			rows = append(rows, cells[ownColumns:])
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

// readMySQL refuses a wanted text if the query selects only numbers. The server would take ORD-17 for 0 and find no row, with
// an index even without a warning.
func (c *Conn) readMySQL(ctx context.Context, statement string, args []any, wanted string) ([][]string, error) {
	ctx, cancel := withTimeout(ctx, c.config.timeout())
	defer cancel()

	rows, types, err := c.driver.(mysqlConn).queryWithTypes(ctx, statement, args)
	if err != nil {
		return nil, c.newError(ctx, err)
	}

	holdsText := slices.ContainsFunc(types[ownColumns:], func(name string) bool { return !mysqlNumberType.MatchString(name) })
	if !holdsText && !number.MatchString(wanted) {
		return nil, fmt.Errorf("%w: %q is no number", ErrMisfit, wanted)
	}
	return rows, nil
}

// HasRowSecurity reports whether [Conn.Read] has failed because row security applies to the user.
func HasRowSecurity(err error) bool {
	serverErr, ok := errors.AsType[*pgconn.PgError](err)
	return ok && serverErr.Routine == "check_enable_rls" // unlike the message, in any language
}
