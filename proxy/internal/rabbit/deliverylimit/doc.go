// Package deliverylimit decides whether a delivery may return to its queue once more.
//
// A quorum queue drops or dead-letters a message that was returned more often than its delivery limit, by default 20
// (https://www.rabbitmq.com/docs/quorum-queues#poison-message-handling). A closed channel counts as a return, and up to
// RabbitMQ 4.2 so does a requeue.
package deliverylimit
