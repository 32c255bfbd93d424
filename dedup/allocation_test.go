package dedup

import (
	"testing"
	"time"
)

// The claim and the recorded success of a message are the path of every message: what they allocate is held here, on a server
// that answers at once.
func TestMessageAllocations(t *testing.T) {
	s := NewMemory()
	defer s.Close()
	got := testing.AllocsPerRun(1000, func() {
		key := testKeyOf(NewDeadID())
		claim, err := s.Claim(t.Context(), ClaimRequest{
			Key: key, Token: NewToken(), Compare: true, Lease: time.Minute, Deadline: time.Minute, Retention: time.Minute,
		})
		if err != nil || claim.Verdict != Claimed {
			t.Fatal(claim.Verdict, err)
		}
		must(t, s.Succeed(t.Context(), key, 200, 0, time.Minute))
		claim.Lease.Drop()
	})
	const most = 36 // 26, and what the race detector adds
	if got > most {
		t.Errorf("%v allocations a message, at most %d are allowed", got, most)
	}
}

func testKeyOf(id string) string { return "rabbitonce:%2F/orders:" + id }

// So is what a batch of operations costs on its way to Redis and back, without the library.
func TestBatchAllocations(t *testing.T) {
	const size = 50
	batch := make([]*request, size)
	for i := range batch {
		batch[i] = &request{op: operation{kind: opClaim, key: testKeyOf("message"), token: NewToken(), compare: true, lease: 30_000, deadline: 61_000, retention: 60_000}}
	}
	answers := make([]any, size)
	record := appendRecord(nil, &record{state: StateProcessing, attempts: 1})
	for i := range answers {
		answers[i] = "c" + string(appendTime([]byte{0}, time.Now().UnixMilli())) + string(record)
	}
	got := testing.AllocsPerRun(100, func() {
		if args := scriptCommand("EVALSHA", "hash", batch); len(args) < size {
			t.Fatal(len(args))
		}
		for i := range answers {
			must(t, errOf(readReply(answers, i)))
		}
	})
	const most = 3 * size // 1.1 each, and what the race detector adds
	if got > most {
		t.Errorf("%v allocations for %d operations, at most %d are allowed", got, size, most)
	}
}
