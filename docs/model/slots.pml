/*
 * Job slots, their owners and the drain, for several message IDs. A record is reduced to whether an attempt holds it and whose
 * token that is, because the rest of the model covers the claim. Each ID has one attempt: a retry takes a slot like a new ID.
 * Replica 0 is drained and restarted. With NEIGHBOUR there is a replica 1 behind the same address, with one job that never ends.
 */
#define IDS 3
#define LIMIT 2 /* FORWARD_WORK_CONCURRENCY */

/* the store */
bit held[IDS];   /* the attempt holds its record */
bit listed[IDS]; /* the job index of replica 0 names the key */
/* the service */
bit running[IDS];
/* the process */
bit sent[IDS];
bit claimed[IDS]; /* between the claim and the POST */
bit request[IDS]; /* it waits for the answer */
bit slot[IDS];
bit loaded = 1;   /* it has read its job index */
bit draining, drain_answered;
byte crashes = CRASHES;
hidden byte i;

#ifdef NEIGHBOUR
#define OWN(m) (m != 2) /* what the token in the record says */
#else
#define OWN(m) true
#endif
#if defined(COUNTS_ANY) || defined(TRUSTS_INDEX)
#define LOADS(m) true
#else
#define LOADS(m) OWN(m)
#endif
#ifdef COUNTS_ANY
#define COUNTS(m) true
#else
#define COUNTS(m) OWN(m)
#endif

#define SUM(a) (a[0] + a[1] + a[2])
#define JOBS (running[0] + running[1] + (OWN(2) && running[2]))

#if defined(NO_SWEEP)
#define SWEEPS false
#elif defined(DRAIN_STOPS_SWEEP)
#define SWEEPS (!draining)
#else
#define SWEEPS true
#endif

#ifdef STARTS_UNREAD
#define MAY_START true
#else
#define MAY_START loaded
#endif

#if defined(DRAIN_REQUESTS)
#define IDLE (SUM(request) == 0)
#elif defined(DRAINS_UNREAD)
#define IDLE (SUM(request) == 0 && SUM(slot) == 0)
#else
#define IDLE (SUM(request) == 0 && SUM(slot) == 0 && loaded)
#endif

#ifdef LISTS_LATE
#define MAY_POST(m) true
#else
#define MAY_POST(m) listed[m]
#endif

proctype message(byte m) {
end:
  do
  :: atomic { !sent[m] && MAY_START && !draining && SUM(slot) < LIMIT ->
       printf("0: claims message %d\n", m);
       sent[m] = 1; slot[m] = 1; held[m] = 1; claimed[m] = 1 }
  :: atomic { slot[m] && !listed[m] -> printf("0: lists message %d in its job index\n", m); listed[m] = 1 }
  :: atomic { claimed[m] && MAY_POST(m) ->
       printf("0: POST of message %d begins\n", m);
       claimed[m] = 0; request[m] = 1; running[m] = 1;
       HOLDS(within_cap, JOBS <= LIMIT) }
  :: atomic { request[m] && running[m] ->
       printf("service: answers message %d with its outcome\n", m);
       running[m] = 0; request[m] = 0; held[m] = 0; slot[m] = 0 }
  :: atomic { request[m] -> printf("service: accepts message %d\n", m); request[m] = 0 }
  :: atomic { request[m] ->
       printf("0: gets no answer for message %d\n", m);
#ifdef UNKNOWN_FREES
       slot[m] = 0;
#endif
       request[m] = 0 }
  :: atomic { running[m] && !slot[m] && COUNTS(m) -> /* at other times this report changes nothing here */
       printf("service: reports working for message %d\n", m);
       slot[m] = 1 }
  :: atomic { running[m] && OWN(m) ->
       running[m] = 0;
       if
       :: printf("service: reports the outcome of message %d\n", m); held[m] = 0; slot[m] = 0
       :: printf("service: reports the outcome of message %d to another replica\n", m); held[m] = 0
       :: printf("service: the job of message %d dies\n", m)
       fi }
  :: atomic { held[m] && !running[m] && !request[m] && !claimed[m] -> printf("time: the lease of message %d ends\n", m); held[m] = 0 }
  :: atomic { slot[m] && !held[m] && !request[m] && SWEEPS ->
       printf("0: reads that the attempt of message %d is over\n", m);
       slot[m] = 0 }
  od
}

init {
  atomic {
#ifdef NEIGHBOUR /* replica 0 had an earlier attempt of that message */
    sent[2] = 1; listed[2] = 1; held[2] = 1; running[2] = 1;
#endif
    run message(0); run message(1); run message(2) }
  do
#ifdef DRAIN
  :: atomic { !draining -> printf("operator: drains\n"); draining = 1 }
#endif
  :: atomic { draining && !drain_answered && IDLE ->
       printf("0: answers the drain\n");
       drain_answered = 1;
       HOLDS(drained, JOBS == 0) }
  :: atomic { crashes > 0 && SUM(slot) > 0 ->
       printf("0: is killed and restarts\n");
       crashes--; draining = 0; drain_answered = 0; loaded = 0;
       for (i : 0 .. IDS - 1) { claimed[i] = 0; request[i] = 0; slot[i] = 0 }
       skip }
  :: atomic { !loaded ->
       printf("0: reads its job index, and the records that it names\n");
#ifndef NO_INDEX
       for (i : 0 .. IDS - 1) { slot[i] = (slot[i] || (listed[i] && held[i] && LOADS(i))) }
#endif
       loaded = 1 }
  :: timeout -> break
  od;
  HOLDS(settles, drain_answered || (!draining && SUM(sent) == IDS))
}
