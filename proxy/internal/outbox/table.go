package outbox

import (
	"context"
	"time"

	"rabbitonce/dedup/database"
	"rabbitonce/proxy/config"
)

// dialect runs the SQL of one kind of database on one connection. Results are rows of cells as text.
type dialect interface {
	// describe reads the table's schema from the catalogue, and prepares the connection for the other methods.
	describe(ctx context.Context) (tableSchema, error)
	// poll returns one row, which parsePoll reads.
	poll(ctx context.Context) ([][]string, error)
	// take leases up to limit due rows, and returns the columns that parseRows reads.
	take(ctx context.Context, limit int, lease time.Duration) ([][]string, error)
	// read returns a row's headers, payload and digest, or nothing if the row was deleted or edited.
	read(ctx context.Context, r *row) ([][]string, error)
	// unlocked returns the seq of those rows that no other transaction has locked.
	unlocked(ctx context.Context, rows []*row) ([][]string, error)
	// remove deletes the rows. It fails if a row stays locked for lockWait.
	remove(ctx context.Context, rows []*row) error
	// reschedule updates due_at, attempts and error. It fails if a row stays locked for lockWait.
	reschedule(ctx context.Context, rows []*row) error
}

// table implements storage in a database. It connects and examines the table on first use, and again after an error.
type table struct {
	cfg config.Outbox

	conn     *database.Conn // nil while not connected
	sql      dialect
	names    names
	warnings []Problem // of the latest examination
}

// withConnection connects if necessary, and calls do. A conflict between transactions is returned as it is.
// Any other error closes the connection and is returned as a [Problem].
func (t *table) withConnection(ctx context.Context, do func() error) error {
	err := t.connectAndCall(ctx, do)
	if err == nil || database.KindOf(err) == database.Conflict {
		return err
	}

	t.close()
	return t.names.explain(err)
}

// connectAndCall connects if necessary, and calls do. It keeps no connection whose set-up has failed.
func (t *table) connectAndCall(ctx context.Context, do func() error) error {
	if t.conn == nil {
		if err := t.connect(ctx); err != nil {
			t.close()
			return err
		}
	}
	return do()
}

func (t *table) close() {
	if t.conn != nil {
		t.conn.Close()
		t.conn = nil
	}
}

// poll reports whether any row is due, and for how long the oldest row has been due.
// It fails if row security applies to the table, or if the server is a read replica.
func (t *table) poll(ctx context.Context) (due bool, lag time.Duration, err error) {
	var result pollResult
	err = t.withConnection(ctx, func() error {
		cells, err := t.sql.poll(ctx)
		if err != nil {
			return err
		}

		result = parsePoll(cells[0])
		if result.rowSecurity {
			return t.names.rowSecurityProblem()
		}
		return t.conn.RefuseReplica(result.replicaTest)
	})
	return result.due, result.lag, err
}

// take leases up to limit due rows, the oldest first.
func (t *table) take(ctx context.Context, limit int, lease time.Duration) (rows []*row, err error) {
	err = t.withConnection(ctx, func() error {
		cells, err := t.sql.take(ctx, limit, lease)
		if err != nil {
			return err
		}

		rows, err = parseRows(cells)
		return err
	})
	return rows, err
}

// read fills in the content of a large row. found is false if the row was deleted or edited since it was taken.
func (t *table) read(ctx context.Context, r *row) (found bool, err error) {
	err = t.withConnection(ctx, func() error {
		cells, err := t.sql.read(ctx, r)
		found = len(cells) > 0
		if found {
			r.scanContent(&scanner{cells: cells[0]})
		}
		return err
	})
	return found, err
}
