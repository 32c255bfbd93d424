// Package drops finds out whether the broker may have dropped messages while a queue was stopped, because of the queue's
// TTL or length limit. The broker tells no consumer of that, so the counts of ready messages are the only evidence.
//
// A queue is stopped while this replica takes no messages, and no other consumer takes them in its place. There are two
// findings:
//   - Expired: the stop has gone on for longer than the TTL since the queue was last known to be empty. A count of 0
//     proves that only if nothing can have come and expired since the previous one. So without counts, or under a TTL
//     that is shorter than the time between them, the duration of the stop suffices.
//   - Filled: the queue was below its length limit, and a count during the stop has found it at the limit. A queue that
//     is always full is meant to be.
//
// Nothing here changes what happens to a message. docs/5-reference/expiry.md lists the drops that go unnoticed.
package drops
