/* Long work: the service's jobs and their reports, as in dedup/report.go. */

inline job_over() { work = 0; job = 0; silent = 0 }

/* whose is the token in the report's URL. A success is recorded only if the record proves that token. */
#ifdef NO_PROOF
#define PROVES(whose) false
#else
#define PROVES(whose) (rec.state == dead && rec.proof == whose)
#endif
#define HELD(whose) ((rec.state == processing && (rec.token == whose || (rec.undo == undo_restore && (previous.token == whose || previous.proof == whose)))) \
  || PROVES(whose))

inline report_done(whose) {
  if
  :: rec.state == dead && rec.proof == whose -> told = 1
  :: else
  fi;
  if
  :: rec.state == done -> printf("service: reports done, which is already recorded\n")
  :: HELD(whose) -> answered_done = 1; store_succeed(); printf("service: reports done\n")
  :: else ->
#ifdef LATE_DONE
     refused = (refused || rec.state == waiting);
#endif
     printf("service: reports done, too late\n")
  fi;
  WORK_IS_DONE()
}

inline report_failure(whose, why) { /* why is "nothing" for a rejection */
  if
  :: HOLDER(whose) ->
     if
     :: (why == failed && rec.attempts >= MAX_ATTEMPTS) || (why != nothing && aged) ->
        new_dead_id(mark); store_bury(whose, mark, 0, 1); printf("service: reports fail or defer, the last time\n")
     :: why == nothing -> new_dead_id(mark); store_bury(whose, mark, 0, 1); printf("service: reports reject\n")
     :: else ->
        store_wait(whose, why);
        printf("service: reports fail or defer\n");
        if
        :: late > 0 && wire.word == nothing -> /* the service gets no answer and repeats the report */
           late--; wire.word = op_report; wire.token = whose; wire.class = why
        :: true
        fi
     fi
  :: else -> printf("service: reports a failure, too late\n")
  fi
}

#define REPORTING (work != 0 && job && !silent)
#define SILENT (work != 0 && job && silent && !HUNG)

proctype jobs() {
end:
  do
#ifdef TAKES_ALL
  :: atomic { work != 0 && !job -> job = 1; printf("service: takes the work as a job\n") }
#else
  :: atomic { work != 0 && !job && !plain -> job = 1; printf("service: takes the work as a job\n") }
#endif
  :: atomic { REPORTING && HOLDER(work) && (rec.over || !rec.heard) ->
       rec.over = 0; rec.heard = 1; printf("service: reports working\n") }
  :: atomic { REPORTING -> report_done(work); job_over() }
  :: atomic { REPORTING -> report_failure(work, failed); job_over() }
  :: atomic { REPORTING -> report_failure(work, nothing); job_over() }
  :: atomic { REPORTING && deferrals > 0 -> deferrals--; report_failure(work, deferred); job_over() }
  :: atomic { REPORTING && silences > 0 -> silences--; silent = 1; printf("service: its job falls silent\n") }
  :: atomic { SILENT && HOLDER(work) -> silent = 0; rec.over = 0; rec.heard = 1; printf("service: its silent job reports working again\n") }
  :: atomic { SILENT -> report_done(work); job_over() }
  :: atomic { SILENT -> report_failure(work, failed); job_over() }
  :: atomic { SILENT -> printf("service: its silent job dies\n"); job_over() }
  :: atomic { SILENT -> printf("service: its silent job is done\n"); WORK_IS_DONE(); job_over() }
  /* the job of an attempt that was taken over */
  :: atomic { stray != 0 -> stray = 0; printf("service: the job of an earlier attempt ends without a report\n") }
  :: atomic { stray != 0 -> report_done(stray); stray = 0 }
  :: atomic { stray != 0 -> report_failure(stray, failed); stray = 0 }
  :: atomic { stray != 0 && work == 0 && HOLDER(stray) -> /* the takeover was released */
       rec.over = 0; rec.heard = 1; work = stray; job = 1; stray = 0; printf("service: reports working, and has its message again\n") }
  :: atomic { rec.state == processing && rec.first && rec.heard -> rec.first = 0; printf("time: the deadline of the claim passes\n") }
#ifdef SHRINKS
  :: atomic { late > 0 && rec.state == processing && rec.heard -> late--; rec.heard = 0; printf("wire: a late renewal shortens the lease\n") }
#endif
#ifdef FORCED
#define MAY_FORGET (rec.state != absent && rec.state != done)
#else
#define MAY_FORGET (rec.state != absent && rec.state != done && (rec.state != processing || rec.over))
#endif
  :: atomic { forgets > 0 && MAY_FORGET ->
       forgets--;
       if
       :: work != 0 && work == rec.token && job && silent -> stray = work; job_over()
       :: else
       fi;
       clear_record(rec); clear_record(previous); open_posts = 0; open_since = 0;
       closed[1] = 1; closed[2] = 1; closed[3] = 1; closed[4] = 1; closed[5] = 1;
       printf("operator: forgets the record\n") }
  :: atomic { expires > 0 && rec.state == done -> expires--; clear_record(rec); printf("time: the record of the success expires\n") }
#ifdef WORK_MAX
  :: atomic { REPORTING && HOLDER(work) && rec.heard ->
#ifdef PARTIAL_LEASE
       rec.first = 0; rec.heard = 0; printf("service: reports working, and gets only the rest of FORWARD_WORK_MAX\n")
#else
       job_over(); printf("service: reports working past FORWARD_WORK_MAX, is refused and stops\n")
#endif
     }
#endif
#ifdef MAX_AGE
  :: atomic { !aged && (rec.state == processing || rec.state == waiting) -> aged = 1; printf("time: RETRY_MAX_AGE passes\n") }
#endif
#ifdef TRUSTS_DONE
  :: atomic { rec.state == waiting && rec.ever -> store_succeed(); printf("wire: done is reported with a token that never held the record\n") }
#endif
  od
}
