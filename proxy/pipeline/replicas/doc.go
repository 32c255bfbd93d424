// Package replicas lists the replicas of a queue, and pauses all of them, through the store that they share.
//
// Each replica runs a [Member] for each queue. The member keeps a row in the store, and reads the pause regularly. It
// permits requests only for a short time after each reading, so even a replica that is cut off from the store stops
// within a known time. The commands use an [Operator], and need no running replica. The same readings bring a replica
// the request to retry now (retrynow.go).
//
// The pause is polled, and not checked with each claim. That leaves the claim's format and cost unchanged, and covers
// requests without a claim. The cost is that idle queues use the store.
//
// A silent replica may only have lost the store, so its consumer is no stranger. It counts as dead once a replica runs
// on its host, and for replicas that started after it fell silent (consumers.go).
//
// Every write is a compare-and-swap, and every stored time is by the store's clock. docs/model/pause.pml models the
// rules, and shows what fails without each.
//
// # Limits of a pause
//
// A replica that could not read the pause for 10 seconds starts no request, unless it forwards without the store. It
// counts as silent once it has not written for 30 seconds.
//
// If the store loses its data, the running replicas write the pause back within 2 seconds. A replica that starts during
// the outage or just after it can send requests. If no replica survives, the pause is gone. A failover of Redis can
// lose a pause before any replica has read it. If the store loses a resume, a replica that missed it restores the
// pause, and the operator must resume again.
//
// --wait waits for a replica only while it is listed. It takes FORWARD_TIMEOUT plus 10 seconds if a listed replica does
// not answer, shortly after a queue's first start, and after the store has lost data. It fails if it finds other
// consumers or cannot ask the broker, and if the pause ends, changes or is lost meanwhile.
//
// A silent replica that forwards without the store is awaited for as long as it is listed, so --wait then needs
// --timeout. A standby is listed as consuming, although it gets no messages.
//
// With ORDERING, the active replica keeps its messages until the broker's consumer timeout. If a renamed queue shares
// DEDUP_PREFIX and DEDUP_CONSUMER with the old one, both pause, and only the named one is checked for limits. Resuming
// all replicas does not release the brake.
package replicas
