// Package backlog watches a queue as a whole: whether it falls behind, does not move, or has a consumer that is no
// replica. Package symptom cannot see these, because it learns of a message only at its first claim.
//
// AMQP tells only how many messages are ready, and how many consumers there are. The age of the oldest message is out of
// reach: few publishers set a timestamp, and peeking at a message can reorder it or use up its delivery limit.
//
// So in each round of the [Monitor], a replica measures its own work (meter.go), shares that through the store, and
// compares the work of all replicas with the broker's counts (trend.go, stall.go, strangers.go).
//
// A request or job within its time limit counts as movement, unless they keep timing out. Under ORDERING, so does the
// wait for a retry, until RETRY_MAX_ATTEMPTS requests in a row have failed or been deferred. The speed of another program
// is unknown, so beside one, any fall of the count is movement.
//
// Nothing here changes what happens to a message.
//
// Besides every 30 seconds, a replica counts once after its start, after a queue's first dead letter, and after its
// first retry in five minutes. It counts for the status page and the command inspect too, and before each dead letter
// if the dead-letter queue has a length limit. Counts that are less than three seconds apart share one connection,
// which is replaced after 30 seconds.
package backlog
