/*
 * Job slots and the drain, for one replica, its service and several message IDs. A record is reduced to whether an attempt
 * holds it, because the rest of the model covers the claim. Each ID has one attempt: a retry takes a slot like a new ID.
 */
#define IDS 3
#define LIMIT 2 /* FORWARD_WORK_CONCURRENCY */

bit sent[IDS];
bit request[IDS]; /* the replica waits for the answer */
bit running[IDS]; /* the service works on it */
bit held[IDS];    /* the attempt holds its record */
bit slot[IDS];
bit counts[IDS];  /* ghost: running, and started by this process or reported to it */
bit draining, drain_answered;
byte crashes = CRASHES;
hidden byte i;

#define SUM(a) (a[0] + a[1] + a[2])

#ifdef STRICT_CAP
#define JOBS SUM(running)
#else
#define JOBS SUM(counts)
#endif

#if defined(NO_SWEEP)
#define SWEEPS false
#elif defined(DRAIN_STOPS_SWEEP)
#define SWEEPS (!draining)
#else
#define SWEEPS true
#endif

#ifdef DRAIN_REQUESTS
#define IDLE (SUM(request) == 0)
#else
#define IDLE (SUM(request) == 0 && SUM(slot) == 0)
#endif

inline work_ends() { running[m] = 0; counts[m] = 0 }

proctype message(byte m) {
end:
  do
  :: atomic { !sent[m] && !draining && SUM(slot) < LIMIT ->
       printf("0: POST of message %d begins\n", m);
       sent[m] = 1; slot[m] = 1; held[m] = 1; request[m] = 1; running[m] = 1; counts[m] = 1;
       HOLDS(within_cap, JOBS <= LIMIT) }
  :: atomic { request[m] && running[m] ->
       printf("service: answers message %d with its outcome\n", m);
       work_ends(); request[m] = 0; held[m] = 0; slot[m] = 0 }
  :: atomic { request[m] -> printf("service: accepts message %d\n", m); request[m] = 0 }
  :: atomic { request[m] ->
       printf("0: gets no answer for message %d\n", m);
#ifdef UNKNOWN_FREES
       slot[m] = 0;
#endif
       request[m] = 0 }
  :: atomic { running[m] && !counts[m] -> /* at other times this report changes nothing here */
       printf("service: reports working for message %d\n", m);
#ifndef NO_ADOPTION
       slot[m] = 1;
#endif
       counts[m] = 1 }
  :: atomic { running[m] ->
       work_ends();
       if
       :: printf("service: reports the outcome of message %d\n", m); held[m] = 0; slot[m] = 0
       :: printf("service: reports the outcome of message %d to another replica\n", m); held[m] = 0
       :: printf("service: the job of message %d dies\n", m)
       fi }
  :: atomic { held[m] && !running[m] && !request[m] -> printf("time: the lease of message %d ends\n", m); held[m] = 0 }
  :: atomic { slot[m] && !held[m] && !request[m] && SWEEPS ->
       printf("0: reads that the attempt of message %d is over\n", m);
       slot[m] = 0 }
  od
}

init {
  atomic { run message(0); run message(1); run message(2) }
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
       crashes--; draining = 0; drain_answered = 0;
       for (i : 0 .. IDS - 1) { request[i] = 0; slot[i] = 0; counts[i] = 0 }
       skip }
  :: timeout -> break
  od;
  HOLDS(settles, drain_answered || (!draining && SUM(sent) == IDS))
}
