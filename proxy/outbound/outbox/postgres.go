package outbox

import (
	"context"
	"fmt"
	"time"

	"rabbitonce/dedup/database"
)

// postgres is the dialect of PostgreSQL. It does everything in single statements, so a frozen relay holds no lock.
type postgres struct {
	conn     *database.Conn
	names    *names
	table    string
	hasRules bool
	columns  columns
	// strictIsolation is set if the server's default isolation level is above READ COMMITTED.
	strictIsolation bool
}

// maxSorted limits how many rows with the same due_at are sorted by key, so that no backlog makes listing time out.
const maxSorted = 100_000

// rawBytes returns an expression for the bytes of a text. Unlike the text, they need no conversion that could fail.
func rawBytes(text string) string { return "convert_to(" + text + ", getdatabaseencoding())" }

// rowVersion returns the expression for a row's version. writer is the ID of the transaction that last wrote the row.
// Every UPDATE changes that ID, so no digest is needed.
func rowVersion(writer, messageID string) string {
	idBytes := rawBytes("left(" + messageID + "::text, 256)")
	return writer + "::text || '/' || coalesce(encode(" + idBytes + ", 'hex'), '')"
}

// limitLockWait is a condition that is always true. It sets its statement's lock timeout without a further statement.
var limitLockWait = fmt.Sprintf("(SELECT set_config('lock_timeout', '%d', true)) IS NOT NULL", lockWait.Milliseconds())

// isBytea returns an SQL condition that tests whether an expression has the type bytea.
// coalesce turns a domain into its base type.
func isBytea(expression string) string {
	return "pg_typeof(coalesce(" + expression + ", NULL)) = 'bytea'::regtype"
}

// postgresColumns returns the expressions that read a row from a database with this encoding.
// They test the payload's type in SQL, because that type can be altered while the relay is connected.
func postgresColumns(schema tableSchema, messageID, encoding string) columns {
	c := columns{
		seq:     schema.keyColumn(),
		version: rowVersion("o.xmin", messageID),
		digest:  "''", // not needed: every update changes the version
		// 256 is one more than AMQP allows, so a name that is too long is still refused.
		id:          "left(" + messageID + "::text, 256)",
		exchange:    "left(exchange::text, 256)",
		key:         "left(routing_key::text, 256)",
		headers:     "headers::text",
		headersSize: "octet_length(headers::text)",
		payload:     "payload",
		payloadSize: byPayloadType("octet_length(payload::text::bytea)", "octet_length(payload::text)"),
		errorText:   rawBytes(fmt.Sprintf("left(error::text, %d)", maxErrorLength)),
		errorLength: schema.errorLength(),
	}

	if schema.columns["payload"].typeName == "bytea" { // the server then need not read the payload to get its size
		c.payloadSize = "octet_length(payload)"
	}

	// Text in SQL_ASCII can hold any bytes, and the server refuses to send text that is not UTF-8. Read it as bytes.
	if encoding == "SQL_ASCII" {
		c.id = rawBytes(c.id)
		c.exchange = rawBytes(c.exchange)
		c.key = rawBytes(c.key)
		c.headers = rawBytes(c.headers)
		c.payload = byPayloadType("payload::text::bytea", rawBytes("payload::text"))
	}
	return c
}

// byPayloadType returns SQL that chooses between two expressions by the type of the column payload.
func byPayloadType(ifBytea, otherwise string) string {
	return fmt.Sprintf("CASE WHEN %s THEN %s ELSE %s END", isBytea("payload"), ifBytea, otherwise)
}

// atReadCommitted calls do at READ COMMITTED. At a stricter level, our reads would make the service's transactions fail.
func (p *postgres) atReadCommitted(ctx context.Context, do func() error) error {
	if p.strictIsolation {
		return p.conn.Transaction(ctx, "READ COMMITTED", do)
	}
	return do()
}

func (p *postgres) query(ctx context.Context, statement string, args ...any) (cells [][]string, err error) {
	err = p.atReadCommitted(ctx, func() error {
		cells, err = p.conn.Query(ctx, statement, args...)
		return err
	})
	return cells, err
}

func (p *postgres) exec(ctx context.Context, statement string, args ...any) (changed int64, err error) {
	err = p.atReadCommitted(ctx, func() error {
		changed, err = p.conn.Exec(ctx, statement, args...)
		return err
	})
	return changed, err
}

func (p *postgres) poll(ctx context.Context) ([][]string, error) {
	const format = `SELECT %s, row_security_active($1::text)::int, (min(due_at) <= now())::int,
		extract(epoch FROM now()) - extract(epoch FROM min(due_at)) FROM %s`

	statement := fmt.Sprintf(format, p.conn.ReplicaTest(), p.table)
	return p.query(ctx, statement, p.table)
}

func (p *postgres) sample(ctx context.Context) ([][]string, error) {
	const secondsUntilDue = "extract(epoch FROM due_at) - extract(epoch FROM now())"
	return p.query(ctx, p.columns.sampleStatement(p.table, secondsUntilDue, "now()"))
}

// postgresIsListed is the condition for a due row whose key, %[1]s, is not in the array $1.
const postgresIsListed = "due_at <= now() AND %[1]s NOT IN (SELECT unnest($1::bigint[]))"

func (p *postgres) listDue(ctx context.Context, except []int64) ([][]string, error) {
	const oldest = "SELECT %[1]s, due_at FROM %[2]s WHERE " + postgresIsListed + " ORDER BY due_at LIMIT %[3]d"
	const format = "SELECT %[1]s FROM (" + oldest + ") oldest ORDER BY due_at, %[1]s LIMIT %[4]d"

	return p.query(ctx, fmt.Sprintf(format, p.columns.seq, p.table, maxSorted, maxListed), except)
}

func (p *postgres) listUnlocked(ctx context.Context, except []int64) ([][]string, error) {
	const format = "SELECT %[1]s FROM %[2]s WHERE " + postgresIsListed + " ORDER BY due_at LIMIT %[3]d FOR UPDATE SKIP LOCKED"

	return p.query(ctx, fmt.Sprintf(format, p.columns.seq, p.table, maxOffered), except)
}

// take leases rows by moving their due_at ahead. A row whose UPDATE a trigger has cancelled gets a failure.
func (p *postgres) take(ctx context.Context, keys []int64, limit int, lease time.Duration) ([]*row, error) {
	cells, err := p.query(ctx, p.takeStatement(), keys, limit, lease.Milliseconds())
	if err != nil {
		return nil, err
	}

	rows := parseRows(cells)
	for _, r := range rows {
		if r.version == "" {
			r.failure = p.names.notTakenFailure(r.seq, noEffect)
		}
	}
	return rows, nil
}

// takeStatement returns the statement of take. $1 is the keys, $2 the limit, and $3 the lease in milliseconds.
func (p *postgres) takeStatement() string {
	const (
		// IS TRUE keeps the planner from using the index of due_at, through which it would read every due row.
		pickFormat = `SELECT %[1]s FROM %[2]s WHERE %[1]s = ANY ($1::bigint[]) AND (due_at <= now()) IS TRUE
			ORDER BY %[1]s LIMIT $2 FOR UPDATE SKIP LOCKED`
		// With IN instead of ANY (ARRAY(...)), the planner may run the subquery more than once and exceed the limit.
		updateFormat = `UPDATE %s o
			SET due_at = now() + $3::bigint * interval '1 millisecond', attempts = coalesce(attempts, 0) + 1
			WHERE %s = ANY (ARRAY(%s)) RETURNING %s`
		// The LEFT JOIN also returns the key of a row that was picked but not updated.
		joinFormat = "WITH picked AS (%s), taken AS (%s) SELECT * FROM picked LEFT JOIN taken USING (%s)"
	)

	updated := p.columns
	updated.version = rowVersion("pg_current_xact_id()::xid", p.names.idExpression()) // we become the last writer
	returned := updated.selectList(maxSmallRow)

	key := p.columns.seq
	pick := fmt.Sprintf(pickFormat, key, p.table)
	if p.hasRules { // PostgreSQL refuses an UPDATE inside WITH if a rule applies
		return fmt.Sprintf(updateFormat, p.table, key, pick, returned)
	}

	update := fmt.Sprintf(updateFormat, p.table, key, "SELECT * FROM picked", returned)
	return fmt.Sprintf(joinFormat, pick, update, key)
}

func (p *postgres) peek(ctx context.Context, keys []int64, dueWithin time.Duration, maxContent int) ([]*row, error) {
	const format = `SELECT %s FROM %s o
		WHERE %s = ANY ($1::bigint[]) AND (due_at <= now() + $2::bigint * interval '1 millisecond') IS TRUE`

	statement := fmt.Sprintf(format, p.columns.selectList(maxContent), p.table, p.columns.seq)
	cells, err := p.query(ctx, statement, keys, dueWithin.Milliseconds())
	return parseRows(cells), err
}

// read selects a row's content, if the row still has the version that was taken.
func (p *postgres) read(ctx context.Context, r *row) ([][]string, error) {
	statement := fmt.Sprintf("SELECT %s, %s, %s FROM %s o WHERE %s = $1::bigint AND %s = $2",
		p.columns.headers, p.columns.payload, p.columns.digest, p.table, p.columns.seq, p.columns.version)
	return p.query(ctx, statement, r.seq, r.version)
}

func (p *postgres) unlocked(ctx context.Context, rows []*row) ([][]string, error) {
	const format = "SELECT %[1]s FROM %[2]s WHERE %[1]s = ANY ($1::bigint[]) FOR UPDATE SKIP LOCKED"
	return p.query(ctx, fmt.Sprintf(format, p.columns.seq, p.table), keysOf(rows))
}

// remove deletes the rows that still have the version that was taken (d.mark in the statement).
func (p *postgres) remove(ctx context.Context, rows []*row) (int64, error) {
	const format = `DELETE FROM %s o USING unnest($1::bigint[], $2::text[]) d (seq, mark)
		WHERE o.%[2]s = ANY ($1) AND o.%[2]s = d.seq AND %s = d.mark AND %s`

	statement := fmt.Sprintf(format, p.table, p.columns.seq, p.columns.version, limitLockWait)
	return p.exec(ctx, statement, keysOf(rows), versionsOf(rows))
}

// reschedule makes each row due after its delay, and updates its attempts and error. It skips rows that have changed
// since they were taken.
func (p *postgres) reschedule(ctx context.Context, rows []*row) (int64, error) {
	// d is built from one array per column: mark is the version taken, undo the refunded attempts, why the error text.
	const format = `UPDATE %s o
		SET due_at = now() + d.delay * interval '1 millisecond', attempts = attempts - d.undo, ` +
		`error = coalesce(nullif(d.why, ''), error)
		FROM unnest($1::bigint[], $2::text[], $3::bigint[], $4::int[], $5::text[]) d (seq, mark, delay, undo, why)
		WHERE o.%[2]s = ANY ($1) AND o.%[2]s = d.seq AND %s = d.mark AND %s`

	delays := make([]int64, len(rows))
	refundedAttempts := make([]int64, len(rows))
	errorTexts := make([]string, len(rows))
	for i, r := range rows {
		delays[i] = r.delay.Milliseconds()
		refundedAttempts[i], errorTexts[i] = r.rescheduleValues(p.columns.errorLength)
	}

	statement := fmt.Sprintf(format, p.table, p.columns.seq, p.columns.version, limitLockWait)
	return p.exec(ctx, statement, keysOf(rows), versionsOf(rows), delays, refundedAttempts, errorTexts)
}

func versionsOf(rows []*row) []string {
	versions := make([]string, len(rows))
	for i, r := range rows {
		versions[i] = r.version
	}
	return versions
}
