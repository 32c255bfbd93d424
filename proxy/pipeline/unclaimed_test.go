package pipeline

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestObserveForwardsEverythingAndCounts sends copies, a conflict, a message without an ID and one that is dead: each
// is POSTed.
func TestObserveForwardsEverythingAndCounts(t *testing.T) {
	j := &fakeService{}
	b := newBench(t, j, "DEDUP_MODE=observe")
	b.deliver(1, "m", "200")
	b.settled(t, 1)
	b.deliver(2, "m", "200")
	b.settled(t, 1)
	b.deliver(3, "m", "200 ")
	b.settled(t, 1)
	b.deliver(4, "", "200")
	b.settled(t, 1)
	if diff := cmp.Diff([]string{"m 1", "m 1 flagged", "m 1 flagged", " 1 flagged"}, j.seen()); diff != "" {
		t.Errorf("requests (-want +got):\n%s", diff)
	}
	for kind, want := range map[duplicateKind]float64{duplicateDone: 1, duplicateConflict: 1, duplicateBusy: 0} {
		if got := counterValue(b.queue.journal.metrics.duplicates[kind]); got != want {
			t.Errorf("%v counted %v times, want %v", kind, got, want)
		}
	}
}

// TestStoreDownWait loses the store as a message is claimed: it counts as waiting, so an operator can see why the queue is stalled.
func TestStoreDownWait(t *testing.T) {
	j := &fakeService{}
	b := newBench(t, j, "DEDUP_STORE=redis", "REDIS_URL=redis://127.0.0.1:1")
	_ = b.queue.recorder.gate.WaitProbed(t.Context())
	b.queue.recorder.gate.Open()
	b.deliver(1, "m", "200")
	waitUntil(t, func() bool { return !b.queue.recorder.gate.IsOpen() && b.queue.delayer.waiting.Load() == 1 })
	b.drain(ErrDraining)
	if got := b.settled(t, 1); got[1] == "ack" || len(j.seen()) > 0 {
		t.Errorf("settled %v, requests %v", got, j.seen())
	}
}

// TestStoreDownForward has no store at all: messages are POSTed, flagged, and what could not be recorded is counted
// at the end.
func TestStoreDownForward(t *testing.T) {
	j := &fakeService{}
	b := newBench(t, j, "DEDUP_STORE=redis", "REDIS_URL=redis://127.0.0.1:1", "DEDUP_ON_STORE_DOWN=forward")
	b.deliver(1, "m", "500 200")
	if got := b.settled(t, 1); got[1] != "ack" {
		t.Errorf("settled %v", got)
	}
	if diff := cmp.Diff([]string{"m 1 flagged", "m 2 flagged"}, j.seen()); diff != "" {
		t.Errorf("requests (-want +got):\n%s", diff)
	}
	b.abort(ErrGraceOver)
	b.queue.handlers.Wait()
	if got := counterValue(b.queue.journal.metrics.unrecorded); got != 1 {
		t.Errorf("%v unrecorded, want 1", got)
	}
}
