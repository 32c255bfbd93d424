package outbox

import (
	"context"
	"fmt"
	"time"

	"rabbitonce/dedup/database"
)

// postgres is the dialect of PostgreSQL. It does everything in single statements, so a frozen relay holds no lock.
type postgres struct {
	conn    *database.Conn
	table   string
	columns columns
	// strictIsolation is set if the server's default isolation level is above READ COMMITTED.
	strictIsolation bool
}

// rowVersionFormat formats the expression for a row's version from the ID of the transaction that wrote the row.
// Every UPDATE changes that ID, so no digest is needed.
const rowVersionFormat = "%s::text || '/' || " +
	"coalesce(encode(convert_to(left(id::text, 256), getdatabaseencoding()), 'hex'), '')"

// storedVersion is the expression for the current version of a row in the table with the alias o.
var storedVersion = fmt.Sprintf(rowVersionFormat, "o.xmin")

// limitLockWait is a condition that is always true. It sets its statement's lock timeout without a further statement.
var limitLockWait = fmt.Sprintf("(SELECT set_config('lock_timeout', '%d', true)) IS NOT NULL", lockWait.Milliseconds())

// isBytea returns an SQL condition that tests whether an expression has the type bytea.
// coalesce turns a domain into its base type.
func isBytea(expression string) string {
	return "pg_typeof(coalesce(" + expression + ", NULL)) = 'bytea'::regtype"
}

// describe reads the table's schema, and adapts p to the server's settings and the payload's type.
func (p *postgres) describe(ctx context.Context) (tableSchema, error) {
	cells, err := p.conn.Query(ctx, p.describeStatement(), p.table)
	if err != nil {
		return tableSchema{}, err
	}
	scan := scanner{cells: cells[0]} // PostgreSQL writes booleans as t and f

	isolation := scan.next()
	p.strictIsolation = isolation == "serializable" || isolation == "repeatable read"

	encoding := scan.next()
	payloadIsBytea := scan.next() == "t"
	p.columns = postgresColumns(encoding, payloadIsBytea)

	return tableSchema{
		transactional: true,
		absoluteTime:  scan.next() == "timestamp with time zone",
		seqIndexed:    scan.next() != "0", // the number of indexes
		dueIndexed:    scan.next() != "0",
		seqNullable:   scan.next() == "f", // the cell says whether the column is NOT NULL
		dueNullable:   scan.next() == "f",
	}, nil
}

// describeStatement returns the catalogue query whose one row describe reads. $1 is the table's name.
func (p *postgres) describeStatement() string {
	// countIndexes counts the valid, complete indexes that begin with a column.
	const countIndexes = `(SELECT count(*) FROM pg_index i ` +
		`JOIN pg_attribute a ON a.attrelid = i.indrelid AND a.attnum = i.indkey[0]
		WHERE i.indrelid = $1::text::regclass AND i.indisvalid AND i.indpred IS NULL AND a.attname = '%s')`
	const isNotNull = "(SELECT attnotnull FROM pg_attribute WHERE attrelid = $1::text::regclass AND attname = '%s')"

	return fmt.Sprintf(`SELECT current_setting('default_transaction_isolation'), getdatabaseencoding(),
		%s, pg_typeof((SELECT due_at FROM %s LIMIT 0)), %s, %s, %s, %s`,
		isBytea("(SELECT payload FROM "+p.table+" LIMIT 0)"),
		p.table,
		fmt.Sprintf(countIndexes, "seq"),
		fmt.Sprintf(countIndexes, "due_at"),
		fmt.Sprintf(isNotNull, "seq"),
		fmt.Sprintf(isNotNull, "due_at"),
	)
}

// postgresColumns returns the expressions that read a row from a database with this encoding.
// They test the payload's type in SQL, because that type can be altered while the relay is connected.
func postgresColumns(encoding string, payloadIsBytea bool) columns {
	const ownTransactionID = "pg_current_xact_id()::xid" // a take updates the row, and so becomes its last writer

	c := columns{
		version: fmt.Sprintf(rowVersionFormat, ownTransactionID),
		digest:  "''", // not needed: every update changes the version
		// 256 is one more than AMQP allows, so a name that is too long is still refused.
		id:          "left(id::text, 256)",
		exchange:    "left(exchange::text, 256)",
		key:         "left(routing_key::text, 256)",
		attempts:    "attempts",
		headers:     "headers::text",
		headersSize: "octet_length(headers::text)",
		payload:     "payload",
		payloadSize: byPayloadType("octet_length(payload::text::bytea)", "octet_length(payload::text)"),
	}

	if payloadIsBytea { // only an optimisation: the server need not read the payload to get its size
		c.payloadSize = "octet_length(payload)"
	}

	// Text in SQL_ASCII can hold any bytes, and the server refuses to send text that is not UTF-8. Read it as bytes.
	if encoding == "SQL_ASCII" {
		asBytes := func(text string) string { return "convert_to(" + text + ", 'SQL_ASCII')" }
		c.id = asBytes(c.id)
		c.exchange = asBytes(c.exchange)
		c.key = asBytes(c.key)
		c.headers = asBytes(c.headers)
		c.payload = byPayloadType("payload::text::bytea", asBytes("payload::text"))
	}
	return c
}

// byPayloadType returns SQL that chooses between two expressions by the type of the column payload.
func byPayloadType(ifBytea, otherwise string) string {
	return fmt.Sprintf("CASE WHEN %s THEN %s ELSE %s END", isBytea("payload"), ifBytea, otherwise)
}

// query runs a statement at READ COMMITTED. At a stricter level, our reads would make the service's transactions fail.
func (p *postgres) query(ctx context.Context, statement string, args ...any) (cells [][]string, err error) {
	if !p.strictIsolation {
		return p.conn.Query(ctx, statement, args...)
	}

	err = p.conn.Transaction(ctx, "READ COMMITTED", func() error {
		cells, err = p.conn.Query(ctx, statement, args...)
		return err
	})
	return cells, err
}

// poll selects the columns of [pollResult].
func (p *postgres) poll(ctx context.Context) ([][]string, error) {
	const format = `SELECT %s, row_security_active($1::text)::int, (min(due_at) <= now())::int,
		extract(epoch FROM now()) - extract(epoch FROM min(due_at)) FROM %s`

	statement := fmt.Sprintf(format, p.conn.ReplicaTest(), p.table)
	return p.query(ctx, statement, p.table)
}

// take leases up to limit due rows by moving their due_at ahead, and returns them.
// It uses ANY (ARRAY(...)), because the planner may run the subquery of an IN more than once and exceed the limit.
func (p *postgres) take(ctx context.Context, limit int, lease time.Duration) ([][]string, error) {
	const format = `UPDATE %[1]s SET due_at = now() + $2::bigint * interval '1 millisecond', attempts = attempts + 1
		WHERE seq = ANY (ARRAY(SELECT seq FROM %[1]s WHERE due_at <= now() ORDER BY due_at LIMIT $1 FOR UPDATE SKIP LOCKED))
		RETURNING %s`

	statement := fmt.Sprintf(format, p.table, p.columns.selectList())
	return p.query(ctx, statement, limit, lease.Milliseconds())
}

// read selects a row's content, if the row still has the version that was taken.
func (p *postgres) read(ctx context.Context, r *row) ([][]string, error) {
	statement := fmt.Sprintf("SELECT %s, %s, %s FROM %s o WHERE seq = $1::bigint AND %s = $2",
		p.columns.headers, p.columns.payload, p.columns.digest, p.table, storedVersion)
	return p.query(ctx, statement, r.seq, r.version)
}

// unlocked selects the seq of those rows that no other transaction has locked.
func (p *postgres) unlocked(ctx context.Context, rows []*row) ([][]string, error) {
	seqs, _ := seqsAndVersions(rows)
	return p.query(ctx, "SELECT seq FROM "+p.table+" WHERE seq = ANY ($1::bigint[]) FOR UPDATE SKIP LOCKED", seqs)
}

// remove deletes the rows that still have the version that was taken (d.mark in the statement).
func (p *postgres) remove(ctx context.Context, rows []*row) error {
	const format = `DELETE FROM %s o USING unnest($1::bigint[], $2::text[]) d (seq, mark)
		WHERE o.seq = ANY ($1) AND o.seq = d.seq AND %s = d.mark AND %s`

	seqs, versions := seqsAndVersions(rows)
	statement := fmt.Sprintf(format, p.table, storedVersion, limitLockWait)
	_, err := p.query(ctx, statement, seqs, versions)
	return err
}

// reschedule makes each row due after its delay, and updates its attempts and error. It skips rows that have changed
// since they were taken.
func (p *postgres) reschedule(ctx context.Context, rows []*row) error {
	// d is built from one array per column: mark is the version taken, undo the refunded attempts, why the error text.
	const format = `UPDATE %s o
		SET due_at = now() + d.delay * interval '1 millisecond', attempts = attempts - d.undo, ` +
		`error = coalesce(nullif(d.why, ''), error)
		FROM unnest($1::bigint[], $2::text[], $3::bigint[], $4::int[], $5::text[]) d (seq, mark, delay, undo, why)
		WHERE o.seq = ANY ($1) AND o.seq = d.seq AND %s = d.mark AND %s`

	seqs, versions := seqsAndVersions(rows)
	delays := make([]int64, len(rows))
	refundedAttempts := make([]int64, len(rows))
	errorTexts := make([]string, len(rows))
	for i, r := range rows {
		delays[i] = r.delay.Milliseconds()
		refundedAttempts[i], errorTexts[i] = r.rescheduleValues()
	}

	statement := fmt.Sprintf(format, p.table, storedVersion, limitLockWait)
	_, err := p.query(ctx, statement, seqs, versions, delays, refundedAttempts, errorTexts)
	return err
}

func seqsAndVersions(rows []*row) (seqs []int64, versions []string) {
	for _, r := range rows {
		seqs = append(seqs, r.seq)
		versions = append(versions, r.version)
	}
	return seqs, versions
}
