// Package symptom measures two things that need no known cause: how late a queue's work is, and what share of its
// requests succeeds.
//
// A message is late from its first claim, or from the time for which the service has scheduled it (progress.go). Only a
// message that has not succeeded at its first attempt is tracked, so the others cost nothing here.
//
// A replica knows the messages that it holds, and remembers the oldest of those that it has given back to the broker
// (ledger.go). It cannot see what becomes of the latter, so a [Monitor] regularly asks:
//
//   - the store, whether another replica has finished or attempted them (shared.go);
//   - the broker, whether they can still be in a queue (waitqueues.go).
//
// The replicas also share the oldest of them through memos, so that a restart hides little (shared.go). A killed replica
// has not shared its latest messages, and messages without a claim are never shared. Both count again when they return.
//
// A purged message stays late while the queue has a backlog, in which it could be. If new retries refill its wait queue,
// it stays late until it would have returned. After that, only the process that has parked it still awaits it, and
// reports it as missing if its record goes on waiting (missing.go).
//
// Nothing here changes what happens to a message.
//
// The store has no index of unfinished records, because that would cost every message a write.
//
// # Failures and schedules
//
// The share of successes warns if at least 10 requests have failed, and fewer have succeeded. A job that reports on
// time is never late, and its request counts when it ends.
//
// A deferral counts as a failure, unless it schedules the message. The first Retry-After does that, and so does any of
// an hour or more, but none with 503. If a scheduled message gets another Retry-After of under an hour, as from a rate
// limit or a task that keeps postponing itself, it stays late from the time for which it was scheduled.
package symptom
