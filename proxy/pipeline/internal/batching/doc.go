// Package batching lets messages share a request. Each keeps its own goroutine, claim and outcome, as in the plain attempt.
//
//  1. Messages wait in a line without a claim. The first waits for a worker slot, and then takes those behind it along (line.go).
//  2. Each claims, and boards the batch or gives its seat up (seat.go). So no claim grows old in a line, and no timer waits for company.
//  3. The batch leaves when all seats are settled, or 250 ms after the first has boarded (batch.go). A claim that is late, or whose
//     deadline would not cover the request, is released: a takeover could overlap the request.
//  4. Each message records its own result.
//
// A message that has failed, was deferred twice or was ever unknown travels alone, so that it cannot spoil batch after batch. So does
// every message while the service has to prove itself. A lone message takes the plain path, and only its request is a list
// (transport.go). Batches shrink when they fail (size.go).
// Claiming before the wait in the line would be no faster.
//
// A batch has one goroutine, which ends when its messages have their results.
package batching
