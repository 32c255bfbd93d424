// Package table reads the table in which a service stores each Idempotency-Key, in PostgreSQL, MariaDB or MySQL.
//
// It only reads, and it connects on first use. A lookup tells a committed key from one that an open transaction may
// still commit. No lookup can see a request that begins later: the table's unique index stops that one, so a table
// without it is refused. The index also stops an insert that waits for a lock in MariaDB or MySQL, or runs on another
// Galera node. No lookup sees those either.
//
// A table is also refused if row security hides rows, if its engine is not InnoDB, or if its columns are not text. The
// key may also be a uuid. A short column or a prefix index causes only a warning; widening it does not repair old keys.
//
// Inserting the key and rolling back would be another way to look. But that needs write permission, runs triggers, and
// deadlocks on MariaDB.
//
// On PostgreSQL, a killed service's running statement keeps its transaction open, unless the server has
// client_connection_check_interval. That several queues share a table without a column for the queue cannot always be
// detected.
package table
