/*
 * A replica (0) that writes a lost record again, a peer (1) that gets the duplicate, and an operator who forgets the record:
 * dedup/dataloss_restore.go, dedup/dataloss_restore_checkin.go, dedup/dataloss_restore_recall.go and
 * dedup/scripts/checkin.lua. There is one ID. Its record is KIND: a
 * success, an unknown outcome, or the claim of a running request. A replica that is cut off is one that takes no step.
 *
 * To keep the search short, a configuration has either the peer, or with OPERATOR the operator and the end of listings.
 *
 * A write reaches the store before its replica's listing ends, or never. A rollback does not expire a listing.
 */

/*
 * After Redis has lost records, a replica that has survived writes again what it knows: its claims, and its recent
 * successes and unknown outcomes. It must not undo a forget, although a missing key looks the same after both.
 *
 * So each replica checks in every 5 seconds, in a list on each primary. Its line there lasts five minutes. The line has
 * a position, which counts the results that the replica has recorded. The replica also loads an empty script with its
 * name, which Redis forgets in a restart or a failover: the canary. A loss is proven if the canary is missing, or if
 * the line is missing or older.
 *
 * The rules for writing records again:
 *
 *   - After a proven loss or a broken connection, the replica writes the results that came after the surviving
 *     check-in. Otherwise a failover that loses less than 5 seconds would cause a repeat.
 *   - If a remembered success is granted as new, the replica checks in, and the success replaces that claim. That
 *     prevents a repeat before the next check-in, and after a loss on a shard that has no list.
 *   - Claims and unknown outcomes are written only after a proven loss. Otherwise the replica could bring back what a
 *     lookup at another replica has settled.
 *   - A result is remembered for one retention, even if its record lives longer. Otherwise an unknown outcome could come
 *     back after the success that has settled it has expired. The model has no retention.
 *   - A holder that finds its claim missing checks in, and tries once more. Otherwise it would cut its request off, and
 *     that unknown outcome would pass for a new message.
 *   - A record replaces an earlier state of the same message, or a claim that took it for new. A success replaces every
 *     state. So no old unknown outcome hides a success, and no second event is skipped.
 *   - After a loss, the line has the position 0 and the canary stays missing until all is written. So the loss is
 *     noticed even if the reply to the check-in is lost.
 *   - A claim that was granted after a broken connection is repeated after a check-in. After a loss, that waits for the
 *     line and the canary of each replica that was listed, for at most 10 seconds. Otherwise the first replica that is
 *     back would send the others' duplicates.
 *   - After an eviction, nothing waits, and an earlier result is written only in place of its duplicate's claim.
 *     Otherwise old records would evict newer ones, and a shared Redis would stall the queue. Seeing evictions needs
 *     the permission +info.
 *
 * Before forget deletes such a record, it posts a request in the list that the replicas drop the record from their
 * memory: a recall. One recall names up to 200 IDs, or a whole queue. The rules for that:
 *
 *   - forget deletes only after every listed replica has confirmed the recall. Otherwise the store could be emptied
 *     before the replicas know of the deletion.
 *   - A replica whose line may have expired drops all its records. So does one that has missed a recall. Otherwise it
 *     could write what was deleted while it was cut off.
 *   - For the same reason, a replica does not remember a record whose reply was on its way during a recall.
 *   - A recall is posted again unless it is one of the latest two. Otherwise a later recall could stand in for one that
 *     the store has lost.
 *   - A recall waits until all have confirmed the one before it, and a replica ignores one that it has applied before.
 *     Otherwise two forgets at once, or a snapshot between them, would make the replicas drop all records.
 *
 * A deleted record can still be written again in these cases:
 *
 *   - It was deleted without a recall, as by DEL.
 *   - Redis loses the replica's line just before a forget, and loses the recall too, before the replica checks in.
 *   - Redis evicts the list while a replica writes its records again, and a whole forget runs in that time.
 *   - A replica freezes just before it writes, until its line has expired.
 */
#ifndef LOSSES
#define LOSSES 1
#endif
#ifndef OTHER_RECALLS
#define OTHER_RECALLS 0
#endif
#ifndef KIND
#define KIND done
#endif
#ifdef OPERATOR
#define HAS_OPERATOR 1
#else
#define HAS_OPERATOR 0
#endif

/* stale: an earlier unknown outcome, which the peer has written again. newer: a record that has followed ours. */
mtype = { absent, done, unknown, running, own_claim, other_claim, stale, newer };

typedef Data {
  mtype record = absent;
  bit listed;            /* the replica's line */
  bit restoring;         /* its position is 0 */
  bit covers;            /* its position is that of the record */
  byte confirmed;
  byte serial, previous; /* the latest recall */
  bit names_id
}
Data store, snapshot;
#define COPY(to, from) \
  to.record = from.record; to.listed = from.listed; to.restoring = from.restoring; to.covers = from.covers; \
  to.confirmed = from.confirmed; to.serial = from.serial; to.previous = from.previous; to.names_id = from.names_id
Data empty_store;
bit canary; /* the replica's; no snapshot has it */
byte serials;

/* the replica */
bit in_lease, remembers, added, expects_line, last_covers, doubts, proven, behind, lacks_canary;
bit reply_on_way, recalled_meanwhile;
bit saw_disconnect, saw_eviction;
byte seen; /* the serial of its last check-in */
byte applied = 1; /* a bit for each serial that it has applied */
#ifdef ONE_SERIAL
#define IS_APPLIED(serial) (serial == seen)
#else
#define IS_APPLIED(serial) (applied & (1 << serial))
#endif

bit peer_saw_restart = HAS_OPERATOR;

/* for the properties */
bit recorded, forgotten;
bit excused = HAS_OPERATOR; /* the work may be repeated: the record was dropped, or lost twice, or lost in the middle of a step */
bit unsigned_loss = HAS_OPERATOR; /* the record went without a restart, which the peer cannot notice */
bit line_lost; /* the store has lost the replica's line, or has let it expire */
bit blind; /* the store has lost data before the deletion, and the replica has not checked in since */
byte losses;

inline drop() { remembers = 0; recalled_meanwhile = reply_on_way; excused = 1 }

inline post(about_id) {
  serials++;
  store.previous = store.serial; store.serial = serials; store.names_id = about_id
}

#ifdef KEEPS_UNLISTED
#define MAY_WRITE (remembers)
#else
#define MAY_WRITE (remembers && in_lease)
#endif

#define IS_BEHIND (expects_line && (!store.listed || store.restoring || last_covers && !store.covers))

/* The script's part of a check-in. */
inline write_line(is_behind) {
#ifdef FULL_POSITION
  store.restoring = 0;
#else
  store.restoring = is_behind;
#endif
  store.listed = 1; store.covers = added && !store.restoring;
  store.confirmed = (seen == store.serial -> seen : 0)
}

#ifdef MARKER_ONLY
#define SIGN_OF_LOSS (behind)
#else
#define SIGN_OF_LOSS (behind || lacks_canary || saw_disconnect)
#endif

inline check_in() {
  atomic {
    printf("0: checks in\n");
    behind = IS_BEHIND; lacks_canary = !canary;
    doubts = added && !saw_eviction && (doubts || SIGN_OF_LOSS && (KIND == running || !store.covers));
#ifdef IGNORES_EVICTION
    proven = proven || added && (behind || lacks_canary);
#else
    proven = proven || added && (behind || lacks_canary || saw_eviction && KIND != running);
#endif
    saw_disconnect = 0; saw_eviction = 0; blind = 0;

    write_line(behind);
    expects_line = 1; last_covers = (behind -> last_covers : added);

    if
    :: store.serial == 0 || IS_APPLIED(store.serial)
    :: else ->
       if
       :: store.names_id -> drop()
#ifndef IGNORES_GAP
       :: !store.names_id && store.previous != 0 && !IS_APPLIED(store.previous) ->
          HOLDS(keeps_memory, line_lost || !remembers);
          drop()
#endif
       :: else
       fi
    fi;
    seen = store.serial; applied = applied | (1 << seen);

#ifndef KEEPS_UNLISTED
    if
    :: !in_lease && recorded -> drop()
    :: else
    fi;
#endif
    in_lease = 1
  }
}

inline write_again() {
  printf("0: writes the record again\n");
  HOLDS(stays_forgotten, !forgotten);
  HOLDS(keeps_newer, store.record != newer);
  store.record = KIND
}

#ifdef OVERWRITES
#define OUTRANKS (store.record != KIND)
#elif defined(ONLY_MISSING)
#define OUTRANKS (store.record == absent || store.record == own_claim)
#else
#define OUTRANKS (store.record == absent || store.record == own_claim || store.record == other_claim || store.record == stale)
#endif

/* Only forget deletes a success. Any other record can have ended at another replica. */
#ifdef ONLY_SUCCESSES
#define IS_LOST (KIND == done)
#elif defined(NEEDS_PROOF)
#define IS_LOST (proven)
#elif defined(NEEDS_NO_PROOF)
#define IS_LOST (true)
#else
#define IS_LOST (KIND == done || proven)
#endif

inline announce() {
  atomic {
    if
    :: behind && store.listed && !saw_disconnect -> store.restoring = 0; store.covers = added; last_covers = added
    :: else
    fi;
    canary = canary || lacks_canary;
    behind = 0; lacks_canary = 0
  }
}

inline mark() {
  check_in();
#ifdef BACK_EARLY
  announce();
#endif
  atomic {
    if
    :: doubts && IS_LOST && MAY_WRITE && OUTRANKS -> write_again()
    :: else
    fi;
    HOLDS(success_wins, !(doubts && MAY_WRITE && store.record == stale));
    doubts = 0
  };
  announce()
}

#define MAY_REPEAT (forgotten || excused || !in_lease)

active proctype replica() {
  bit reply_lost = HAS_OPERATOR;

end:
  do
  :: mark()
  :: atomic { !reply_lost && losses > 0 -> printf("0: checks in, and the reply is lost\n");
       reply_lost = 1; behind = IS_BEHIND; write_line(behind); behind = 0; saw_disconnect = 1;
#ifndef FULL_POSITION
       store.covers = store.covers && (last_covers || !added) /* the replica doubts from the position that it knows */
#endif
     }
  :: atomic { in_lease && !recorded && store.record == absent && canary ->
       printf("0: writes the record\n");
       store.record = KIND; recorded = 1; reply_on_way = 1; recalled_meanwhile = 0;
       excused = HAS_OPERATOR; unsigned_loss = HAS_OPERATOR }
  :: atomic { reply_on_way ->
       printf("0: gets the reply\n");
       reply_on_way = 0; added = 1;
#ifdef REMEMBERS_LATE
       remembers = 1;
#else
       remembers = !recalled_meanwhile;
#endif
       recalled_meanwhile = 0
     }
  /* The duplicate of a running request waits in its replica, so only the peer claims it. */
  :: atomic { OTHER_RECALLS < 2 && added && KIND != running && store.record == absent -> printf("0: claims a duplicate as new\n"); store.record = own_claim };
#ifndef NO_RECHECK
     if
     :: remembers && in_lease -> mark()
     :: else
     fi;
#endif
     atomic {
       if
#ifndef NO_RECHECK
       :: IS_LOST && MAY_WRITE -> if :: store.record == own_claim -> write_again() :: else fi
       :: !(IS_LOST && MAY_WRITE) && store.record == own_claim ->
#else
       :: store.record == own_claim ->
#endif
          printf("0: POSTs\n");
          HOLDS(no_repeat, MAY_REPEAT);
          break
       :: else
       fi
     }
  od
}

#ifdef NO_HOLD
#define IS_BACK true
#elif defined(NO_CANARY)
#define IS_BACK (store.listed && !store.restoring)
#else
#define IS_BACK (store.listed && !store.restoring && canary)
#endif

/* Its claim can reach the store before it knows of the restart. It then waits, and claims again. */
active [1 - HAS_OPERATOR] proctype peer() {
end:
  if
  :: atomic { KIND == done && recorded && store.record == absent && losses > 0 ->
       printf("1: writes an earlier unknown outcome again\n"); store.record = stale }
  :: atomic { KIND != done && store.record == KIND && added -> printf("1: ends the record, after a lookup\n");
       store.record = absent; forgotten = (losses == 0); excused = 1; losses = LOSSES }
  :: atomic { KIND != done && recorded && store.record != own_claim -> printf("1: records a success\n"); store.record = newer; excused = 1 }
  :: atomic { recorded && store.record == absent -> printf("1: claims a duplicate as new\n"); store.record = other_claim };
end_waiting:
     atomic {
       !peer_saw_restart || IS_BACK -> /* or its patience ends, which the protocol does not cover */
       if
       :: store.record == other_claim -> printf("1: POSTs\n"); HOLDS(no_repeat, MAY_REPEAT || unsigned_loss); excused = 1
       :: else
       fi
     }
  fi
}

#ifdef NO_WAIT
#define ALL_CONFIRMED(serial) true
#else
#define ALL_CONFIRMED(serial) (!store.listed || store.confirmed >= serial)
#endif

#ifdef REPLACES_RECALL
#define MAY_POST true
#else
#define MAY_POST ALL_CONFIRMED(store.serial)
#endif

#ifdef TRUSTS_LATER
#define IS_POSTED (awaited != 0 && store.serial >= awaited)
#else
#define IS_POSTED (awaited != 0 && (store.serial == awaited || store.previous == awaited))
#endif

inline delete() {
  if
  :: store.record == KIND -> printf("operator: deletes the record\n"); store.record = absent; forgotten = 1
  :: else
  fi
}

active [HAS_OPERATOR] proctype operator() {
  byte awaited;

end:
#ifdef UNANNOUNCED /* DEL, or forget by a release that sends no recall for this record */
  atomic { store.record == KIND && store.covers && !doubts -> delete() }
#elif defined(OTHER_IDS)
  false
#else
  store.record == KIND;
#ifdef DELETES_FIRST
  atomic { delete() };
#endif
end_waiting:
  do
  :: atomic { !IS_POSTED && MAY_POST && serials < 5 -> printf("operator: posts the recall\n"); post(1); awaited = serials }
  :: atomic { IS_POSTED && ALL_CONFIRMED(awaited) -> break }
  od;
  atomic { delete() }
#endif
}

#ifdef STRICT_LOSSES
#define MAY_LOSE (losses < LOSSES)
#else
#define MAY_LOSE (losses < LOSSES && !blind)
#endif

#ifdef STRICT_EVICTIONS
#define MAY_EVICT_LIST (store.listed)
#else
#define MAY_EVICT_LIST (store.listed && !doubts && !saw_disconnect) /* not between a loss and its writes */
#endif

inline lost() {
  losses++;
  blind = HAS_OPERATOR && !forgotten;
  line_lost = line_lost || OTHER_RECALLS > 0 && !store.listed;
  excused = excused || losses > 1 || reply_on_way || store.record == own_claim
}

inline restarts() { canary = HAS_OPERATOR && canary; saw_disconnect = 1; peer_saw_restart = 1; excused = excused || lacks_canary || behind }

active proctype world() {
  bit saved;
  byte other_recalls;

end:
  do
  :: atomic { HAS_OPERATOR && in_lease -> printf("time: the replica's lease ends\n"); in_lease = 0 }
  :: atomic { !in_lease && store.listed -> printf("time: its listing expires\n"); store.listed = 0; store.covers = 0; line_lost = (OTHER_RECALLS > 0) }
  :: atomic { OTHER_RECALLS == 0 && recorded && !saw_disconnect -> printf("wire: a connection breaks\n"); saw_disconnect = 1 }
  :: atomic { recorded && other_recalls < OTHER_RECALLS && MAY_POST -> printf("operator: recalls another ID\n"); post(0); other_recalls++ }
  :: atomic { !saved && store.listed && LOSSES > 0 -> printf("wire: the store makes a snapshot\n"); COPY(snapshot, store); saved = 1 }
  :: atomic { MAY_LOSE -> printf("wire: the store comes back empty\n"); COPY(store, empty_store); saved = 0; restarts(); lost() }
  :: atomic { MAY_LOSE && saved -> printf("wire: the store is rolled back\n"); COPY(store, snapshot); restarts(); lost() }
#ifndef RESTARTS_ONLY
  :: atomic { MAY_LOSE && store.record == done -> printf("wire: a shard without the list comes back empty\n");
       store.record = absent; unsigned_loss = 1; lost() }
  :: atomic { MAY_LOSE && store.record == KIND && KIND != running -> printf("wire: the record is evicted\n");
       store.record = absent; saw_eviction = 1; unsigned_loss = 1; lost() }
  :: atomic { MAY_LOSE && MAY_EVICT_LIST -> printf("wire: the list is evicted\n");
       store.listed = 0; store.covers = 0; store.restoring = 0; store.confirmed = 0; store.serial = 0; store.previous = 0; store.names_id = 0;
       saw_eviction = 1; lost() }
#endif
  od
}
