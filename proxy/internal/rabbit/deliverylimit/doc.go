// Package deliverylimit decides whether a delivery may return to its queue once more.
//
// A quorum queue drops or dead-letters a message that was returned more often than its delivery limit, by default 20
// (https://www.rabbitmq.com/docs/quorum-queues#poison-message-handling). A closed channel counts as a return, and up to
// RabbitMQ 4.2 so does a requeue.
//
// A crash returns every prefetched message. rabbitonce keeps one message that crashes it again and again from pushing
// the others over the limit, except on ordered queues.
//
// On 4.3, the count survives your own retry loop. A message that another consumer has rejected three times therefore
// goes through a wait queue before its first attempt, which can take about half a minute.
package deliverylimit
