// Package keepalive keeps the broker from deleting queues that are in use.
//
// The broker deletes an auto-delete queue when its last consumer ends (consumer.go), and an expiring queue that has had
// no consumer for some time (refresh.go). What a running process cannot prevent is reported as a [Risk].
//
// A keepalive consumer can delay one message by 5 seconds. Without the configure permission, a classic queue is assumed
// to be auto-delete.
//
// An ordered auto-delete queue needs a single active consumer and the configure permission. Otherwise a closed channel
// or a consumer timeout can delete the queue, and a long pause can change the order.
//
// If policies cannot be read, a queue is refreshed every five minutes. So it can expire if a policy sets expires below
// ten minutes.
package keepalive
