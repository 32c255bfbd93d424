/*
 * Redis and a replica die together: dedup/dataloss_senders.go and dedup/dataloss_senders_redelivery.go.
 * A replica (0) sends one message. Its redelivery goes to a peer (1), or to a replica that has just started (2).
 * Redis stops once. A crash loses any number of its newest writes, but not the replica's first listing, which is older.
 *
 *   VOLATILE        Redis has no append-only file, so it can lose that listing too. It is young when 2 starts.
 *   KEEPS_SCRIPTS   its snapshot has the scripts, as in Redis 6.2. No peer survives.
 *   NO_LEASE        the replica is of 0.13.0, or goes on without its store: its line has no counter.
 *
 * The successor waits for a replica that has survived. That its patience can end first costs only needless doubt.
 */

/*
 * Each queue has a list of senders in Redis, with each replica's name, PREFETCH and counter. A canary is an empty
 * script, which Redis forgets in a restart or a failover: see restore.pml. Each replica has one, and so has the queue.
 * To doubt a redelivery is to assume that it was sent under a claim that Redis has lost.
 *
 * The rules against repeats:
 *
 *   - A replica is listed before its first request. It leaves when it starts no further one: in a shutdown, and in a
 *     pause under appendfsync everysec. If its canary is missing, it first writes its claims again, or else stays.
 *   - If a sender's canary stays missing for 10 seconds, a redelivery that is granted at once gets a claim that nobody
 *     renews. A takeover follows.
 *   - A starting replica that misses the queue's canary on a young Redis without an append-only file lists an unknown
 *     dead replica. That canary holds Redis's run_id, so no snapshot brings it back.
 *   - A survivor whose own line is lost writes the lines that it remembers, and only then the queue's canary.
 *   - Each heartbeat raises the line's counter before it renews the lease for requests.
 *   - Without an append-only file, the line of a killed replica stays for three minutes, as Redis may yet lose its claims.
 *   - A replica that finds itself unlisted sends again only once its new line is 3 seconds old. By then the line is on
 *     the disk, and the peers have seen it.
 *   - No delivery that has the broker's flag is replaced by a copy.
 *
 * The rules against needless doubt:
 *
 *   - A sender whose canary exists raises none. Its line is removed once the counter has stood still for a lease,
 *     or, without a counter, once the replica has stopped checking in.
 *   - A replica hands unsent deliveries back as copies, which have no flag, whenever the flag could be doubted: while
 *     Redis is away or a dead replica is listed, and without an append-only file. It requeues those that are ordered or
 *     can expire, because a copy keeps neither position nor expiry, and those whose repeat no record would hold back.
 *   - A stopping replica tries for 15 seconds to leave.
 *
 * Not modelled: a replica doubts at most as many deliveries as the dead senders held, and unlists those senders after
 * three minutes of consuming. Under appendfsync always, nothing is doubted.
 */
#ifdef VOLATILE
#define IS_VOLATILE true
#else
#define IS_VOLATILE false
#endif

mtype = { absent, claimed, done };

/* Redis */
mtype record = absent, saved_record = absent;
bit listed, saved_listed; /* the replica's line */
bit is_listing_unsaved;
bit is_peer_unsaved, is_peer_lost; /* the latest counter of the peer's line */
bit other_dead; /* the line of a replica that has died with an earlier run of Redis */
bit canary = 1, queue_canary = 1;
bit store_down, restarted;

/* the replica and its delivery */
bit alive = 1, leased = 1, stopping, paused, waits, has_left;
bit holds = 1, sent, redelivered, may_copy;

/* the peer */
bit has_peer, remembers;
mtype = { moving, seen, still };
mtype line = moving; /* the replica's line, as the peer sees it */

/* what makes a needless doubt a known price */
bit was_killed;
bit died_together; /* the replica was killed, unless Redis has outlived it by a lease; or Redis has lost its leaving */
bit was_returned; /* the delivery had the flag when the replica listed itself again */
bit was_long; /* Redis was away for longer than a stopping replica waits */

inline save() { saved_record = record; saved_listed = listed; is_listing_unsaved = 0; is_peer_unsaved = 0 }

#ifdef REQUEUES
#define WOULD_DOUBT false
#elif defined(IGNORES_DEAD)
#define WOULD_DOUBT (store_down || !canary || IS_VOLATILE)
#elif defined(IGNORES_VOLATILE)
#define WOULD_DOUBT (store_down || !canary || other_dead)
#else
#define WOULD_DOUBT (store_down || !canary || other_dead || IS_VOLATILE)
#endif

inline hand_back() {
  if
  :: holds && !sent && may_copy && WOULD_DOUBT -> printf("0: hands the delivery back as a copy\n"); holds = 0
  :: holds && !sent && !(may_copy && WOULD_DOUBT) -> printf("0: requeues the delivery\n"); holds = 0; redelivered = 1
  :: else
  fi
}

#ifdef LEAVES_UNREPAIRED
#define MAY_LEAVE (!store_down)
#else
#define MAY_LEAVE (!store_down && canary)
#endif

#ifdef SENDS_AT_ONCE
#define HAS_WAITED true
#elif defined(VOLATILE)
#define HAS_WAITED (remembers || !has_peer)
#else
#define HAS_WAITED (!is_listing_unsaved)
#endif

#if defined(NO_LINGER)
#define MAY_EXIT true
#else
#define MAY_EXIT (has_left || was_long)
#endif

proctype replica() {
end:
  do
  :: atomic { alive && !store_down && !stopping && !paused && leased && holds && canary && record == absent && !sent ->
       printf("0: claims, and POSTs\n"); record = claimed; sent = 1 }
  :: atomic { alive && !store_down && sent && holds -> printf("0: records the success, and acks\n"); record = done; holds = 0 }
  :: atomic { alive && !store_down && !canary -> printf("0: writes its claim again, and then its canary\n");
       record = (sent && holds -> claimed : record); canary = 1 }
#ifndef NO_LIST
  :: atomic { alive && !store_down && !stopping && !paused && !listed -> printf("0: lists itself again\n");
       listed = 1; has_left = 0; is_listing_unsaved = 1; leased = 0; waits = 1; line = moving; was_returned = redelivered }
#endif
  :: atomic { alive && !store_down && !stopping && !paused && listed && (!waits || HAS_WAITED) ->
       printf("0: raises its counter, and renews its lease\n"); waits = 0; leased = 1; has_left = 0;
#if !defined(NO_COUNTER) && !defined(NO_LEASE)
       line = moving
#endif
     }
  :: atomic { alive && !stopping && !paused -> printf("0: pauses\n"); paused = 1;
       if
       :: !IS_VOLATILE && MAY_LEAVE -> printf("0: rests\n"); listed = 0; has_left = 1;
#ifndef RESTS_LEASED
          leased = 0
#endif
       :: else
       fi;
       if
       :: hand_back()
       :: skip /* an ordered queue keeps it */
       fi }
  :: atomic { alive && !stopping && paused -> printf("0: resumes\n"); paused = 0; was_returned = redelivered }
  :: atomic { alive && !stopping -> printf("0: begins to stop\n"); stopping = 1;
       listed = listed && !MAY_LEAVE; has_left = has_left || MAY_LEAVE; hand_back() }
  :: atomic { alive && stopping && !has_left && MAY_LEAVE -> printf("0: leaves the list\n"); listed = 0; has_left = 1 }
  :: atomic { alive && stopping && MAY_EXIT -> printf("0: exits\n"); alive = 0; redelivered = redelivered || holds; holds = 0 }
#ifdef LEAVES_EARLY
  :: atomic { alive && listed && !store_down -> printf("0: leaves the list, and goes on\n"); listed = 0 }
#endif
  od
}

#if defined(NO_SWEEP) || defined(VOLATILE) && !defined(SWEEPS_VOLATILE)
#define MAY_SWEEP false
#elif defined(SWEEPS_DEAD)
#define MAY_SWEEP true
#elif defined(NO_LEASE) && !defined(SWEEPS_UNLEASED)
#define MAY_SWEEP (canary && !alive)
#else
#define MAY_SWEEP canary
#endif

proctype peer() {
end:
  do
  :: atomic { has_peer && !store_down -> printf("1: renews its line, and the queue's canary\n");
#ifndef FORGETS_LINES
       listed = listed || is_peer_lost && remembers;
#endif
       is_peer_lost = 0; is_peer_unsaved = 1; queue_canary = 1; remembers = listed;
       line = (line == moving -> seen : line) }
  :: atomic { line == seen -> printf("time: a lease passes\n"); line = still;
#ifndef NO_LEASE
       leased = 0
#endif
     }
  :: atomic { has_peer && !store_down && !is_peer_lost && line == still && listed -> printf("1: finds that the line stands still\n");
       died_together = died_together && (alive || !canary);
       listed = !MAY_SWEEP; remembers = listed; is_peer_unsaved = 1 }
  :: atomic { has_peer -> printf("wire: the peer ends\n"); has_peer = 0 }
  od
}

#ifdef TRUSTS_FLAG
#define DOUBTS true
#elif defined(NO_CANARY)
#define DOUBTS (listed || other_dead)
#else
#define DOUBTS (listed && !canary || other_dead)
#endif

#ifdef NO_STRANGERS
#define LISTS_STRANGERS false
#else
#define LISTS_STRANGERS (IS_VOLATILE && !queue_canary)
#endif

#define IS_PRICE (restarted && (died_together || was_returned || !may_copy && was_long) || \
  (was_killed || !may_copy) && (other_dead || restarted && IS_VOLATILE))

/* Without an append-only file, a survivor cannot vouch for a replica that left with requests in flight, and died with Redis. */
#define IS_LIMIT (IS_VOLATILE && has_left && restarted && queue_canary)

inline decide(doubts) {
  if
  :: doubts -> printf("1: doubts the redelivery\n"); HOLDS(no_needless_doubt, sent || IS_PRICE)
#ifdef COPIES_FLAGGED
  :: printf("1: hands the redelivery back as a copy, which is POSTed\n"); HOLDS(no_repeat, !sent)
#endif
  :: !(doubts) -> printf("1: POSTs\n"); HOLDS(no_repeat, !sent || IS_LIMIT)
  fi
}

#define IS_GRANTED (redelivered && !store_down && record == absent && (!alive || canary))

proctype successor() {
end:
  if
  :: atomic { IS_GRANTED && has_peer && !is_peer_lost -> decide(DOUBTS) }
  :: atomic { IS_GRANTED -> printf("2: starts\n"); decide((DOUBTS || LISTS_STRANGERS)) }
  fi
}

inline stop_store() {
  store_down = 1;
#ifdef KEEPS_SCRIPTS
  has_peer = 0;
#else
  canary = 0;
#endif
#ifndef NO_RUN_ID
  queue_canary = 0
#endif
}

proctype world() {
end:
  do
  :: atomic { !store_down -> printf("wire: the store syncs\n"); save() }
  :: atomic { !store_down && !restarted -> printf("wire: the store crashes\n");
       died_together = died_together || saved_listed && !listed || remembers && !listed;
       record = saved_record; listed = saved_listed; is_peer_lost = is_peer_unsaved; line = moving; stop_store() }
  :: atomic { !store_down && !restarted -> printf("wire: the store stops cleanly\n"); stop_store() }
  :: atomic { store_down && stopping -> printf("time: 15 seconds pass\n"); was_long = 1 }
  :: atomic { store_down -> printf("wire: the store is back\n"); store_down = 0; restarted = 1 }
  :: atomic { alive -> printf("wire: the replica is killed\n");
       alive = 0; was_killed = 1; died_together = 1; redelivered = redelivered || holds; holds = 0 }
  od
}

init {
  atomic {
#ifndef NO_LIST
    listed = 1;
#endif
    saved_listed = listed && !IS_VOLATILE;
    if :: may_copy = 1 :: skip fi;
    if :: other_dead = 1 :: skip fi;
    if :: has_peer = 1; remembers = listed; is_peer_unsaved = 1 :: skip fi;
    run replica(); run peer(); run successor(); run world()
  }
}
