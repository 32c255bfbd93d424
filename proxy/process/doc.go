// Package process wires the queues, the store and the publisher together, runs them and shuts them down.
//
// One loop reports all notices (notices.go). It derives them from the status every 5 seconds, so the status page, the
// log and the metric cannot disagree. A detector only keeps facts. If its condition can be over within seconds, as with
// the brake, it asks the loop for a look at once. Events keep their own log lines: what happens to one message, a loss
// of records, and a dependency that goes down or comes back.
package process
