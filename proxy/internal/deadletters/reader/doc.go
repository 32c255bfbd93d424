// Package reader makes one pass over a dead-letter queue, and keeps, removes or puts back each dead letter.
//
// AMQP cannot browse a queue, so a pass holds what it has read unacknowledged (keep.go). Before RabbitMQ 4.3, returning a dead
// letter counts towards a delivery limit. So one that was returned twice is published to the end of the queue instead.
//
// A dead letter is acknowledged only after the confirm of its successor, and one that is kept survives a delivery limit of 2.
// One goroutine owns the state of a pass and waits for its publishes. The tests are those of packages redrive and deadletters.
package reader
