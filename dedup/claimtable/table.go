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

const (
	maxConnections   = 4 // one for each batch in flight, and one for everything else
	statementTimeout = 2 * time.Second
)

// Table reads and writes the table through a few connections, which it opens on demand. It is safe for concurrent use.
type Table struct {
	config database.Config
	inUse  chan struct{} // a semaphore: one value for each connection in use
	idle   idlePool
}

// tableConn is one connection to the table's database.
type tableConn struct {
	*database.Conn
	table     string // the table's quoted name
	sentWrite bool   // a write was sent since the connection left the pool
}

// New checks the URL and returns the table that it leads to. It does not connect.
func New(config database.Config) (*Table, error) {
	if _, err := config.Locate(); err != nil {
		return nil, err
	}

	config.Timeout = statementTimeout
	return &Table{
		config: config,
		inUse:  make(chan struct{}, maxConnections),
	}, nil
}

// withConn calls do with a connection, as soon as fewer than maxConnections are in use.
// do may be called twice: see runWithReconnect.
func (t *Table) withConn(ctx context.Context, do func(*tableConn) error) error {
	select {
	case t.inUse <- struct{}{}:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	defer func() { <-t.inUse }()

	err := t.runWithReconnect(ctx, do)
	return withTableRemedy(err)
}

// runWithReconnect calls do with an idle connection, if there is any. The server may have closed that connection, so
// after a failure do is called once more, with a new connection.
//
// There is no second call once a write was sent. A write that failed for us can be visible on the primary without
// having reached a synchronous standby, and the second call would take it for stored.
func (t *Table) runWithReconnect(ctx context.Context, do func(*tableConn) error) error {
	conn := t.idle.take()
	if conn == nil {
		return t.runOnNewConn(ctx, do)
	}

	firstErr := do(conn)
	shouldRetry := firstErr != nil && !conn.sentWrite && ctx.Err() == nil
	t.idle.put(conn, firstErr)
	if !shouldRetry {
		return firstErr
	}

	err := t.runOnNewConn(ctx, do)
	if err != nil && ctx.Err() != nil {
		return firstErr // the first call used up the time, so its error is the cause
	}
	return err
}

// runOnNewConn calls do with a new connection, and then hands the connection to the pool.
func (t *Table) runOnNewConn(ctx context.Context, do func(*tableConn) error) error {
	conn, err := t.connect(ctx)
	if err != nil {
		return err
	}

	err = do(conn)
	t.idle.put(conn, err)
	return err
}

// connect opens a connection to the primary, and checks the table's unique key.
func (t *Table) connect(ctx context.Context) (*tableConn, error) {
	dbConn, err := t.config.Connect(ctx)
	if err != nil {
		return nil, err
	}

	const schemaOfURL = ""
	conn := &tableConn{Conn: dbConn, table: dbConn.Table(schemaOfURL, Name)}
	if err := conn.checkUniqueKey(ctx); err != nil {
		conn.Close()
		return nil, err
	}

	return conn, nil
}

// checkUniqueKey fails unless the column id alone is the table's unique key. Without that key, MariaDB and MySQL would
// add a second row for an ID, and so grant every claim. PostgreSQL needs no check, because it refuses the write.
func (c *tableConn) checkUniqueKey(ctx context.Context) error {
	if c.Dialect == database.PostgreSQL {
		return nil
	}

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
func (t *Table) Close() { t.idle.close() }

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
		explained.Remedy = "run rabbitonce create-store, or give an administrator the SQL that rabbitonce check prints"
	case dbErr.Kind == database.NoColumn, dbErr.Kind == database.Invalid:
		explained.Remedy = "the table is not ours, or was changed: " +
			"undo that, or rename it and run rabbitonce create-store, which starts without records"
	}
	return &explained
}
