// Package table reads the table in which a service stores each Idempotency-Key, in PostgreSQL, MariaDB or MySQL.
//
// It only reads, and it connects on first use. A lookup tells a committed key from one that an open transaction may
// still commit. No lookup can see a request that begins later: the table's unique index stops that one, so a table
// without it is refused. The index also stops an insert that waits for a lock in MariaDB or MySQL, or runs on another
// Galera node. No lookup sees those either.
//
// Inserting the key and rolling back would be another way to look. But that needs write permission, runs triggers, and
// deadlocks on MariaDB.
package table
