package pipeline

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"rabbitonce/forward"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/status"
)

func TestRecentFailuresCountsWhatIsDue(t *testing.T) {
	var all recentFailures
	now := time.Date(2026, 5, 4, 12, 0, 0, 0, time.UTC)
	next, past := now.Add(foreignKeyDelay), now.Add(-2*foreignKeyDelay)
	all.put("a", status.RecentFailure{ID: "a", Why: status.ForeignKey, Next: &next})
	all.put("b", status.RecentFailure{ID: "b", Why: status.ForeignKey, Next: &past})
	all.put("c", status.RecentFailure{ID: "c", Why: "fail", Next: &next})
	all.put("d", status.RecentFailure{ID: "d", Why: "fail", Next: &past})
	all.put("e", status.RecentFailure{ID: "e", Why: "dead letter: rejected"})
	if retrying, foreign := all.due(now); retrying != 1 || foreign != 1 {
		t.Errorf("%d are tried again, and %d keys are foreign, want 1 and 1", retrying, foreign)
	}
}

func TestRecentFailuresKeepTheLatest(t *testing.T) {
	all := recentFailures{}
	all.forget("never noted")
	began := time.Date(2026, 5, 4, 12, 0, 0, 0, time.UTC)
	for i := range maxRecentFailures + 5 {
		all.put(fmt.Sprint("key ", i), status.RecentFailure{ID: fmt.Sprint(i), At: began.Add(time.Duration(i) * time.Second)})
	}
	all.put("key 7", status.RecentFailure{ID: "7", At: began.Add(time.Hour), Attempts: 2})
	list := all.list()
	if len(list) != maxRecentFailures || list[0].ID != "7" || list[0].Attempts != 2 || list[len(list)-1].ID != "5" {
		t.Errorf("%d, the first %+v, the last %+v", len(list), list[0], list[len(list)-1])
	}
	for i := range maxRecentFailures + 5 {
		all.forget(fmt.Sprint("key ", i))
	}
	if left := all.list(); len(left) != 0 || all.nonEmpty.Load() {
		t.Errorf("left: %+v", left)
	}
}

// TestConflictStaysInTheList: the message that had the ID first succeeds, and so do its duplicates; the other one is still dead.
func TestConflictStaysInTheList(t *testing.T) {
	b := newBench(t, &fakeService{}, "DEADLETTER_MODE=reject")
	var log bytes.Buffer
	b.setLog(slog.New(slog.NewTextHandler(&log, nil)))
	for i, body := range []string{"200", "200 200", "200"} {
		b.deliver(uint64(i+1), "m", body)
		b.settled(t, 1)
		b.queue.handlers.Wait()
	}
	list := b.queue.RecentFailures()
	if len(list) != 1 || list[0].ID != "m" || list[0].Why != "dead letter: conflict" {
		t.Errorf("not done: %+v", list)
	}
	if !strings.Contains(log.String(), "Publish the message again with a new ID") {
		t.Errorf("the log does not say what helps:\n%s", log.String())
	}
}

func TestDeadLettersWithoutAnIDAreCounted(t *testing.T) {
	b := newBench(t, &fakeService{}, "DEADLETTER_MODE=reject")
	var log bytes.Buffer
	b.setLog(slog.New(slog.NewTextHandler(&log, nil)))
	for tag := range uint64(3) {
		b.deliver(tag+1, "", "200")
	}
	b.settled(t, 3)
	b.queue.handlers.Wait()
	if n := b.queue.MissingIDDeadLetters(); n != 3 {
		t.Errorf("%d are counted, want 3", n)
	}
	for _, words := range []string{"message_id", "DEDUP_ON_MISSING_ID=hash"} {
		if !strings.Contains(log.String(), words) {
			t.Errorf("the log does not say %q:\n%s", words, log.String())
		}
	}
}

// TestNextTryKnowsTheBrake: a message that is due while the brake is on is tried when that allows it.
func TestNextTryKnowsTheBrake(t *testing.T) {
	q := newBench(t, &fakeService{}, "FORWARD_BRAKE_AFTER=1").queue
	now := time.Now()
	past, later := now.Add(-time.Minute), now.Add(time.Hour)
	q.journal.failures.put("a", status.RecentFailure{ID: "a", At: now, Next: &past})
	q.journal.failures.put("b", status.RecentFailure{ID: "b", At: now, Next: &later})
	q.journal.failures.put("c", status.RecentFailure{ID: "c", At: now})
	q.limiter.RecordFailure(flow.Failure{Outcome: forward.Fail, Status: 500})
	brake := q.limiter.Brake()
	list := q.RecentFailures()
	if !list[0].Next.Equal(brake.Next) || !list[1].Next.Equal(later) || list[2].Next != nil {
		t.Errorf("next %v, %v, %v; the brake allows nothing before %v", list[0].Next, list[1].Next, list[2].Next, brake.Next)
	}
}
