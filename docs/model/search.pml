/*
 * A search that may be wrong, and a request that may outlast every wait: delivery/slowrequest.go, resolve/search and
 * Queue.RetryGuard. Two replicas each hold a copy of one message. Other messages succeed at any time, or never.
 *
 * The search is sound, finds nothing, or finds an item that is older than the message. It is the same for all messages.
 * A slow request commits at any later time, or never. Any other request has ended by its deadline.
 *
 * The rules, each with the variant that removes it:
 *
 *   - What a search by ID finds counts only once it has missed another success before its request, and found it after.
 *     NO_LOOK (no_loss): any success is a witness. An order's row acknowledges a payment that never arrived.
 *     ANY_ANSWER (no_loss): an unknown outcome will do too. One outage hides the order's row, and fails the request.
 *   - An empty search never resends a slow request.
 *     RESENDS_SLOW (once_only): both requests wait for one lock.
 *   - The record of a slow request is dead at once.
 *     SLOW_IN_MESSAGE (once_only): only the copy that made the request knows. The other copy resends.
 *   - A bulk retry leaves out unknown outcomes.
 *     BULK_RETRIES (once_only): a scheduled retry resends during the lock.
 *   - An empty search counts only once the search has found a success, or after an operator's retry.
 *     TRUSTS_UNTESTED (once_only): a search that finds nothing repeats the first message of a queue.
 *
 * BY_MARK searches for the mark, which is never older than its message. ORDERED is ORDERING. After a crash and under
 * ORDERING, the rules assume that a lock ends within the wait. LONG_LOCK drops that assumption, and shows the limit.
 */
mtype = { absent, processing, waiting, dead, done };
mtype = { sound, finds_nothing, finds_older_item };
mtype = { claiming, searching, sending, answered_slowly, answered_unknown, succeeded, searching_dead, ended };

#define MAX_REQUESTS 3

mtype search;
bit nominee, tested;

mtype record = absent;
bit unknown_since_redrive, lease_lost;
byte dead_id;

byte letter;         /* the dead-id of the dead letter, or 0 */
bit letter_is_empty; /* its error says that a tested search has not found the work */

mtype step[2] = claiming;
byte redriven_with[2];
byte requests, running, booked, crashes = CRASHES, redrives = REDRIVES;

#define FINDS (search == finds_older_item || search == sound && booked > 0)

#if defined(BY_MARK)
#define FOUND_COUNTS true
#else
#define FOUND_COUNTS tested
#endif

#ifdef TRUSTS_UNTESTED
#define EMPTY_COUNTS true
#else
#define EMPTY_COUNTS (tested || redriven_with[me] != 0 && !unknown_since_redrive)
#endif

#ifdef LONG_LOCK
#define WAIT_IS_OVER true
#else
#define WAIT_IS_OVER (running == 0)
#endif

#ifdef ORDERED
#define MAY_CLAIM_WAITING WAIT_IS_OVER
#else
#define MAY_CLAIM_WAITING true
#endif

inline book() { booked++; HOLDS(once_only, booked == 1) }
inline count_unknown() { unknown_since_redrive = 1 }
inline mark_dead() { record = dead; dead_id++ }
inline ack() { HOLDS(no_loss, booked > 0); step[me] = ended }

proctype replica(bit me) {
  byte seen_dead_id;
  bit was_slow;
end:
  do
  :: atomic { step[me] == claiming && record == absent -> record = processing; step[me] = sending }
  :: atomic { step[me] == claiming && record == waiting && MAY_CLAIM_WAITING -> record = processing; step[me] = searching }
  :: atomic { step[me] == claiming && record == processing && lease_lost && WAIT_IS_OVER ->
       printf("%d: takes over\n", me); lease_lost = 0; count_unknown(); step[me] = searching }
  :: atomic { step[me] == claiming && record == done -> ack() }
  :: atomic { step[me] == claiming && record == dead && redriven_with[me] == dead_id ->
       record = processing; unknown_since_redrive = 0; step[me] = searching }
  :: atomic { step[me] == claiming && record == dead && redriven_with[me] != dead_id ->
       seen_dead_id = dead_id; step[me] = searching_dead }

  :: atomic { step[me] == searching ->
       if
       :: FINDS && FOUND_COUNTS -> printf("%d: finds the work\n", me); step[me] = succeeded
       :: !FINDS && EMPTY_COUNTS && !was_slow -> printf("%d: finds nothing\n", me); step[me] = sending
       :: else -> /* it waits and searches again, or ends: under ORDERING, or at RETRY_MAX_AGE */
          if
          :: record = waiting
          :: mark_dead()
          fi;
          step[me] = claiming
       fi }

  :: atomic { step[me] == sending && requests < MAX_REQUESTS -> requests++; printf("%d: POSTs\n", me);
       if
       :: book(); step[me] = succeeded
       :: book(); printf("%d: the work is saved, and the answer lost\n", me); step[me] = answered_unknown
       :: printf("%d: the request is lost\n", me); step[me] = answered_unknown
       :: running++; printf("%d: the request waits for a lock, and times out\n", me); step[me] = answered_slowly
       fi }

  :: atomic { step[me] == answered_unknown -> count_unknown(); record = waiting; step[me] = claiming }
  :: atomic { step[me] == answered_slowly -> count_unknown();
#if defined(ORDERED) || defined(RESENDS_SLOW)
       record = waiting;
#elif defined(SLOW_IN_MESSAGE)
       record = waiting; was_slow = 1;
#else
       printf("%d: writes dead\n", me); mark_dead();
#endif
       step[me] = claiming }
  :: atomic { step[me] == succeeded -> record = done; ack() }

  :: atomic { step[me] == searching_dead -> /* at any time, because the previous release does not wait */
       if
       :: FINDS && FOUND_COUNTS -> printf("%d: finds the work\n", me); step[me] = succeeded
       :: else -> printf("%d: publishes the dead letter\n", me);
          letter = seen_dead_id; letter_is_empty = !FINDS && tested; step[me] = ended
       fi;
       seen_dead_id = 0 }

  :: atomic { crashes > 0 && step[me] != claiming && step[me] != ended -> crashes--; printf("%d: is killed\n", me);
       lease_lost = lease_lost || step[me] != searching_dead; was_slow = 0; seen_dead_id = 0; step[me] = claiming }
  od
}

#if defined(NO_LOOK) || defined(BY_MARK)
#define MAY_NOMINATE true
#else
#define MAY_NOMINATE (search != finds_older_item)
#endif

/* The operator follows the dead letter's error: waits for the lock, and looks in the service unless a search has. */
#ifdef BULK_RETRIES
#define MAY_RETRY (letter_is_empty || running == 0 && booked == 0)
#else
#define MAY_RETRY (running == 0 && (letter_is_empty || booked == 0))
#endif

inline retry_to(who) {
  printf("operator: retries the dead letter\n");
  redrives--; redriven_with[who] = letter; letter = 0; step[who] = claiming
}

init {
  atomic {
    if
    :: search = sound
    :: search = finds_nothing; printf("service: its search finds nothing\n")
#ifndef BY_MARK
    :: search = finds_older_item; printf("service: its search finds an item that is older than the message\n")
#endif
    fi;
    run replica(0); run replica(1)
  }
end:
  do
  :: atomic { !nominee && MAY_NOMINATE -> printf("service: another message succeeds\n"); nominee = 1 }
#ifdef ANY_ANSWER
  :: atomic { !nominee && search == finds_older_item ->
       printf("service: in an outage, the search misses another message, whose outcome is unknown\n"); nominee = 1 }
#endif
  :: atomic { nominee && !tested && search != finds_nothing -> printf("service: the search finds that message\n"); tested = 1 }
  :: atomic { running > 0 -> printf("service: a slow request commits\n"); running--; book() }
  :: atomic { running > 0 -> printf("service: a slow request is rolled back\n"); running-- }
  :: atomic { redrives > 0 && letter != 0 && MAY_RETRY && step[0] == ended -> retry_to(0) }
  :: atomic { redrives > 0 && letter != 0 && MAY_RETRY && step[1] == ended -> retry_to(1) }
  od
}
