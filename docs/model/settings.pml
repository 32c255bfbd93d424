/* Bounds. Every fault has a budget; when all are spent the faults have ended, and everything must settle. */

#ifndef REPLICAS
#define REPLICAS 2 /* 2 or 3; each has one delivery in hand at a time */
#endif
#ifndef COPIES
#define COPIES 2 /* deliveries of the one ID that are in the queue at the start */
#endif
#ifndef SLOTS
#define SLOTS COPIES /* deliveries that there can be at once, redriven dead letters included */
#endif
#ifndef MAX_ATTEMPTS
#define MAX_ATTEMPTS 2 /* RETRY_MAX_ATTEMPTS */
#endif
#ifndef UNKNOWN_MAX
#define UNKNOWN_MAX 1 /* FORWARD_UNKNOWN_MAX */
#endif
#ifdef DEADLETTER /* FORWARD_ON_UNKNOWN=deadletter instead of retry */
#define NEVER_REPEAT_UNKNOWN 1
#else
#define NEVER_REPEAT_UNKNOWN 0
#endif

/* LOOKUP: FORWARD_ON_UNKNOWN=lookup. UNREACHABLE is then also a lookup without an answer. */

#ifndef CRASHES
#define CRASHES 0 /* kill -9, at any step */
#endif
#ifndef STOPS
#define STOPS 0 /* a holder that lives is too slow for its lease and its deadline: SIGSTOP, a long pause */
#endif
#ifndef LOST
#define LOST 0 /* the store acted and the caller heard nothing; also what a store restart without loss looks like */
#endif
#ifndef LATE
#define LATE 0 /* the caller heard nothing and repeats; its first request acts at any later time */
#endif
#ifndef SESSIONS
#define SESSIONS 0 /* the broker's session ends: redelivery, and the old settlement is dropped or lost on its way */
#endif
#ifndef OUTAGES
#define OUTAGES 0 /* the store is away for longer than a lease while a success is to be recorded */
#endif
#ifndef UNREACHABLE
#define UNREACHABLE 0 /* the service refuses a connection */
#endif
#ifndef DEFERRALS
#define DEFERRALS 0 /* the service answers "later" */
#endif
#ifndef REDRIVES
#define REDRIVES 0 /* a dead letter is redriven, with its dead-id or by a tool that drops the headers */
#endif

/*
 * Variants. Each removes one rule, and .ci/model expects it to violate the property in brackets.
 * The last lines of an entry summarize the shortest trace.
 *
 * NO_TOKEN (not_blamed): a repeated claim is not recognised.
 *   The reply to a claim is lost. The repeat takes its own claim over as unknown: a dead letter without any POST.
 * TOKEN_PER_DELIVERY (one_at_a_time): all claims of a delivery share one token.
 *   A delayed release gives the next claim away while its POST begins.
 * ACK_FIRST (claim_after_ack): a success is acked, then recorded.
 *   The replica is killed between the two. Its lease expires and a duplicate gets the claim.
 * NO_CAS (one_at_a_time): results are written without checking the token.
 *   A stopped replica wakes and writes "waiting" over attempt 2, so attempt 3 runs beside it. Needs MAX_ATTEMPTS=3.
 * NO_STICKY (flagged): a known result clears "ever unknown".
 *   Attempt 1 is unknown, attempt 2 fails, attempt 3 is not flagged.
 * LETTER_FIRST (letter_final): the dead letter is published before "dead" is written.
 *   The replica is killed between the two. A duplicate POSTs what is already a dead letter.
 * RELEASE_DELETES (flagged): a release deletes the record instead of restoring it.
 *   Attempt 1 is unknown, attempt 2 cannot connect and releases, the next POST is not flagged.
 * NO_LEASE_CHECK (one_at_a_time): the lease is not checked right before the POST.
 *   The holder is stopped before its POST, a duplicate takes over, both POST.
 * NO_DEADLINE (one_at_a_time): a takeover does not wait for the request's deadline.
 *   The holder is killed during its POST. A duplicate takes over while the service still works.
 * FREE_REDRIVE (after_success, second_unknown, one_at_a_time): a redrive deletes any record.
 *   It erases a duplicate's success, an unknown outcome, or a claim in flight.
 * OPEN_AT_ONCE (one_at_a_time): a dead record does not keep the deadline of its last request.
 *   An answer is lost, and the dead letter is redriven while the service still works.
 * ACK_BEFORE_LETTER (no_loss): the delivery is acked before its dead letter is published.
 *   The message is in neither queue.
 * NO_TAKEOVER (settles): an expired lease is never taken over.
 *   The holder is killed, and every duplicate finds the record busy for ever.
 * LOOKUP_BLIND with NO_DEADLINE (one_at_a_time): the lookup comes before the deadline.
 *   A service that only knows finished work answers "not done" while it works. LOOKUP_BLIND alone is harmless.
 * CLEAR_ANYWAY (once_only): "not done" is written without checking the token.
 *   A stopped replica writes its old "not done" over a newer unknown outcome. The next claim POSTs without a lookup.
 *
 * STRICT_SUCCESS (after_success) removes no rule. It shows the late success, a limit that docs/protocol.md describes.
 */
