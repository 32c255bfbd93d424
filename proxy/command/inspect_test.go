package command

import (
	"bytes"
	"testing"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/admin"
	"rabbitonce/proxy/status"
	"rabbitonce/proxy/status/failure"
	"rabbitonce/proxy/test/kit/must"
)

func queueText(answer admin.FailuresAnswer, now time.Time) string {
	var out bytes.Buffer
	answer.Queue = "orders"
	printQueue(&invocation{stdout: &out}, answer, now)
	return out.String()
}

// TestInspectSaysWhenNext: an overdue attempt is not shown as a past one.
func TestInspectSaysWhenNext(t *testing.T) {
	now := time.Now()
	past, soon := now.Add(-8*time.Second), now.Add(9*time.Second)
	tried := now.Add(-time.Minute)
	text := queueText(admin.FailuresAnswer{Messages: []status.RecentFailure{
		{ID: "a", At: tried, Why: "fail", Next: &past}, {ID: "b", At: tried, Why: "fail", Next: &soon}, {ID: "c", At: tried, Why: "dead letter: rejected"},
	}}, now)
	must.Contain(t, text, "  due    fail", "  in 9s  fail", "  -      dead letter", "may have been marked as done")
}

// TestInspectTellsTwoMessagesWithOneIDApart: the record is that of the first, the dead letter the other one.
func TestInspectTellsTwoMessagesWithOneIDApart(t *testing.T) {
	now := time.Now()
	unsent := failure.Failure{Kind: failure.Unsent, Reason: dedup.ReasonConflict}
	conflict := status.RecentFailure{At: now.Add(-5 * time.Second), Why: failure.DeadLetterPrefix + unsent.String()}
	must.Contain(t, lastTryText(conflict, now), "another message with this ID 5s ago: dead letter: conflict")
	must.Omit(t, lastTryText(conflict, now), "new ID") // the dead letter may be settled, so only its own lines give advice
	must.Contain(t, lastTryText(status.RecentFailure{At: now, Why: "fail (status 500)"}, now), "without success: fail (status 500)")
}
