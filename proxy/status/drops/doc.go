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
// Nothing here changes what happens to a message. The warning stays for 15 minutes after the stop, so that an operator
// still sees it when the queue works again.
//
// A finding can be wrong:
//   - A paused queue was purged.
//   - This replica has lost the store, and so cannot see that other replicas are working.
//   - Under a TTL of less than a minute, this replica has just started, and has not yet noticed another consumer.
//
// A dropped message can be older than [Finding.PublishedSince]:
//   - The service had scheduled it for a time during the stop.
//   - It was sent back from the dead letters just before the stop.
//   - Under a length limit, it had waited behind a long backlog, and was then waiting for a retry when the queue ran empty.
//
// These drops go unnoticed:
//   - The limit is unknown, as in a policy that was not read.
//   - The limit is a message's own expiration, or is max-length-bytes. AMQP does not count a queue's bytes.
//   - The messages had already waited for part of the TTL when the stop began.
//   - The queue filled up while the broker was out of reach, or in the last seconds of the stop.
//   - No replica was running, or the replica has restarted since. Its log still has any earlier warning.
package drops
