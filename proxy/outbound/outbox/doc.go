// Package outbox publishes the rows that a service inserts into a table, and deletes each after the broker's confirm.
//
// Every replica runs a [Relay] on one connection. It takes due rows by moving their due_at ahead, and commits that
// lease before it publishes, so it holds no lock while it waits for the broker. There is no leader and no owner: the
// rows of a replica that dies become due again. A row can therefore be published twice, always with the same ID.
//
// A relay takes rows in the order of their keys (take.go), and writes those of one exchange in that order (routes.go).
// A failed row is overtaken. Preventing that would make every take scan all waiting rows. Taking only the rows above
// the last key seen would skip those that commit late. The relay polls, because LISTEN hears nothing behind PgBouncer,
// and NOTIFY would serialise the service's commits.
//
// The table belongs to an application, whose triggers and constraints can refuse any statement for a single row. A
// refused statement is repeated with half of its rows until that row is found. What replicas must know about a failed
// row is stored in its column error (history.go).
//
// Each exchange has its own channel, so that a missing exchange or a frozen queue does not fail the rows of others. A
// row that the broker has refused for its topic or size is retried alone. New rows with a routing key that was just
// refused are sent alone too.
//
// A relay counts the rows every five seconds, and only up to a limit, so a larger backlog costs no more. The command
// check counts a failed row whose error cannot be written as waiting.
//
// The goroutine of [Relay.Run] owns the connection and all rows, except that each row in flight has a goroutine that
// waits for its confirm. Run waits for them.
//
// If a topic permission refuses a row, the rows sent with it can arrive twice. So can those of a row over
// max_message_size, if that limit is below 64 KiB or was just lowered. If a topic permission refuses thousands of
// different routing keys, their retries slow the outbox down, until the permission is granted or the rows are deleted.
//
// If thousands of rows accept no UPDATE at all, their retries can delay the others by minutes. Above 10,000, the outbox
// stops and logs "the database refuses to update more than 10000 rows". Repair the trigger or constraint, or delete the
// rows; publishing then resumes.
//
// On PostgreSQL, order is not kept among more than 100,000 rows with the same due_at. The default clock_timestamp()
// avoids that; now() and CURRENT_TIMESTAMP give all rows of a transaction the same time.
//
// By default, the binary log of MariaDB and MySQL holds a row's payload twice for each update. One statement updates up
// to 100 rows and must end within 10 seconds, so large payloads on a slow disk need binlog_row_image=NOBLOB.
//
// Rows that are being published count as waiting, and those held back while their queue does not confirm count as
// later. The counts stop at 1,000 rows that are due, and 1,000 that are not.
//
// NOBLOB is safe only if no reader of the binary log, such as Debezium, needs whole rows.
//
// The table has these further limits:
//
//   - Its key is the column seq, or without that an integer id. On PostgreSQL, a CACHE above 1 on its sequence breaks
//     the order.
//   - A NULL payload is published as an empty message. The column error should hold at least 255 characters.
//   - The rows of a replica that crashes are due again after 15 seconds by default. After SIGTERM, a replica publishes
//     the remaining rows for at most SHUTDOWN_GRACE.
//   - If one of an event's queues is full, each retry gives the others a duplicate. If that lasts longer than
//     DEDUP_RETENTION, their consumers may forget the ID and repeat the work.
//   - A PostgreSQL transaction that stays open for hours slows publishing down.
//   - A frozen replica can block an ALTER TABLE, which blocks the service's inserts. A lock timeout in the migration
//     prevents that.
//   - On MariaDB and MySQL, due_at must be before 2038.
package outbox
