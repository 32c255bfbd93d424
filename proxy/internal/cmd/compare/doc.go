// Command compare takes four ways of consuming a queue through the same kills and failures, and prints what became of the order
// that each one hit: done once, done twice, lost, or left to a person. `make compare` runs it; its table is in docs/comparison.md.
//
// # Who takes part
//
// Three small programs of the kind that many teams write (consumer.go), and rabbitonce, each in front of the same service, which
// does the work of each request it is sent. Some take part a second time with a service that keeps an inbox: it does the work of a key once. See
// contenders.
//
// # One cell of the table
//
// Each contender meets each trouble by itself, with a queue, a Redis database, a service and connections of its own, so that all
// cells can run side by side on one broker and one Redis. The troubles come at exact moments: a proxy between two parties holds the message that
// matters (the POST, its answer, the ack), and the trouble happens while it is held. See troubles.
//
// What became of the order is counted from the service's journal and the dead letters, once the queue has been empty for a
// while.
package main
