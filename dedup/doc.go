// Package dedup is the claim store: it decides who may process a message ID and records the result.
//
// A [Store] keeps its records in a backend: Redis, an SQL database or memory. backend.go lists what a new kind of
// store must implement.
//
// # Protocol
//
// Each pair of consumer and message ID has one key, which always expires and holds a small binary [Record]. Every
// operation is one atomic step on one key, timed by the store's clock. The rules exist twice: in scripts/protocol.lua
// for Redis, with the reason for each, and in protocol.go for the other stores. A conformance suite and a model-based
// test keep them equal.
//
// An error is never a verdict, because only the reply may have been lost. Retry with the same [Token].
//
// A claim is kept by its holder's [Lease] or, for long work, by the reports of a [Job]. The record is the same in both
// cases.
//
// # Life cycle and goroutines
//
// [New] does not connect; operations connect on demand. [Store.Run] renews leases until its context ends, then closes
// the store. A program that holds no lease needs only [Store.Close].
//
// Run's goroutine decides when a lease is renewed and when it has run out (renewer.go). The batcher has one goroutine
// per batch in flight, and Close waits for them (batcher.go). In a cluster, a batch starts and awaits one more
// goroutine per node. With a database, Run starts and awaits a goroutine that removes expired rows (sql.go).
//
// # Guarantees
//
//   - While a [Lease] has time left, no other claim on its record is granted, unless a report has ended the claim.
//   - After Succeed returned nil, no claim on the ID is granted until the record expires.
//   - Concurrent operations on one key run in any order. Sequential operations keep their order, except that an
//     operation which returned an error may still take effect later.
//
// The guarantees require a store that loses no acknowledged write and whose clock does not jump forward by more than
// the leases have to spare. A failover can lose writes; DEDUP_WAIT_REPLICAS or a synchronous standby protects
// successes against that.
package dedup
