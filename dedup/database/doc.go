// Package database connects to the primary of a PostgreSQL, MariaDB or MySQL database, by the URL that a service has
// for it.
//
// Nothing that holds for one statement is assumed for the next, because a proxy may send each statement to another
// session or server:
//
//   - On PostgreSQL no statement is named and no setting outlives its transaction, so PgBouncer's transaction mode works.
//   - On MariaDB and MySQL the session has our settings, whatever the server's defaults: autocommit, REPEATABLE READ,
//     utf8mb4, UTC and a strict sql_mode.
//   - A statement whose result is wrong on a replica must select [Conn.ReplicaTest] itself.
//
// [ParseSelect] and [Conn.Read] run a query that an operator has written.
//
// The server ends a statement that we have given up, so such statements do not pile up behind a lock. Errors of a
// connection are an [*Error], and no error contains a password. The package has no pool, and no goroutine outlives a
// closed connection for long.
package database
