// Package pipeline takes the messages of one queue from delivery to ack.
//
// This package connects the parts (wiring.go), and presents them to the process as a [Queue]. The parts are its
// subpackages:
//
//   - consumer opens sessions and starts handlers.
//   - delivery takes one delivery from claim to ack. Start reading there.
//   - message, service, retry, deadletter, oversized and telemetry are what a delivery uses.
//   - ordering, longwork, batching, outage, failover and resolve are features. Only this package imports them.
//
// A delivery leaves its queue only after the service answered done, or its ID was already recorded as done, or the
// broker confirmed a copy in the dead-letter queue or a wait queue, or it was rejected under DEADLETTER_MODE=reject.
// See docs/5-reference/guarantees.md.
//
// # Goroutines
//
//   - [Queue.Run] opens one session after another, and waits for all handlers before it returns.
//   - Only the session touches its channel: it receives the deliveries and sends every ack.
//   - The intake starts handlers, each of which processes one delivery at a time. A POST that outlives its session
//     continues: its outcome is recorded, and its settlement is dropped.
//   - A delivery whose success is being recorded has no goroutine of its own. A goroutine of the store settles it.
//   - The process runs the store, the publisher and the probes of the gates.
//
// # Contexts
//
// drainCtx ends when deliveries that are not in a POST must return to the broker: at the end of a session, on a pause
// and at shutdown. abortCtx ends near the end of SHUTDOWN_GRACE and cuts POSTs off. Results are written under a third,
// short context that outlives abortCtx, so that a POST that was cut off is recorded as unknown.
//
// These details of ORDERING add to docs/4-options/ordering.md:
//
//   - A connection that is reset only on the replica's side, as by a NAT, stops the queue for up to 30 seconds, until
//     the broker misses its heartbeats.
//   - A dead letter that the broker refuses blocks for RETRY_HOLD, and then waits aside.
//   - During a pause or service outage, a standby replica takes the messages over. If there is none, all replicas are
//     paused, or a message is near the delivery limit, the active replica keeps them.
//   - If you lower PREFETCH on a quorum queue, then returned messages can change order for a while; give all replicas
//     the same value. Undecodable headers also lower PREFETCH.
//   - With the default retries, a failing message blocks its sequence for up to 19 minutes. After a crash, the
//     interrupted keys wait until their claims expire.
//   - Keys are compared byte for byte. Placeholder texts such as undefined count as no key.
//   - Each message of a sequence costs a request, and two round trips to Redis or four to a database.
//   - A replica that freezes or is cut off may still send a message that another has since dead-lettered.
//   - With DEDUP_MODE=observe or DEDUP_ON_STORE_DOWN=forward, a message can be repeated after later ones.
package pipeline
