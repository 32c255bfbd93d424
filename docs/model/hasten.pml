/*
 * Retry now, for one message whose attempts fail, are deferred or have unknown outcomes. Two commands run at once, and
 * can be killed at any step. A command's operation can reach the store at any later time. A waiting message carries the
 * mark of its present wait, or still that of an earlier one, which no rule may rely on.
 *
 * Claim, request and record are one step, because the main model covers them. A wait queue may return the message at
 * any time, since only the record keeps it from being sent.
 */

/*
 * The command runs the operation hasten for each message in a wait queue, and then rejects the message. The broker
 * returns it to the source queue, as at the end of its wait. Replicas run hasten for the messages that wait in their
 * processes.
 *
 * A record counts deferrals and unknown outcomes, but does not say what came last. So a replica that has chosen a wait
 * itself marks the message, with a wait ID in its headers: the attempt's number and the time of the first claim.
 *
 * The rules:
 *
 *   - hasten changes only a waiting record. Otherwise a delayed operation could reopen finished work.
 *   - A record that counts a deferral or an unknown outcome is hastened only with a wait ID, and the wait after a
 *     Retry-After or an unknown outcome gets none. Otherwise a request could come before its Retry-After, or during an
 *     earlier request.
 *   - The wait ID must match the record's attempt and first claim, because a message can still have the ID of an
 *     earlier wait.
 *   - The command rejects the message, and publishes no copy. So killing it can neither lose nor double a message.
 */
#define ATTEMPTS 3
#define COMMANDS 2
#define NO_MARK 0
#define WAIT_ID(life, attempt) ((life) * (ATTEMPTS + 1) + (attempt))

/* The record. A redrive begins a new life, in which the counters start again. */
mtype = { fresh, waiting, done };
mtype state = fresh;
bit life;
byte attempts;
bit deferred, unknowns;
bit due;

/* What the record does not say: the end of the latest wait. */
bit request_may_run; /* the outcome is unknown, and the deadline has not passed */
bit time_is_named;   /* by a Retry-After that has not passed */

/* The message. */
byte queued = 1, parked, held;
byte mark = NO_MARK;
bit succeeded;
bit duplicated; /* the publisher has sent it again after its success */

#if defined(HASTENS_UNKNOWN)
#define ONLY_FAILURES (!deferred)
#elif defined(HASTENS_DEFERRED)
#define ONLY_FAILURES (!unknowns)
#else
#define ONLY_FAILURES (!deferred && !unknowns)
#endif

#if defined(ANY_MARK)
#define NAMES_THIS_WAIT(m) (m != NO_MARK)
#elif defined(MARK_WITHOUT_LIFE)
#define NAMES_THIS_WAIT(m) (m % (ATTEMPTS + 1) == attempts)
#else
#define NAMES_THIS_WAIT(m) (m == WAIT_ID(life, attempts))
#endif

#ifdef HASTENS_ANY_STATE
#define MAY_CHANGE (state != fresh)
#else
#define MAY_CHANGE (state == waiting)
#endif

#ifdef MARKS_EVERY_WAIT
#define IS_OWN_WAIT true
#else
#define IS_OWN_WAIT (!request_may_run && !time_is_named)
#endif

/* The operation of the store. */
inline hasten(m) {
  if
  :: MAY_CHANGE && (ONLY_FAILURES || NAMES_THIS_WAIT(m)) -> printf("wire: the retry is made due\n"); state = waiting; due = 1
  :: else
  fi
}

proctype late_arrival(byte m) {
  atomic { hasten(m) }
}

inline take() { parked--; held++; seen_mark = mark; printf("operator: takes the message from its wait queue\n") }
inline killed() { held--; parked++; printf("operator: is killed, and the broker takes the message back\n") }

proctype command() {
  byte seen_mark;

end:
  atomic { parked > 0 -> take() }

  if
  :: atomic { hasten(seen_mark) }
  :: atomic { run late_arrival(seen_mark); killed(); goto ended }
  :: atomic { killed(); goto ended }
  fi;

#if defined(REPUBLISHES)
  atomic { printf("operator: publishes a copy\n"); queued++ }
  if
  :: atomic { printf("operator: acks\n"); held-- }
  :: atomic { killed() }
  fi;
#elif defined(ACKS_BEFORE_COPY)
  atomic { printf("operator: acks\n"); held-- }
  if
  :: atomic { printf("operator: publishes a copy\n"); queued++ }
  :: printf("operator: is killed\n")
  fi;
#else
  if
  :: atomic { printf("operator: rejects the message, and the broker moves it to the source queue\n"); held--; queued++ }
  :: atomic { killed() }
  fi;
#endif

ended:
  HOLDS(no_loss, succeeded || queued + parked + held > 0);
  HOLDS(one_copy, queued + parked + held <= 1)
}

/* A claim that is granted, its request, and the record of the result. */
inline attempt() {
  HOLDS(after_success, !succeeded);
  HOLDS(one_at_a_time, !request_may_run);
  HOLDS(not_early, !time_is_named);
  attempts++; queued--; due = 0;

  if
  :: printf("0: attempt %d succeeds\n", attempts); state = done; succeeded = 1
  :: attempts < ATTEMPTS ->
     if
     :: printf("0: attempt %d fails\n", attempts)
     :: printf("0: attempt %d is deferred\n", attempts); deferred = 1
     :: printf("0: attempt %d gets a Retry-After\n", attempts); deferred = 1; time_is_named = 1
     :: printf("0: attempt %d has an unknown outcome\n", attempts); unknowns = 1; request_may_run = 1
     :: unknowns -> printf("0: attempt %d has an unknown outcome that counts as a deferral\n", attempts); deferred = 1; request_may_run = 1
     fi;
     state = waiting; parked++;
     if
     :: mark = (IS_OWN_WAIT -> WAIT_ID(life, attempts) : NO_MARK)
     :: printf("0: the message keeps its earlier mark\n")
     fi
  :: !life ->
     printf("0: attempt %d ends in a dead letter, which is redriven\n", attempts);
     state = fresh; life = 1; attempts = 0; deferred = 0; unknowns = 0; queued++
  fi
}

init {
  byte started;
  atomic { for (started : 1 .. COMMANDS) { run command() } }

end:
  do
  :: atomic { queued > 0 && (state == fresh || state == waiting && due) -> attempt() }
  :: atomic { queued > 0 && state == waiting && !due -> printf("0: finds that the retry is not due\n"); queued--; parked++ }
  :: atomic { queued > 0 && state == done -> printf("0: acks a duplicate\n"); queued-- }
  :: atomic { queued == 0 && succeeded && !duplicated -> printf("wire: a duplicate arrives\n"); duplicated = 1; queued++ }
  :: atomic { parked > 0 -> printf("time: the wait queue returns the message\n"); parked--; queued++ }
  :: atomic { state == waiting && (!due || request_may_run || time_is_named) ->
       printf("time: the wait ends\n"); due = 1; request_may_run = 0; time_is_named = 0 }
  od
}
