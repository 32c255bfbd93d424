// Package batching sends several messages in one request. Each message keeps its own goroutine, claim and outcome, as
// in a plain attempt.
//
//  1. Messages wait in a wait list, without a claim. The first waits for a worker slot, and then forms a batch with the
//     messages behind it (waitlist.go). Only with a slow store does it wait for more messages to arrive.
//  2. Each message claims its ID, and then adds its entry to the batch or drops out (entry.go). So no claim grows old
//     in the wait list. Claiming before the wait would be no faster.
//  3. The batch is flushed when no entry is pending, or flushDelay after the first entry was added (batch.go). A claim that
//     is late, or whose deadline would not cover the request, is released, because a takeover could overlap the request.
//     Its message joins a later batch.
//  4. Each message records its own result.
//
// These rules keep the guarantees for each message. docs/model/batch.pml models them.
//
//   - A message is sent only if its claim's deadline covers the whole request, as step 3 says.
//   - Every lease is checked before the POST, and losing any of them aborts the request. Otherwise a stalled holder and
//     its successor could both send.
//   - A message is done only if the answer lists it as done. Otherwise a handler that expects single messages would
//     lose them.
//   - An error status for several messages makes every outcome unknown, unless a 413 or Delivery-Action says that
//     nothing was done. The service may have stopped halfway through the batch, so the repeats must be flagged.
//
// A message that has failed, was deferred twice or ever had an unknown outcome is sent alone, so that it cannot make
// one batch after another fail. All messages are sent alone at the start and after a batch without a success, until a
// message succeeds. A message that is sent alone takes the plain path, but its request is still a list (transport.go).
// A message is also sent alone if it is too large or has no claim, under the brake, and shortly after an outage.
//
// The size of batches is halved when most of one fails. It grows by one message whenever a full batch succeeds within
// half of FORWARD_TIMEOUT (size.go).
//
// Each batch has one goroutine, which ends when its messages have their results.
//
// A message that waits 10 minutes for its turn goes to the end of its queue, except with ORDERING. A lower PREFETCH
// prevents that.
//
// Batches have these limits, beyond those in docs/4-options/batches.md:
//
//   - If you order by key, a batch has at most one message per ordering key.
//   - The memory budget does not count a request's JSON. For a message over 512 KiB, allow an extra 1.4 times its size.
//     A body full of control characters needs 6 times.
//   - FORWARD_FAIL_TEXT does not apply. An error page with the status 200 is no list, so it makes the batch unknown.
//   - The brake counts requests, not messages. Sending a refused batch again one by one counts as a deferral.
package batching
