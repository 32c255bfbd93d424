package outbox

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"rabbitonce/dedup/database"
)

// mySQL is the dialect of MariaDB and MySQL. Two rules keep it from conflicting with the service's locks:
//
//   - Everything runs at READ COMMITTED. Above that level InnoDB locks gaps, even with SKIP LOCKED, and inserts wait.
//   - Rows are changed through a join. For WHERE seq IN, InnoDB scans a small table and waits for each uncommitted row.
type mySQL struct {
	conn    *database.Conn
	names   *names
	columns columns
}

// mySQLColumns returns the expressions that read a row. The version is hexadecimal, so that no collation treats two
// different names as equal.
func mySQLColumns(schema tableSchema, messageID string) columns {
	c := columns{
		seq:         schema.keyColumn(),
		digest:      "concat_ws('', sha2(headers, 256), '/', sha2(payload, 256))",
		id:          "left(" + messageID + ", 256)",
		exchange:    "left(exchange, 256)",
		key:         "left(routing_key, 256)",
		headers:     "headers",
		headersSize: "octet_length(headers)",
		payload:     "payload",
		payloadSize: "octet_length(payload)",
		errorText:   fmt.Sprintf("left(error, %d)", maxErrorLength),
		errorLength: schema.errorLength(),
	}

	c.version = fmt.Sprintf("concat_ws('', hex(%s), '/', hex(%s), '/', hex(%s))", c.id, c.exchange, c.key)
	return c
}

// poll selects the columns of [pollResult]. The 0 says that there is no row security.
func (m *mySQL) poll(ctx context.Context) ([][]string, error) {
	const format = "SELECT %s, 0, min(due_at) <= now(6), timestampdiff(MICROSECOND, min(due_at), now(6)) / 1e6 FROM %s"
	return m.conn.Query(ctx, fmt.Sprintf(format, m.conn.ReplicaTest(), m.names.table()))
}

func (m *mySQL) sample(ctx context.Context) ([][]string, error) {
	const secondsUntilDue = "timestampdiff(MICROSECOND, now(6), due_at) / 1e6"
	return m.conn.Query(ctx, m.columns.sampleStatement(m.names.table(), secondsUntilDue, "now(6)"))
}

func (m *mySQL) listDue(ctx context.Context, except []int64) ([][]string, error) {
	return m.conn.Query(ctx, m.listStatement(except, maxListed))
}

func (m *mySQL) listUnlocked(ctx context.Context, except []int64) ([][]string, error) {
	return m.conn.Query(ctx, m.listStatement(except, maxOffered)+" FOR UPDATE SKIP LOCKED")
}

// listStatement needs no sorting by the server, because every InnoDB index ends with the primary key.
func (m *mySQL) listStatement(except []int64, limit int) string {
	const format = "SELECT %[1]s FROM %[2]s WHERE due_at <= now(6) AND NOT (%[3]s) ORDER BY due_at, %[1]s LIMIT %[4]d"
	return fmt.Sprintf(format, m.columns.seq, m.names.table(), m.hasKeyIn(except), limit)
}

// hasKeyIn returns the condition that a row has one of these keys.
func (m *mySQL) hasKeyIn(keys []int64) string {
	if len(keys) == 0 {
		return "FALSE"
	}

	numbers := make([]string, len(keys))
	for i, key := range keys {
		numbers[i] = strconv.FormatInt(key, 10)
	}
	return m.columns.seq + " IN (" + strings.Join(numbers, ", ") + ")"
}

// take locks rows, leases them by moving their due_at ahead, and reads them, in one transaction.
// It reads the content last, because a trigger can change a row during the UPDATE.
func (m *mySQL) take(ctx context.Context, keys []int64, limit int, lease time.Duration) (rows []*row, err error) {
	const (
		lockDue  = "%s AND due_at <= now(6) ORDER BY %s LIMIT %d FOR UPDATE SKIP LOCKED"
		setLease = "UPDATE %s SET o.due_at = now(6) + INTERVAL %d MICROSECOND, o.attempts = coalesce(o.attempts, 0) + 1"
	)

	err = m.conn.Transaction(ctx, "READ COMMITTED", func() error {
		locked, err := m.selectRows(ctx, fmt.Sprintf(lockDue, m.hasKeyIn(keys), m.columns.seq, limit), noContent)
		if err != nil || len(locked) == 0 {
			return err
		}

		join, args := m.join(locked)
		if _, err := m.conn.Exec(ctx, fmt.Sprintf(setLease, join, lease.Microseconds()), args...); err != nil {
			return err
		}

		rows, err = m.selectRows(ctx, m.hasKeyIn(keysOf(locked)), maxSmallRow)
		return err
	})
	return rows, err
}

func (m *mySQL) peek(ctx context.Context, keys []int64, dueWithin time.Duration, maxContent int) ([]*row, error) {
	where := fmt.Sprintf("%s AND due_at <= now(6) + INTERVAL %d MICROSECOND", m.hasKeyIn(keys), dueWithin.Microseconds())
	return m.selectRows(ctx, where, maxContent)
}

// selectRows selects rows through the primary key. where is all SQL that follows the word WHERE.
func (m *mySQL) selectRows(ctx context.Context, where string, maxContent int) ([]*row, error) {
	const format = "SELECT %s FROM %s o FORCE INDEX (PRIMARY) WHERE %s"

	cells, err := m.conn.Query(ctx, fmt.Sprintf(format, m.columns.selectList(maxContent), m.names.table(), where))
	return parseRows(cells), err
}

// read selects a row's content, if the row still has the version and the size that were taken.
func (m *mySQL) read(ctx context.Context, r *row) ([][]string, error) {
	statement := fmt.Sprintf("SELECT headers, payload, %s FROM %s o WHERE %s = ? AND %s = ? AND %s = ?",
		m.columns.digest, m.names.table(), m.columns.seq, m.columns.version, m.columns.size())
	return m.conn.Query(ctx, statement, r.seq, r.version, r.size())
}

func (m *mySQL) unlocked(ctx context.Context, rows []*row) ([][]string, error) {
	join, args := m.join(rows)
	return m.conn.Query(ctx, "SELECT o."+m.columns.seq+" FROM "+join+" FOR UPDATE SKIP LOCKED", args...)
}

// remove deletes the rows whose version and content have not changed since they were read.
func (m *mySQL) remove(ctx context.Context, rows []*row) (int64, error) {
	join, args := m.joinWith(rows, ", ? digest", func(r *row) []any { return []any{r.digest} })
	return m.conn.Exec(ctx, "DELETE o FROM "+join+" AND "+m.columns.digest+" = d.digest", args...)
}

// reschedule makes each row due after its delay, and updates its attempts and error. A due_at that lies beyond the
// lease is kept, because another writer must have set it.
func (m *mySQL) reschedule(ctx context.Context, rows []*row) (int64, error) {
	// o is the outbox table and d the list of rows. d.fewer is the refunded attempts, and d.why the error text.
	const assignments = " SET o.due_at = " +
		"if(o.due_at > now(6) + INTERVAL d.lease MICROSECOND, o.due_at, now(6) + INTERVAL d.delay MICROSECOND), " +
		"o.attempts = o.attempts - d.fewer, " +
		"o.error = if(length(d.why) = 0, o.error, CONVERT(d.why USING ascii))"

	join, args := m.joinWith(rows, ", ? lease, ? delay, ? fewer, CAST(? AS BINARY) why", func(r *row) []any {
		lease := r.lease + time.Second // due_at may be rounded to seconds
		refundedAttempts, errorText := r.rescheduleValues(m.columns.errorLength)
		return []any{lease.Microseconds(), r.delay.Microseconds(), refundedAttempts, errorText}
	})

	return m.conn.Exec(ctx, "UPDATE "+join+assignments, args...)
}

// join is [mySQL.joinWith] without extra columns.
func (m *mySQL) join(rows []*row) (join string, args []any) {
	return m.joinWith(rows, "", func(*row) []any { return nil })
}

// joinWith returns SQL that joins a list of the rows (alias d) to the table (alias o) by seq and version, and the
// arguments for that SQL. extraColumns adds placeholders to the list, and extraValues returns their values for a row.
func (m *mySQL) joinWith(rows []*row, extraColumns string, extraValues func(*row) []any) (join string, args []any) {
	selects := make([]string, len(rows))
	for i, r := range rows {
		selects[i] = "SELECT ? seq, ? mark" + extraColumns
		args = append(args, r.seq, r.version)
		args = append(args, extraValues(r)...)
	}

	join = fmt.Sprintf("(%s) d STRAIGHT_JOIN %s o FORCE INDEX (PRIMARY) ON o.%s = d.seq AND %s = d.mark",
		strings.Join(selects, " UNION ALL "), m.names.table(), m.columns.seq, m.columns.version)
	return join, args
}
