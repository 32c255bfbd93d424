package outbox

import (
	"context"
	"time"

	"rabbitonce/dedup/database"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/outbound"
)

// dialect runs the SQL of one kind of database on one connection. Results are rows of cells as text.
type dialect interface {
	// describe reads the table's schema from the catalogue, and prepares the connection for the other methods.
	describe(ctx context.Context) (tableSchema, error)
	// poll returns one row, which parsePoll reads.
	poll(ctx context.Context) ([][]string, error)
	// sample returns a bounded number of rows, which parseCountedRow reads.
	sample(ctx context.Context) ([][]string, error)
	// listDue returns the keys of up to maxListed rows that have been due longest. Among equals, lower keys come first.
	listDue(ctx context.Context, except []int64) ([][]string, error)
	// listUnlocked returns the keys of up to maxOffered due rows that no other transaction has locked.
	listUnlocked(ctx context.Context, except []int64) ([][]string, error)
	// take leases up to limit rows with these keys, the lowest first. It skips rows that are locked or not due.
	take(ctx context.Context, keys []int64, limit int, lease time.Duration) ([]*row, error)
	// peek returns the rows with these keys that are due within the given time, without leasing them.
	peek(ctx context.Context, keys []int64, dueWithin time.Duration, maxContent int) ([]*row, error)
	// read returns a row's headers, payload and digest, or nothing if the row was deleted or edited.
	read(ctx context.Context, r *row) ([][]string, error)
	// unlocked returns the keys of those rows that no other transaction has locked.
	unlocked(ctx context.Context, rows []*row) ([][]string, error)
	// remove deletes the rows. It fails if a row stays locked for lockWait.
	remove(ctx context.Context, rows []*row) (changed int64, err error)
	// reschedule updates due_at, attempts and error. It fails if a row stays locked for lockWait.
	reschedule(ctx context.Context, rows []*row) (changed int64, err error)
}

// table implements storage in a database. It connects and examines the table on first use, and again after an error.
type table struct {
	cfg  config.Outbox
	warn func([]Problem) // gets the schema's weaknesses on each new connection

	conn     *database.Conn // nil while not connected
	sql      dialect
	names    names
	triggers []string

	due                dueList
	skipped            skippedRows
	statementsWorkedAt time.Time // see isCausedByRow
}

func newTable(cfg config.Outbox, warn func([]Problem)) *table {
	return &table{cfg: cfg, warn: warn, skipped: skippedRows{}}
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
		t.due = dueList{}
	}
}

// poll implements [storage]. It fails if row security applies to the table, or if the server is a read replica.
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

// read implements [storage].
func (t *table) read(ctx context.Context, r *row) (found bool, failure *outbound.Failure, err error) {
	err = t.withConnection(ctx, func() error {
		found, err = t.readContent(ctx, r)
		if t.isCausedByRow(ctx, err) {
			failure = t.names.notTakenFailure(r.seq, causeOf(err))
			return nil
		}
		return err
	})
	return found, failure, err
}

// readContent fills in the content of a large row. found is false if the row has been deleted or edited.
func (t *table) readContent(ctx context.Context, r *row) (found bool, err error) {
	cells, err := t.sql.read(ctx, r)
	if err != nil || len(cells) == 0 {
		return false, err
	}

	database.Scan(cells[0], &r.headers, &r.payload, &r.digest)
	return true, nil
}
