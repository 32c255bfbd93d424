/*
 * A message with an expiration whose work has begun, in processes that keep running. An interrupted delivery returns to
 * its queue, where it may expire. The replica keeps a copy, which has no expiration, until the broker takes it.
 *
 * Claims are reduced to a lock, because the main model covers them. Records and tombstones outlast the run.
 */

/*
 * The rules, which proxy/pipeline/rescue and proxy/pipeline/delivery/tombstone.go follow:
 *
 *   - The replica keeps the copy until the broker confirms it, or the record is done. Otherwise an outage of the broker
 *     would lose work that has begun.
 *   - Before the dead record of such a message is deleted, the replica writes a note of it to the store: the tombstone.
 *     Otherwise a late copy would take the ID for new.
 *   - A copy or a redelivery reads the tombstone after its claim. If it was first seen before the tombstone was
 *     written, it releases the claim, and publishes the dead letter again. Otherwise a copy that was already on its way
 *     would restart a dead letter.
 *
 * That comparison uses the replicas' clocks. An original that the broker redelivers only after its copy's dead letter
 * starts anew, as a publisher's duplicate does.
 */
#define MESSAGES 4 /* the original, and a copy for each interruption */
#define ORIGINAL 0

mtype = { unused, kept, queued, delivered, claimed, permitted, lettering, gone };
mtype place[MESSAGES] = unused;
bit seen_early[MESSAGES]; /* its first-seen time precedes the tombstone */
byte made = 1;

mtype = { absent, waiting, done, dead };
mtype record = absent;
bit locked, tombstone, letter, succeeded, begun;
bit broker_up = 1;
byte outages;

#ifdef NO_TOMBSTONE
#define BURIED(i) false
#else
#define BURIED(i) (tombstone && seen_early[i])
#endif

#ifdef CHECKS_WHEN_PUBLISHING /* instead of after the claim */
#define DROPPED(i) (record == done || record == dead || BURIED(i))
#define STOPPED(i) false
#else
#define DROPPED(i) (record == done)
#define STOPPED(i) BURIED(i)
#endif

/* An original that comes again only after the dead letter is like a publisher's duplicate: it starts anew. */
#ifdef STRICT_DEAD
#define MAY_RESTART(i) false
#else
#define MAY_RESTART(i) (!seen_early[i])
#endif

proctype message(byte i) {
end:
  do
  :: atomic { place[i] == kept && DROPPED(i) -> printf("%d: is dropped\n", i); place[i] = gone }
  :: atomic { place[i] == kept && !DROPPED(i) && broker_up -> printf("%d: is published\n", i); place[i] = queued }
#ifdef GIVES_UP
  :: atomic { place[i] == kept && !broker_up -> printf("%d: is given up\n", i); place[i] = gone }
#endif
  :: atomic { place[i] == queued && i == ORIGINAL -> printf("%d: expires\n", i); place[i] = gone }
  :: atomic { place[i] == queued && broker_up ->
       printf("%d: is delivered\n", i);
       place[i] = delivered;
       seen_early[i] = (i == ORIGINAL -> !tombstone : seen_early[i]) }
  :: atomic { (place[i] == delivered || place[i] == lettering) && i == ORIGINAL && begun && made < MESSAGES ->
       printf("%d: is interrupted, and %d is kept\n", i, made);
       place[i] = queued; place[made] = kept; seen_early[made] = seen_early[i];
       run message(made);
       made++ }
  :: atomic { place[i] == delivered && !locked ->
       printf("%d: claims\n", i);
       if
       :: record == done -> place[i] = gone
       :: record == dead -> place[i] = lettering
       :: else -> locked = 1; place[i] = claimed
       fi }
  :: atomic { place[i] == claimed ->
       if
       :: STOPPED(i) -> printf("%d: finds the tombstone\n", i); locked = 0; place[i] = lettering
       :: else -> place[i] = permitted
       fi }
  :: atomic { place[i] == permitted ->
       printf("%d: POSTs\n", i);
       HOLDS(after_success, !succeeded);
       HOLDS(stays_dead, !letter || MAY_RESTART(i));
       begun = 1; locked = 0;
       if
       :: printf("service: succeeds\n"); succeeded = 1; record = done; place[i] = gone
       :: printf("service: fails\n"); record = waiting; place[i] = delivered
       :: printf("service: rejects\n"); record = dead; place[i] = lettering
       fi }
  :: atomic { place[i] == lettering && broker_up -> printf("%d: is dead-lettered\n", i); letter = 1; place[i] = gone }
  od
}

#ifdef DELETES_FIRST
#define MAY_DELETE letter
#else
#define MAY_DELETE tombstone
#endif

init {
  place[ORIGINAL] = queued;
  run message(ORIGINAL);

  do
  :: atomic { broker_up && outages < 2 -> printf("wire: the broker is down\n"); broker_up = 0; outages++ }
  :: atomic { !broker_up -> printf("wire: the broker is back\n"); broker_up = 1 }
  :: atomic { letter && !tombstone -> printf("wire: the tombstone is written\n"); tombstone = 1 }
  :: atomic { record == dead && MAY_DELETE -> printf("wire: the dead record is deleted\n"); record = absent }
  :: timeout -> break
  od;

  HOLDS(no_loss, !begun || succeeded || letter)
}
