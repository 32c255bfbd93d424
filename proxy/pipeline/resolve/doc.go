// Package resolve finds out what became of a request with an unknown outcome: by a lookup or a search, or from the service's table.
//
// The table and the search cannot see every running request, so their "not done" is provisional. So is that of a lookup
// which reads the request's own item. These rules keep such an answer from repeating work:
//
//   - It is never written to the record with the operation clear.
//   - The replica claims again with the same token. It sends only if the record still has the same attempt and time of
//     first claim, and the request is flagged.
//   - The replica asks again before each later request, and before a dead letter.
//
// A search adds no operation to the claim protocol:
//
//   - It is tested on recent successes (witnesses). The store keeps five, as witness:DIGEST:0 to 4, named after the
//     search's path, text and placeholders. Each replica merges them with its own. No claim depends on them.
//   - Methods, templates and marks change no record. An answer that lacks FORWARD_DONE_TEXT is an ordinary unknown
//     outcome.
//   - After a slow request, the record is marked dead at once. Its message searches without a claim, which leads to
//     the operation succeed, or after a delay to the dead letter. Under ORDERING, the operation wait gets that delay
//     instead. A takeover whose search finds nothing is released until the delay is over, because the lost holder could
//     not record it (delivery/slowrequest.go).
//   - The copies of a message count its doubtful rejections in the store, as rejected:DIGEST. If that count is lost,
//     the message only gets more attempts (delivery/doubtful.go).
//   - A correction that conflicts with the dead record of its own dead-id claims again, without comparing fingerprints.
//     So the record keeps ever-unknown, and stops the original's duplicates meanwhile (delivery/correction.go).
//
// Some settings send messages without deduplication. After an unknown outcome, such a message is dead-lettered without
// a lookup.
//
// A lookup by status counts any 2xx as done, whatever FORWARD_STATUS_DONE says. A made-up ID must get 404. That test
// can miss a server that answers every ID with a 2xx, if it is only one of several behind a load balancer. Apache
// answers 404 by itself for the IDs "." and "..".
package resolve
