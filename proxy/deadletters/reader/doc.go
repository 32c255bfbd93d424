// Package reader makes one pass over a dead-letter queue, and keeps, removes or puts back each dead letter.
//
// AMQP cannot browse a queue, so a pass holds what it has read unacknowledged (keep.go), and the broker requeues it
// when the pass ends. Before RabbitMQ 4.3, each such return counts towards a delivery limit. A dead letter that was
// already returned twice is therefore published to the end of the queue instead, and so survives a delivery limit of 2.
// That is skipped if the management API shows that the queue has no such limit. alarm.go protects dead letters
// while the broker accepts no copies. routingkey.go spares the messages of a delay queue, whose copies would be lost.
//
// A dead letter that is moved or put back is acknowledged only after the broker has confirmed its copy. room.go keeps a
// message that is put back from pushing another out of a full queue.
//
// A copy keeps the body, properties and headers, except for three values that move into headers (move.go): a user-id that
// the broker refuses from this user, a CC that would route the copy elsewhere, and a priority that would keep a long pass
// from getting past the copy. Only the broker's own dead letters still have the first two. A future delivery time is
// treated like a CC.
//
// One goroutine owns the state of a pass and waits for its publishes.
//
// A pass tests for an alarm with empty messages, which the broker counts as unroutable. The broker can disconnect a
// pass whose output blocks, such as an export that is piped into less; writing to a file avoids that. While the queue
// has no leader, a pass fails with "Cannot get a message from queue".
//
// A pass can fail to read every dead letter if new ones with a higher priority keep arriving, or if those that a slow pass
// skips rank above the rest. A copy whose priority was moved has the priority 0, so that it stays behind the unread ones.
//
// Killing a pass uses up one more delivery of each dead letter that it held. On a classic queue, a pass notices other
// readers only if they are rabbitonce's commands. A dead letter whose headers cannot be decoded ends every pass, until
// another client moves it away.
//
// The bytes in a queue can only be estimated. If its waiting messages are much larger than the dead letters, a queue
// with max-length-bytes can still overflow.
package reader
