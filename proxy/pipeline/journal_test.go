package pipeline

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"

	"rabbitonce/forward"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/flow"
)

// TestRetryLogIsBounded: the first failure has a line, and then one in ten seconds, which counts the others.
func TestRetryLogIsBounded(t *testing.T) {
	var r retryLog
	began := time.Now()
	lines := map[int]int{} // by second: how many had none before
	for second := range 25 {
		for range 100 {
			if silent, admitted := r.admit(began.Add(time.Duration(second) * time.Second)); admitted {
				lines[second] = silent
			}
		}
	}
	if len(lines) != 3 || lines[0] != 0 || lines[10] != 999 || lines[20] != 999 {
		t.Errorf("lines by second, with the attempts before that had none: %v", lines)
	}
}

// TestFailedAttemptHasALine: the log shows at the default level that a message is retried, and when.
func TestFailedAttemptHasALine(t *testing.T) {
	b := newBench(t, &fakeService{})
	var log bytes.Buffer
	b.setLog(slog.New(slog.NewTextHandler(&log, nil)))
	b.deliver(1, "m", "500 500 200")
	b.settled(t, 1)
	b.queue.handlers.Wait()
	for _, words := range []string{"id=m ", "outcome=fail", "status=500", "attempt=1", "again_in="} {
		if !strings.Contains(log.String(), words) {
			t.Errorf("the log does not say %q:\n%s", words, log.String())
		}
	}
	if n := strings.Count(log.String(), "\n"); n != 1 {
		t.Errorf("%d lines, want 1:\n%s", n, log.String())
	}
}

// TestLineOfAFailedAttemptKnowsTheBrake: with the brake on, the next attempt is later than RETRY_BACKOFF says.
func TestLineOfAFailedAttemptKnowsTheBrake(t *testing.T) {
	b := newBench(t, &fakeService{}, "FORWARD_BRAKE_AFTER=1")
	var log bytes.Buffer
	b.setLog(slog.New(slog.NewTextHandler(&log, nil)))
	failed := flow.Failure{Outcome: forward.Fail, Status: 500}
	b.queue.limiter.RecordFailure(failed)
	b.queue.journal.logRetry(&message{Delivery: &broker.Delivery{}}, 1, failed, 20*time.Millisecond)
	if !strings.Contains(log.String(), "again_in=1") { // the first pause is about 15 seconds
		t.Error(log.String())
	}
}

func TestPlain202IsWarnedOfOnceWithLongWork(t *testing.T) {
	for setting, want := range map[string]int{"FORWARD_WORK_MAX=1m": 1, "FORWARD_WORK_MAX=": 0} {
		b := newBench(t, &fakeService{}, setting)
		var log bytes.Buffer
		b.setLog(slog.New(slog.NewTextHandler(&log, nil)))
		warningsAfter := func(outcome forward.Outcome, status int) int {
			b.queue.journal.noteOutcome(&message{Delivery: &broker.Delivery{}}, 1, forward.Result{Outcome: outcome, Status: status}, "")
			return strings.Count(log.String(), "FORWARD_STATUS_ACCEPTED")
		}
		if warningsAfter(forward.Accepted, 202)+warningsAfter(forward.Done, 200) != 0 {
			t.Errorf("%s: needless warning: %s", setting, &log)
		}
		for range 2 {
			if got := warningsAfter(forward.Done, 202); got != want {
				t.Errorf("%s: %d warnings, want %d", setting, got, want)
			}
		}
	}
}
