// Package republish copies a message for a wait or dead-letter queue, and restores the original from the copy.
// It does no I/O.
//
// The broker itself returns a copy from its wait queue. If the source queue does not take it, the broker tries again
// every 3 minutes, and can skip a message once. On RabbitMQ 3.10 and 4.0, deleting a wait queue just as it is declared
// can stop all wait queues of that node (rabbit_fifo_dlx_sup). In a cluster, that fault can also hit nodes that log
// nothing.
//
// Another tool that moves a dead letter back restores neither expiration, user_id nor CC, and the service then also
// receives the dead letter's headers.
//
// A copy that returns to its queue has the queue's name as its routing key. If a team's own consumer gets it, and
// retries it through a consistent-hash exchange, it can reach another shard, whose inbox does not know its key. Such a
// consumer must not run beside rabbitonce, and may start again only when the wait queues are empty.
package republish
