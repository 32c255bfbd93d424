package table

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

// closeTimeout is how long the driver gets to cancel a running statement and say goodbye.
const closeTimeout = 250 * time.Millisecond

// Every INSERT holds RowExclusiveLock on its table until other sessions can see its commit. Without writers the result is one row
// with NULLs.
const postgresWriters = `
SELECT pg_is_in_recovery(), virtualtransaction, pid FROM (SELECT $1::text::regclass AS target) t
LEFT JOIN pg_locks ON locktype = 'relation' AND mode = 'RowExclusiveLock' AND granted AND relation = target
 AND database = (SELECT oid FROM pg_database WHERE datname = current_database())`

const postgresColumns = `
SELECT attname, format_type(atttypid, atttypmod),
 CASE WHEN 'uuid'::regtype IN (t.oid, typbasetype) THEN 'uuid' WHEN typcategory = 'S' THEN 'text' END,
 (typname = 'citext' OR NOT collisdeterministic)::int
FROM pg_attribute JOIN pg_type t ON t.oid = atttypid LEFT JOIN pg_collation c ON c.oid = attcollation
WHERE attrelid = $1::text::regclass`

const postgresIndexes = `
SELECT indexrelid, attname FROM pg_index JOIN pg_attribute ON attrelid = indrelid AND attnum = ANY (indkey[0:indnkeyatts - 1])
WHERE indrelid = $1::text::regclass AND indisunique AND indisvalid AND indpred IS NULL AND indexprs IS NULL`

// row_security_active stays true under any policy, so the policies of this user must show every row.
const postgresHidesRows = `
SELECT row_security_active($1::text) AND NOT coalesce(bool_or(polpermissive AND shows_all) AND bool_and(polpermissive OR shows_all), false)
FROM (SELECT polpermissive, pg_get_expr(polqual, polrelid) = 'true' AS shows_all FROM pg_policy
 WHERE polrelid = $1::text::regclass AND polcmd IN ('r', '*')
 AND EXISTS (SELECT FROM unnest(polroles) r WHERE CASE r WHEN 0 THEN true ELSE pg_has_role(r, 'USAGE') END)) p`

type postgres struct{ conn *pgconn.PgConn }

func postgresDialer(url string) (dialer, error) {
	cfg, err := pgconn.ParseConfig(url)
	if err != nil {
		if e, ok := errors.AsType[*pgconn.ParseConfigError](err); ok {
			e.ConnString = "" // the driver hides passwords only as far as it can
		}
		return nil, errors.New(strings.TrimPrefix(err.Error(), "cannot parse ``: "))
	}
	cfg.RuntimeParams["application_name"] = cmp.Or(cfg.RuntimeParams["application_name"], "rabbitonce")
	return func(ctx context.Context) (database, error) {
		conn, err := pgconn.ConnectConfig(ctx, cfg)
		if err != nil {
			return nil, err
		}
		return postgres{conn}, nil
	}, nil
}

// read uses two transactions, so that the snapshot of the rows is taken after the locks were read, at any isolation level.
func (p postgres) read(ctx context.Context, l layout, want row) (seen reading, err error) {
	table, _ := l.quoted(`"`)
	locks, err := p.query(ctx, postgresWriters, table)
	if err != nil {
		return seen, err
	}
	for _, lock := range locks {
		if lock[0] != "f" {
			return seen, errReplica
		}
		if lock[1] != "" {
			seen.writers = append(seen.writers, Writer{Transaction: lock[1], PID: cmp.Or(lock[2], "prepared")})
		}
	}
	statement := fmt.Sprintf(`SELECT "%[2]s"::text FROM %[1]s WHERE "%[2]s" = $1`, table, l.key)
	if l.queue != "" {
		statement = fmt.Sprintf(`SELECT "%[2]s"::text, "%[3]s"::text FROM %[1]s WHERE "%[2]s" = $1 AND "%[3]s" = $2`, table, l.key, l.queue)
	}
	seen.committed, err = p.query(ctx, statement, want...)
	if e, ok := errors.AsType[*pgconn.PgError](err); ok && e.Code == "22P02" { // invalid input syntax: no transaction can store this key
		return reading{}, nil
	}
	return seen, err
}

func (p postgres) describe(ctx context.Context, l layout) (*form, error) {
	table, _ := l.quoted(`"`)
	hides, hidesErr := p.query(ctx, postgresHidesRows, table)
	columns, columnsErr := p.query(ctx, postgresColumns, table)
	indexes, indexesErr := p.query(ctx, postgresIndexes, table)
	if err := cmp.Or(hidesErr, columnsErr, indexesErr); err != nil {
		return nil, err
	}
	if len(hides) == 0 || hides[0][0] != "f" {
		return nil, Problem{
			"row security can hide rows of " + table + ", which would look not done",
			"add a policy: CREATE POLICY rabbitonce ON " + table + " FOR SELECT TO <user> USING (true), and exempt the user from restrictive ones",
		}
	}
	return newForm(l, columns, indexes, func(a, b string) bool { return a == b }), nil
}

// query runs one statement as its own transaction. It names no prepared statement, so it works in PgBouncer's transaction mode.
func (p postgres) query(ctx context.Context, statement string, args ...string) ([]row, error) {
	values := make([][]byte, len(args))
	for i, arg := range args {
		values[i] = []byte(arg)
	}
	result := p.conn.ExecParams(ctx, statement, values, nil, nil, nil).Read()
	rows := make([]row, len(result.Rows))
	for i, cells := range result.Rows {
		for _, cell := range cells {
			rows[i] = append(rows[i], string(cell))
		}
	}
	return rows, result.Err
}

func (p postgres) close() {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	_ = p.conn.Close(ctx)
	select {
	case <-p.conn.CleanupDone():
	case <-ctx.Done():
		_ = p.conn.Conn().Close()
	}
}
