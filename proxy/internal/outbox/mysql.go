package outbox

import (
	"context"
	"fmt"
	"strings"
	"time"

	"rabbitonce/dedup/database"
)

// mySQL is the dialect of MariaDB and MySQL. Two rules keep it from conflicting with the service's locks:
//
//   - Everything runs at READ COMMITTED. Above that level InnoDB locks gaps, even with SKIP LOCKED, and inserts wait.
//   - Rows are changed through a join. For WHERE seq IN, InnoDB scans a small table and waits for each uncommitted row.
type mySQL struct {
	conn  *database.Conn
	names names
}

// mySQLColumns holds the expressions that read a row. The version is hexadecimal, so that no collation treats two
// different names as equal.
var mySQLColumns = columns{
	version:     "concat_ws('', hex(left(id, 256)), '/', hex(left(exchange, 256)), '/', hex(left(routing_key, 256)))",
	digest:      "concat_ws('', sha2(headers, 256), '/', sha2(payload, 256))",
	id:          "left(id, 256)",
	exchange:    "left(exchange, 256)",
	key:         "left(routing_key, 256)",
	attempts:    "attempts + 1", // take selects a row before it updates the row
	headers:     "headers",
	headersSize: "octet_length(headers)",
	payload:     "payload",
	payloadSize: "octet_length(payload)",
}

// describe configures the connection, and reads the table's schema.
func (m mySQL) describe(ctx context.Context) (tableSchema, error) {
	statements := []string{
		"SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED",
		fmt.Sprint("SET innodb_lock_wait_timeout = ", int(lockWait.Seconds())),
		"SELECT seq, due_at FROM " + m.names.table() + " LIMIT 0", // unlike the catalogue, says why a table is missing
	}
	for _, statement := range statements {
		if _, err := m.conn.Query(ctx, statement); err != nil {
			return tableSchema{}, err
		}
	}

	return m.readSchema(ctx)
}

// readSchema reads the table's schema from information_schema. One statement counts the matching rows for every check
// below, and a check's field becomes true if its count is not 0.
func (m mySQL) readSchema(ctx context.Context) (tableSchema, error) {
	const countMatches = "(SELECT count(*) FROM information_schema.%s " +
		"WHERE table_schema = coalesce(nullif(?, ''), database()) AND table_name = ? AND %s)"

	var schema tableSchema
	checks := []struct {
		field     *bool
		view      string
		condition string
	}{
		{&schema.transactional, "tables", "engine = 'InnoDB'"},
		{&schema.absoluteTime, "columns", "column_name = 'due_at' AND data_type = 'timestamp'"},
		{&schema.seqIndexed, "statistics", "column_name = 'seq' AND seq_in_index = 1 AND index_name = 'PRIMARY'"},
		{&schema.dueIndexed, "statistics", "column_name = 'due_at' AND seq_in_index = 1"},
		{&schema.seqNullable, "columns", "column_name = 'seq' AND is_nullable = 'YES'"},
		{&schema.dueNullable, "columns", "column_name = 'due_at' AND is_nullable = 'YES'"},
	}

	var subqueries []string
	var args []any
	for _, check := range checks {
		subqueries = append(subqueries, fmt.Sprintf(countMatches, check.view, check.condition))
		args = append(args, m.names.schema, m.names.name)
	}

	cells, err := m.conn.Query(ctx, "SELECT "+strings.Join(subqueries, ", "), args...)
	if err != nil {
		return tableSchema{}, err
	}

	counts := cells[0]
	for i, check := range checks {
		*check.field = counts[i] != "0"
	}
	return schema, nil
}

// poll selects the columns of [pollResult]. The 0 says that there is no row security.
func (m mySQL) poll(ctx context.Context) ([][]string, error) {
	const format = "SELECT %s, 0, min(due_at) <= now(6), timestampdiff(MICROSECOND, min(due_at), now(6)) / 1e6 FROM %s"
	return m.conn.Query(ctx, fmt.Sprintf(format, m.conn.ReplicaTest(), m.names.table()))
}

// take selects up to limit due rows and leases them by moving their due_at ahead, in one transaction.
func (m mySQL) take(ctx context.Context, limit int, lease time.Duration) (cells [][]string, err error) {
	const (
		selectDue = "SELECT %s FROM %s WHERE due_at <= now(6) ORDER BY due_at LIMIT %d FOR UPDATE SKIP LOCKED"
		setLease  = "UPDATE %s SET o.due_at = now(6) + INTERVAL %d MICROSECOND, o.attempts = o.attempts + 1"
	)

	err = m.conn.Transaction(ctx, "READ COMMITTED", func() error {
		cells, err = m.conn.Query(ctx, fmt.Sprintf(selectDue, mySQLColumns.selectList(), m.names.table(), limit))
		if err != nil || len(cells) == 0 {
			return err
		}

		rows, err := parseRows(cells)
		if err != nil {
			return err
		}

		join, args := m.join(rows)
		_, err = m.conn.Exec(ctx, fmt.Sprintf(setLease, join, lease.Microseconds()), args...)
		return err
	})
	return cells, err
}

// read selects a row's content, if the row still has the version and the size that were taken.
func (m mySQL) read(ctx context.Context, r *row) ([][]string, error) {
	statement := fmt.Sprintf("SELECT headers, payload, %s FROM %s WHERE seq = ? AND %s = ? AND %s = ?",
		mySQLColumns.digest, m.names.table(), mySQLColumns.version, mySQLColumns.size())
	return m.conn.Query(ctx, statement, r.seq, r.version, r.size())
}

// unlocked selects the seq of those rows that no other transaction has locked.
func (m mySQL) unlocked(ctx context.Context, rows []*row) ([][]string, error) {
	join, args := m.join(rows)
	return m.conn.Query(ctx, "SELECT o.seq FROM "+join+" FOR UPDATE SKIP LOCKED", args...)
}

// remove deletes the rows whose version and content have not changed since they were read.
func (m mySQL) remove(ctx context.Context, rows []*row) error {
	join, args := m.joinWith(rows, ", ? digest", func(r *row) []any { return []any{r.digest} })
	_, err := m.conn.Exec(ctx, "DELETE o FROM "+join+" AND "+mySQLColumns.digest+" = d.digest", args...)
	return err
}

// reschedule makes each row due after its delay, and updates its attempts and error. A due_at that lies beyond the
// lease is kept, because another writer must have set it.
func (m mySQL) reschedule(ctx context.Context, rows []*row) error {
	// o is the outbox table and d the list of rows. d.fewer is the refunded attempts, and d.why the error text.
	const assignments = " SET o.due_at = " +
		"if(o.due_at > now(6) + INTERVAL d.lease MICROSECOND, o.due_at, now(6) + INTERVAL d.delay MICROSECOND), " +
		"o.attempts = o.attempts - d.fewer, " +
		"o.error = if(length(d.why) = 0, o.error, CONVERT(d.why USING ascii))"

	join, args := m.joinWith(rows, ", ? lease, ? delay, ? fewer, CAST(? AS BINARY) why", func(r *row) []any {
		lease := r.lease + time.Second // due_at may be rounded to seconds
		refundedAttempts, errorText := r.rescheduleValues()
		return []any{lease.Microseconds(), r.delay.Microseconds(), refundedAttempts, errorText}
	})

	_, err := m.conn.Exec(ctx, "UPDATE "+join+assignments, args...)
	return err
}

// join is [mySQL.joinWith] without extra columns.
func (m mySQL) join(rows []*row) (join string, args []any) {
	return m.joinWith(rows, "", func(*row) []any { return nil })
}

// joinWith returns SQL that joins a list of the rows (alias d) to the table (alias o) by seq and version, and the
// arguments for that SQL. extraColumns adds placeholders to the list, and extraValues returns their values for a row.
func (m mySQL) joinWith(rows []*row, extraColumns string, extraValues func(*row) []any) (join string, args []any) {
	selects := make([]string, len(rows))
	for i, r := range rows {
		selects[i] = "SELECT ? seq, ? mark" + extraColumns
		args = append(args, r.seq, r.version)
		args = append(args, extraValues(r)...)
	}

	join = fmt.Sprintf("(%s) d STRAIGHT_JOIN %s o FORCE INDEX (PRIMARY) ON o.seq = d.seq AND %s = d.mark",
		strings.Join(selects, " UNION ALL "), m.names.table(), mySQLColumns.version)
	return join, args
}
