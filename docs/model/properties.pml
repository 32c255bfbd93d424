/*
 * What must hold. A violation prints the property's name when its trace is replayed. All are checked together, or one
 * alone (-DONLY=name), so that a variant shows the property that it breaks and not another that breaks sooner.
 *
 *   no_loss          a delivery leaves its queue only after an answer "done" or its letter
 *   one_at_a_time    the service never works on two requests at once
 *   after_success    no POST after a recorded success
 *   claim_after_ack  no claim granted after an acked success
 *   flagged          no unflagged POST after one whose outcome is not recorded as known
 *   second_unknown   deadletter: no POST after one whose outcome is not recorded as known, unless an operator opened the record
 *   once_only        lookup: no POST after the work was done
 *                    search: the work is saved at most once
 *   letter_final     no POST between a letter and the ack of its delivery, unless the letter was put back
 *   not_blamed       a lost reply alone makes no outcome unknown
 *   settles          once faults end every delivery is settled, and the work is done or its letter is there
 *   outlasts_page    the claim after a stranger's page makes no dead letter without a POST, unless the memo could not be written
 *   after_report     long work: a redriven dead letter is not POSTed if its job has reported done
 *   late_done        long work: after a done that came while the retry waited, every POST is flagged
 *   stays_dead       long work, expiry: no copy of a message is POSTed after its dead letter
 *   within_cap       long work: no POST exceeds FORWARD_WORK_CONCURRENCY, counting the jobs of the replica's earlier processes
 *   drained          long work: when the drain answers, none of those jobs is running
 *   not_early        retry now: no POST before the time that a Retry-After has named
 *   one_copy         retry now: the command leaves no second copy of a message
 *   no_repeat        restore: no duplicate is POSTed while a listed replica remembers the record that was lost
 *                    crash: no redelivery is POSTed as new after its request was sent
 *   no_needless_doubt  crash: a message that was never sent is doubted only if Redis has restarted, and a process was killed,
 *                    the message had the broker's flag before, or no copy could replace it: see IS_PRICE in crash.pml
 *   stays_forgotten  restore: no replica writes a record again that was deleted on purpose
 *   keeps_newer      restore: no record is written again over a later one
 *   success_wins     restore: a success replaces an unknown outcome that was written again
 *   keeps_memory     restore: a replica that has stayed listed misses no recall, which would make it drop everything
 *   enough_dead_ids  of the model itself: its bound was not met
 */
mtype = { everything, no_loss, one_at_a_time, after_success, claim_after_ack, flagged, second_unknown, once_only, letter_final, not_blamed,
          settles, enough_dead_ids, after_report, late_done, stays_dead, within_cap, drained, outlasts_page, not_early, one_copy,
          no_repeat, stays_forgotten, keeps_newer, success_wins, keeps_memory, no_needless_doubt };

#ifndef ONLY
#define ONLY everything
#endif
#define HOLDS(name, condition) \
  if \
  :: (ONLY == everything || ONLY == name) && !(condition) -> \
     printf("VIOLATED "); printf(#name); printf("\n"); \
     assert(false) \
  :: else \
  fi

#ifdef STRICT_SUCCESS
#define SUCCESS_RESPECTED (!recorded)
#else
/* A claim that was granted before another holder's late success still POSTs; it is flagged. */
#define SUCCESS_RESPECTED (!recorded || (my.early && my.flag))
#endif

#ifdef STRICT_DONE
#define LATE_DONE_RESPECTED (!refused)
#else
#define LATE_DONE_RESPECTED (!refused || my.flag)
#endif

#define FAULTLESS (crashes == CRASHES && stops == STOPS && sessions == SESSIONS && late == LATE)

#ifdef LOOKUP
#define NOT_DONE_YET (!worked)
#else
#define NOT_DONE_YET true
#endif

#define LETTER_OPEN(d) (published[d] && !closed[d])
#define NO_LETTER_OPEN (!LETTER_OPEN(1) && !LETTER_OPEN(2) && !LETTER_OPEN(3) && !LETTER_OPEN(4) && !LETTER_OPEN(5))
#define LETTER_THERE (letter[1] || letter[2] || letter[3] || letter[4] || letter[5])

inline check_post() {
  HOLDS(one_at_a_time, work == 0);
  HOLDS(after_success, SUCCESS_RESPECTED);
  HOLDS(flagged, my.flag || open_posts == 0);
  HOLDS(second_unknown, !NEVER_REPEAT_UNKNOWN || open_since == 0);
  HOLDS(once_only, NOT_DONE_YET);
  HOLDS(letter_final, NO_LETTER_OPEN);
#ifdef LAST_WORD
  HOLDS(stays_dead, !LETTER_THERE);
#endif
#ifdef LONG
  HOLDS(late_done, LATE_DONE_RESPECTED);
  HOLDS(after_report, !told)
#else
  skip
#endif
}

inline check_settled() {
  HOLDS(settles, ALL_GONE && (answered_done || LETTER_THERE))
}
