package claimtable

import (
	"context"
	"errors"
	"slices"
	"time"

	"rabbitonce/dedup/database"
)

// Name is the name of the table, in the database and schema of the URL.
const Name = "rabbitonce_claims"

// replyTimeout is how long the database may take to answer a statement, or one step of a login.
const replyTimeout = 3 * time.Second

// Table reads and writes the table through a few connections, which it opens on demand. It is safe for concurrent use.
type Table struct {
	config database.Config
	pool   *pool
}

// tableConn is one connection to the table's database.
type tableConn struct {
	*database.Conn
	table        string // the table's quoted name
	opened       time.Time
	maySetConfig bool // PostgreSQL: the user may call set_config, which hardened databases forbid
	sentWrite    bool // a write was sent since the connection left the pool
}

// New checks the URL and returns the table that it leads to. It does not connect.
func New(config database.Config) (*Table, error) {
	if _, err := config.Locate(); err != nil {
		return nil, err
	}

	config.Timeout = replyTimeout
	config.PatientLogin = true
	config.PreferWritable = true

	table := &Table{config: config}
	table.pool = newPool(table.connect)
	return table, nil
}

// withConn calls do with a connection. do may be called twice: see runWithReconnect.
func (t *Table) withConn(ctx context.Context, do func(*tableConn) error) error {
	err := t.runWithReconnect(ctx, do)
	return withTableRemedy(err)
}

// runWithReconnect calls do with a connection. The server may have closed a connection that was opened earlier, so
// after a failure other than a timeout, do is called once more with another.
//
// There is no second call once a write was sent. A write that failed for us can be visible on the primary without
// having reached a synchronous standby, and the second call would take it for stored.
func (t *Table) runWithReconnect(ctx context.Context, do func(*tableConn) error) error {
	began := time.Now()
	conn, err := t.pool.take(ctx)
	if err != nil {
		return err
	}

	firstErr := do(conn)
	mayHaveBeenClosed := firstErr != nil && conn.opened.Before(began) && !database.TimedOut(firstErr)
	shouldRetry := mayHaveBeenClosed && !conn.sentWrite && ctx.Err() == nil
	t.pool.put(conn, firstErr)
	if !shouldRetry {
		return firstErr
	}

	err = t.runOnce(ctx, do)
	if err != nil && ctx.Err() != nil {
		return firstErr // the first call used up the time, so its error is the cause
	}
	return err
}

// runOnce calls do with a connection from the pool.
func (t *Table) runOnce(ctx context.Context, do func(*tableConn) error) error {
	conn, err := t.pool.take(ctx)
	if err != nil {
		return err
	}

	err = do(conn)
	t.pool.put(conn, err)
	return err
}

// connect opens a connection to the primary, and asks what must be known before a write.
func (t *Table) connect(ctx context.Context) (*tableConn, error) {
	dbConn, err := t.config.Connect(ctx)
	if err != nil {
		return nil, err
	}

	const schemaOfURL = ""
	conn := &tableConn{Conn: dbConn, table: dbConn.Table(schemaOfURL, Name)}
	if conn.Dialect == database.PostgreSQL {
		conn.maySetConfig, err = conn.hasRightToSetConfig(ctx)
	} else {
		err = conn.checkUniqueKey(ctx)
	}
	if err != nil {
		conn.Close()
		return nil, err
	}

	conn.opened = time.Now()
	return conn, nil
}

func (c *tableConn) hasRightToSetConfig(ctx context.Context) (bool, error) {
	rows, err := c.Query(ctx, "SELECT 1 WHERE has_function_privilege('set_config(text, text, boolean)', 'EXECUTE')")
	return len(rows) > 0, err
}

// checkUniqueKey fails unless the column id alone is the table's unique key. Without that key, MariaDB and MySQL would
// add a second row for an ID, and so grant every claim. PostgreSQL needs no check, because it refuses the write.
func (c *tableConn) checkUniqueKey(ctx context.Context) error {
	keyColumns, err := c.Query(ctx, "SHOW INDEX FROM "+c.table+" WHERE Non_unique = 0")
	if err != nil {
		return err
	}

	const columnNameIndex = 4 // the position of Column_name in a row of SHOW INDEX
	hasOtherColumn := slices.ContainsFunc(keyColumns, func(cells []string) bool { return cells[columnNameIndex] != "id" })
	if len(keyColumns) == 0 || hasOtherColumn {
		return &database.Error{
			Kind:  database.Invalid,
			Cause: "the unique key of " + Name + " is not the column id alone",
		}
	}

	return nil
}

// Close closes the idle connections. A connection that is in use is closed when that use ends.
func (t *Table) Close() { t.pool.close() }

// RestoreFirst is the advice for a missing table. A running replica writes to a new table at once, and a restore
// then fails on a duplicate key.
const RestoreFirst = "if the table was lost and you have a backup, stop all replicas and restore it instead"

// withTableRemedy gives a database error a more specific remedy if the table is missing, forbidden or has another
// schema. It returns nil for nil.
func withTableRemedy(err error) error {
	dbErr, ok := errors.AsType[*database.Error](err)
	if !ok {
		return err
	}

	explained := *dbErr
	switch {
	case NeedsSetup(dbErr):
		explained.Remedy = "run rabbitonce create-store, or give an administrator the SQL that rabbitonce check prints; " +
			RestoreFirst
	case dbErr.Kind == database.NoColumn, dbErr.Kind == database.Invalid:
		explained.Remedy = "the table is not ours, or was changed: " +
			"undo that, or rename it and run rabbitonce create-store, which starts without records"
	}
	return &explained
}
