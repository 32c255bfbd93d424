// Package delivery takes one delivery from its arrival to its settlement.
//
// deliver.go makes one [Attempt] after another, and attempt.go waits for what each attempt needs. From there to the
// ack, read these files in order:
//
//  1. claim.go claims the message ID.
//  2. send.go sends the request.
//  3. decide.go decides what follows a claim or an answer. Its functions are pure.
//  4. record.go acts on the answer, and records a retry.
//  5. complete.go records a success.
//  6. settle.go acks, requeues or rejects the delivery.
//
// The side paths are:
//
//   - deadletter.go: a message that is given up. To add a reason for that, see dedup/reason.go.
//   - unknown.go: a request with an unknown outcome.
//   - lookup.go: asking the service about such a request. A search adds slowrequest.go, witnesses.go, doubtful.go and
//     correction.go.
//   - searchoff.go: a redrive after the search is turned off.
//   - interrupted.go: a shutdown, a pause or a lost session.
//   - memo.go: what the store keeps of a message besides its record.
//   - tombstone.go and dataloss_record.go: a copy whose record is gone.
//   - dataloss_claim.go: a redelivery whose claim Redis may have lost.
//   - outages.go and extra_attempt.go: a service that is down behind a proxy.
//   - unclaimed.go: a request without a claim.
//   - reply.go: a message whose caller waits for the answer.
//
// Features plug in through [Handler], [Resolver], [Outages], [Replies], [message.Position] and [service.Transport].
package delivery
