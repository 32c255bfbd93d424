// Package replicas lists the replicas of a queue, and pauses all of them, through the store that they share.
//
// Each replica runs a [Member] for each queue. The member keeps a row in the store, and reads the pause regularly. It
// permits requests only for a short time after each reading, so even a replica that is cut off from the store stops
// within a known time. The commands use an [Operator], and need no running replica. The same readings bring a replica
// the request to retry now (retrynow.go).
//
// A silent replica may only have lost the store, so its consumer is no stranger. It counts as dead once a replica runs
// on its host, and for replicas that started after it fell silent (consumers.go).
//
// Every write is a compare-and-swap, and every stored time is by the store's clock. docs/model/pause.pml models the
// rules, and shows what fails without each.
package replicas
