/*
 * Redis and a replica die together: dedup/dataloss_senders.go and dedup/dataloss_senders_redelivery.go.
 * A replica (0) sends one message. A successor (1) gets
 * its redelivery. Redis loses any number of its newest writes, but not the replica's listing, which is older than that.
 * During a pause the replica rests: it leaves the list, and sends again only once its new listing is saved.
 *
 * The successor waits for a replica that has survived. That its patience can end first costs only needless doubt.
 */

/*
 * Each queue has a list of senders in Redis, with each replica's name and PREFETCH. It outlasts an outage of days. A
 * replica's canary is an empty script, which Redis forgets in a restart or a failover: see restore.pml. To doubt a
 * redelivery is to assume that it was sent under a claim that Redis has lost.
 *
 * The rules:
 *
 *   - A replica is listed before its first request, so that the list has every replica whose claims can be lost. It
 *     leaves when its shutdown begins, because in a reboot Redis is gone before the last answer, which would cause
 *     needless doubt. If its canary is missing, it first writes its claims again, or else stays.
 *   - In a pause or an outage of the service, a replica leaves the list if Redis reports appendfsync everysec.
 *     Otherwise the returned deliveries would be doubted if Redis stopped first. It sends again only once its new line
 *     is 3 seconds old. Otherwise a crash could lose that line together with the claims.
 *   - If a sender's canary stays missing for 10 seconds, a redelivery that is granted at once gets a claim that nobody
 *     renews. A takeover follows. Otherwise its request would be sent again as new.
 *   - A sender whose canary exists raises no doubt. Nor does one on a single Redis with appendfsync always. Otherwise
 *     every kill would make needless dead letters.
 *   - A replica doubts at most as many deliveries as the dead senders' PREFETCH, and unlists those senders after three
 *     minutes of consuming. Otherwise a whole backlog could become dead letters.
 *   - A stopping replica that cannot leave the list returns its deliveries through a wait queue, which removes the
 *     broker's redelivered flag. Otherwise they would become needless dead letters if Redis stopped first. It
 *     requeues those that are ordered or can expire, because a copy keeps neither position nor expiry.
 */
mtype = { absent, claimed, done };

mtype record = absent, saved_record = absent;
bit listed, saved_listed; /* the replica is in the list of senders */
bit is_listing_unsaved;
bit canary;

bit alive = 1, stopping, resting, waking, store_down;
bit holds, sent, redelivered; /* the delivery */
bit restarted;
bit was_returned; /* the delivery had the flag when the replica listed itself again: doubting it is a known price */
bit was_killed; /* the replica, or the store just after the replica has left the list */

inline save() { saved_record = record; saved_listed = listed; is_listing_unsaved = 0 }

#ifdef REQUEUES
#define MOVES false
#else
#define MOVES listed
#endif

#ifdef WAKES_AT_ONCE
#define IS_SAVED true
#else
#define IS_SAVED (!is_listing_unsaved)
#endif

active proctype replica() {
#ifdef NO_LIST
  atomic { !store_down -> canary = 1; holds = 1 };
#else
  atomic { !store_down -> canary = 1; listed = 1; save(); holds = 1 };
#endif
end:
  do
  :: atomic { alive && !store_down && !stopping && !resting && holds && canary && record == absent && !sent ->
       printf("0: claims, and POSTs\n"); record = claimed; sent = 1 }
  :: atomic { alive && !store_down && sent && holds -> printf("0: records the success, and acks\n"); record = done; holds = 0 }
  :: atomic { alive && !store_down && !canary -> printf("0: writes its claim and listing again, and then its canary\n");
       record = (sent && holds -> claimed : record); listed = (resting -> listed : !stopping); canary = 1 }
  :: atomic { alive && !stopping && !resting && !store_down && canary -> printf("0: rests\n"); resting = 1; listed = 0;
       if
       :: holds && !sent -> printf("0: requeues the delivery\n"); holds = 0; redelivered = 1
       :: true
       fi }
  :: atomic { alive && !stopping && resting && !store_down -> printf("0: lists itself again\n"); listed = 1; waking = 1;
       is_listing_unsaved = 1; was_returned = redelivered }
  :: atomic { alive && waking && !store_down && listed && IS_SAVED -> printf("0: ends its rest\n"); resting = 0; waking = 0 }
  :: atomic { alive && !stopping -> printf("0: begins to stop\n"); stopping = 1;
#ifdef LEAVES_UNREPAIRED
       listed = listed && store_down;
#else
       listed = listed && (store_down || !canary);
#endif
       if
       :: holds && !sent && MOVES -> printf("0: returns the delivery through a wait queue\n"); holds = 0
       :: holds && !sent && !MOVES -> printf("0: requeues the delivery\n"); holds = 0; redelivered = 1
       :: else
       fi }
#ifdef LEAVES_EARLY
  :: atomic { alive && listed && !store_down -> printf("0: leaves the list, and goes on\n"); listed = 0 }
#endif
  od
}

#ifdef TRUSTS_FLAG
#define DOUBTS true
#elif defined(NO_CANARY)
#define DOUBTS listed
#else
#define DOUBTS (listed && !canary)
#endif

active proctype successor() {
end:
  atomic {
    redelivered && !store_down && record == absent && (!alive || canary) ->
    if
    :: DOUBTS -> printf("1: doubts the redelivery\n"); HOLDS(no_needless_doubt, sent || restarted && (was_killed || was_returned))
    :: else -> printf("1: POSTs\n"); HOLDS(no_repeat, !sent)
    fi
  }
}

active proctype world() {
end:
  do
  :: atomic { !store_down -> printf("wire: the store syncs\n"); save() }
  :: atomic { !store_down && !restarted -> printf("wire: the store crashes\n");
       was_killed = was_killed || saved_listed && !listed;
       store_down = 1; record = saved_record; listed = saved_listed; canary = 0 }
  :: atomic { !store_down && !restarted -> printf("wire: the store stops cleanly\n"); store_down = 1; canary = 0 }
  :: atomic { store_down -> printf("wire: the store is back\n"); store_down = 0; restarted = 1 }
  :: atomic { alive && (holds || stopping) -> printf("wire: the replica ends\n");
       alive = 0; was_killed = was_killed || !stopping; redelivered = redelivered || holds; holds = 0 }
  od
}
