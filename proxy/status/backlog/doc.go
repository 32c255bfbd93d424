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
// Once a minute, a replica also compares itself with the others (compare.go): their DEDUP_ID_FROM, and their number with
// the consumers that a new connection counts (otherbroker.go). Open connections do not follow a broker's name, and nodes
// of one cluster can differ in host and cluster name, so only that count shows a second broker. A change of DEDUP_ID_FROM
// while all replicas are stopped goes unnoticed.
//
// Nothing here changes what happens to a message. The sampler of package process starts the rounds.
//
// # Limits
//
// A queue moves while any replica finishes a message, or moves one to a wait queue. A backlog is not judged while all
// replicas are paused, or the store is down. If the broker refuses one more connection, a busy queue is not counted.
//
// The count of ready messages omits those that were delivered to a replica. While a client holds dead letters, their
// count can be too low, or up to 30 minutes old.
//
// An import that is published for over 10 minutes looks like an overload. An overload that comes in bursts 15 minutes
// or more apart is missed, and so can be one whose messages expire. If FORWARD_TIMEOUT or FORWARD_WORK_MAX exceeds 5
// minutes, falling behind needs that much work, for twice that time. It is not reported if another program consumes.
//
// If two brokers have the same vhost and queue, and their replicas share a store, as during a move, the replicas of one
// can hide a backlog or a stranger on the other. docs/4-options/moving.md has the limits of finding that second broker.
package backlog
