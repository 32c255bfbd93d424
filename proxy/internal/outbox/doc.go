// Package outbox publishes the rows that a service inserts into a table, and deletes each after the broker's confirm.
//
// Every replica runs a [Relay] on one connection. It takes due rows by moving their due_at ahead, and commits that
// lease before it publishes, so it holds no lock while it waits for the broker. There is no leader and no owner: the
// rows of a replica that dies become due again. A row can therefore be published twice, always with its column id as
// message_id. Rows are not ordered.
//
// Keeping an order would mean taking only the oldest row of each key, and every take would then scan all waiting rows.
// Taking the rows above the last number seen would skip those that commit late. The relay polls, because LISTEN hears
// nothing behind PgBouncer, and NOTIFY would serialise the service's commits.
//
// The goroutine of [Relay.Run] owns the connection and all rows, except that each row in flight has a goroutine that
// waits for its confirm. Run waits for them.
package outbox
