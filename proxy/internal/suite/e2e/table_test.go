package e2e

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"rabbitonce/proxy/internal/kit/testkit"
)

// Catches: a POST beside an open transaction, an unflagged repeat, "not done" held against FORWARD_UNKNOWN_MAX or asked for forever,
// a look for the ID instead of the key that was sent.
func TestTableSettlesUnknownOutcomes(t *testing.T) {
	t.Parallel()
	for _, dialect := range []testkit.Dialect{testkit.PostgreSQL, testkit.MariaDB} {
		t.Run(string(dialect), func(t *testing.T) {
			t.Parallel()
			s := newTableStand(t, dialect, breakFirst(testkit.Action{}))
			r := s.start(s.env)
			commits, rollsBack := s.openKey("commits"), s.openKey("rolls-back")
			long := strings.Repeat("ö", 100)
			done := []string{"gr%C3%B6%C3%9Fe", fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(long))), "commits"}
			s.commitKey(done[0])
			s.commitKey(done[1])
			s.publish("größe", long, "commits", "rolls-back")
			r.waitMetric(tableWaiting("transaction"), 2)
			commits("COMMIT")
			rollsBack("ROLLBACK")
			r.waitSettled("done", 4)
			for _, key := range done {
				s.posts(key, 1)
			}
			posts := s.posts("rolls-back", 2)
			s.repeated(posts[0], posts[1])
			s.noLetters()
			r.hasMetrics(map[string]float64{tableFindings("done"): 3, tableFindings("not-done"): 1, tableWaiting("transaction"): 0})
			var got struct {
				Queues []struct{ Table map[string]any }
			}
			s.must(r.Status(s.ctx, &got))
			if table := got.Queues[0].Table; table["done"] != 3.0 || table["not_done"] != 1.0 {
				t.Errorf("/status says %v", table)
			}
		})
	}
}

// Catches: a redriven message POSTed without a look, also after its record has expired.
func TestTableIsReadForRedrivenMessages(t *testing.T) {
	t.Parallel()
	s := newTableStand(t, testkit.PostgreSQL, func(testkit.Received) testkit.Action { return testkit.Action{Close: true} })
	r := s.start(s.env, env{"RETRY_MAX_ATTEMPTS": "2"})
	s.publish("late", "expired")
	r.waitMetric(`rabbitonce_dead_letters_total{queue="{queue}",reason="attempts-exhausted"}`, 2)
	r.hasMetrics(map[string]float64{tableFindings("not-done"): 4})
	s.commitKey("late")
	s.commitKey("expired")
	r.does(http.MethodDelete, "/queues/"+s.queue+"/messages/expired")
	s.putBack(2)
	r.waitSettled("done", 2)
	s.posts("late", 2)
	s.posts("expired", 2)
}

// A late request stores the key after the look, and the service refuses the repeat.
func TestTableIsReadBeforeADeadLetter(t *testing.T) {
	t.Parallel()
	for name, outage := range map[string]bool{"at once": false, "after an outage": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newTableStand(t, testkit.MariaDB, nil)
			s.service.Behave(func(r testkit.Received) testkit.Action {
				if r.Number == 2 && r.Key == "late" {
					s.closed(testkit.ExecSQL(s.ctx, s.inbox.OwnerURL(), testkit.InsertKey(r.Key, r.Queue)))
				}
				if r.Number == 2 && outage {
					s.databaseDown()
				}
				return breakFirst(testkit.Action{Status: http.StatusUnprocessableEntity})(r)
			})
			r := s.start(s.env)
			for id, outcome := range map[string]string{"late": "done", "invalid": "dead_letter"} {
				s.publish(id)
				if outage {
					r.waitMetric(tableWaiting("database"), 1)
					s.must(s.leg.Reopen())
				}
				r.waitSettled(outcome, 1)
				s.posts(id, 2)
			}
			s.letter("invalid", "rejected")
		})
	}
}

// Catches: an outage that leads to a POST or a dead letter, uses up attempts, or stops other messages.
func TestTableOutage(t *testing.T) {
	t.Parallel()
	s := newTableStand(t, testkit.PostgreSQL, breakFirst(testkit.Action{}))
	r := s.start(s.env, env{"RETRY_MAX_AGE": "1s", "RETRY_MAX_ATTEMPTS": "2"})
	r.waitConsuming()
	s.databaseDown()
	s.publish("a")
	r.waitMetric(tableFindings("not-known"), 5)
	r.waitMissing("table of queue")
	s.service.Behave(nil)
	s.publish("other")
	s.answered("other")
	s.posts("a", 1)
	s.must(s.leg.Reopen())
	r.waitSettled("done", 2)
	s.flagged(s.posts("a", 2)[1], 2)
	s.noLetters()
}

// Catches: a slot held for as long as a transaction is open, and writers forgotten in a wait queue.
func TestTableWaitsForALongTransaction(t *testing.T) {
	t.Parallel()
	s := newTableStand(t, testkit.PostgreSQL, breakFirst(testkit.Action{}))
	r := s.start(s.env, env{"FORWARD_CONCURRENCY": "1", "RETRY_BACKOFF": "1s", "RETRY_HOLD": "200ms"})
	first := s.openKey("first")
	s.publish("a")
	r.waitMetric(tableFindings("open"), 2)
	s.service.Behave(nil)
	s.publish("other")
	s.answered("other")
	s.posts("a", 1)
	s.openKey("stays open")
	first("COMMIT")
	s.answered("a")
	s.flagged(s.posts("a", 2)[1], 2)
}

func TestTableDeadLettersWhatItCannotSettle(t *testing.T) {
	t.Parallel()
	s := newTableStand(t, testkit.MariaDB, breakFirst(testkit.Action{}))
	r := s.start(s.env, env{"RETRY_MAX_AGE": "1s", "DEDUP_ON_MISSING_ID": "forward", "FORWARD_UNKNOWN_MAX": "3"})
	s.openKey("open for too long")
	s.publish("open for too long", "") // the second is sent without a claim
	r.waitMetric(`rabbitonce_dead_letters_total{queue="{queue}",reason="unknown-outcome"}`, 2)
	s.posts("open for too long", 1)
	s.posts("", 1)
}

func TestTableIsExaminedByCheckAndAtTheStart(t *testing.T) {
	t.Parallel()
	s := newTableStand(t, testkit.MariaDB, nil)
	unused := s.start(s.env, env{"FORWARD_ON_UNKNOWN": "retry"})
	unused.waitConsuming()
	if n := s.leg.Connections(); n > 0 {
		t.Errorf("%d connections to the database without FORWARD_ON_UNKNOWN=table", n)
	}
	unused.term()

	file := filepath.Join(t.TempDir(), "url")
	s.must(os.WriteFile(file, []byte(s.env["FORWARD_TABLE_URL"]+"\n"), 0o600))
	s.env["FORWARD_TABLE_URL"], s.env["FORWARD_TABLE_URL_FILE"] = "", file
	s.sql("ALTER TABLE processed_messages DROP PRIMARY KEY, CONVERT TO CHARACTER SET ascii COLLATE ascii_general_ci")
	s.sql("GRANT SELECT ON processed_messages TO rabbitonce") // which shows the user every index
	s.publish("a")
	r := s.start(s.env)
	const remedy = "ALTER TABLE processed_messages ADD UNIQUE (message_id, consumer_name)"
	all := s.redriveEnv(s.env)
	r.waitMissing(remedy)
	r.wants(all, 1, remedy, "check")
	r.hasMetrics(map[string]float64{`rabbitonce_queue_paused{queue="{queue}",why="table"}`: 1, `rabbitonce_table_up{queue="{queue}"}`: 0})
	s.posts("a", 0)

	s.sql(remedy)
	s.answered("a")
	r.waitLog("the service's table can lose work")
	r.wants(all, 0, "ascii_bin", "check")
	r.term()
	if strings.Contains(r.Logs.Text(), "hunter2") {
		t.Error("the log shows the password")
	}
}

// Catches: a silent job repeated although it has committed, an old job told to report again while its repeat runs, and a reported
// rejection dead-lettered although the old job has done the work.
func TestTableWithLongWork(t *testing.T) {
	t.Parallel()
	s := newTableStand(t, testkit.MariaDB, acceptJobs)
	r := s.start(longWork, s.env, env{"FORWARD_TIMEOUT": "6s", "DEDUP_LEASE": "6s"})
	s.commitKey("silent")
	open := s.openKey("open")
	s.publish("silent", "open", "late")
	r.waitMetric(tableWaiting("transaction"), 1)
	open("COMMIT")
	repeat := s.job("late", 2)
	if got := s.tryReport(s.job("late", 1), "working", nil); got != http.StatusConflict {
		t.Errorf("the old job's report was answered %d, want 409", got)
	}
	s.commitKey("late")
	s.report(repeat, "reject", http.StatusNoContent)
	r.waitSettled("done", 3)
	s.jobsSettled(r)
	s.posts("silent", 1)
	s.posts("open", 1)
	s.flagged(s.posts("late", 2)[1], 2)
	s.noLetters()
}

// Catches: an age, or a watch, that begins anew with each claim of a redriven message.
func TestRedrivenMessageWithoutAnAnswerReachesMaxAge(t *testing.T) {
	t.Parallel()
	for policy, maxAge := range map[string]string{"lookup": "3s", "table": "13s"} { // the table is polled for 10s
		t.Run(policy, func(t *testing.T) {
			t.Parallel()
			s := newTableStand(t, testkit.PostgreSQL, breakFirst(testkit.Action{}))
			s.asks(http.StatusInternalServerError)
			s.openKey("a")
			r := s.start(s.env, env{"FORWARD_ON_UNKNOWN": "deadletter"})
			s.publish("a")
			r.waitSettled("dead_letter", 1)
			r.term()

			s.putBack(1)
			r = s.start(s.lookingUp(), s.env, env{"FORWARD_ON_UNKNOWN": policy, "RETRY_MAX_AGE": maxAge, "RETRY_BACKOFF": "1s", "RETRY_HOLD": "200ms"})
			r.waitSettled("dead_letter", 1)
			s.letter("a", "unknown-outcome")
			s.posts("a", 1)
			if policy == "table" {
				r.hasMetrics(map[string]float64{tableWaiting("transaction"): 1}) // until its next look is overdue
			}
		})
	}
}
