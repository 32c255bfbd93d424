package pipeline

import (
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rabbitonce/dedup"
	"rabbitonce/dedup/id"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/republish"
)

// newJobBench has one job slot, which is taken.
func newJobBench(t *testing.T) (*bench, *fakePublisher) {
	b, publisher := newBench(t, &fakeService{}, "FORWARD_WORK_MAX=1h", "FORWARD_WORK_CONCURRENCY=1"), newFakePublisher()
	b.queue.delayer.publisher = publisher
	b.queue.work.jobs.TryReserve()
	var tracking sync.WaitGroup
	tracking.Go(func() { b.queue.work.jobs.Run(t.Context()) })
	t.Cleanup(tracking.Wait)
	return b, publisher
}

func TestLongWaitForAJobSlotEndsInAnotherQueue(t *testing.T) {
	t.Parallel()
	b, publisher := newJobBench(t)
	for tag, inWorkQueue := range []bool{false, true} {
		b.queue.intake.add(arrival{
			abortCtx: b.abortCtx, drainCtx: b.drainCtx, session: b.session, received: time.Now().Add(-maxInHand), inWorkQueue: inWorkQueue,
			delivery: &broker.Delivery{DeliveryTag: uint64(tag), MessageId: "a"},
		})
	}
	b.settled(t, 2)
	if diff := cmp.Diff(map[string]int{"orders.wait.30s": 1, "orders.work": 1}, publisher.published); diff != "" {
		t.Errorf("copies (-want +got):\n%s", diff)
	}
}

func TestRetriesLeaveRoomInTheWorkQueue(t *testing.T) {
	t.Parallel()
	b, publisher := newJobBench(t)
	q := b.queue
	m := &message{Delivery: &broker.Delivery{}}
	q.setID(m, id.ID{Value: "a"})
	claim, err := q.recorder.store.Claim(t.Context(), q.recorder.newClaimRequest(m))
	if err != nil {
		t.Fatal(err)
	}
	q.recorder.markWaiting(t.Context(), claim.Lease, time.Hour, dedup.WaitFailed)
	for tag := range uint64(2) {
		q.receiveCopy(b.abortCtx, b.drainCtx, b.session, &broker.Delivery{DeliveryTag: tag, MessageId: "a"})
	}
	b.settled(t, 1)
	b.drain(ErrDraining)
	b.settled(t, 1)
	if diff := cmp.Diff(map[string]int{"orders.wait.30s": 1}, publisher.published); diff != "" {
		t.Errorf("copies (-want +got):\n%s", diff)
	}
}

func TestJobWithoutARecordHasAnUnknownOutcome(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		policy  string
		attempt int64
		calls   []string
		state   dedup.State
	}{
		"retry":       {"retry", 3, []string{"a 2 flagged"}, dedup.StateDone},
		"deadletter":  {"deadletter", 1, nil, dedup.StateDead},
		"a duplicate": {"deadletter", 0, []string{"a 1"}, dedup.StateDone},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			service := &fakeService{}
			b := newBench(t, service, "FORWARD_WORK_MAX=1h", "FORWARD_SILENCE=1s", "FORWARD_ON_UNKNOWN="+c.policy)
			b.setPublisher(newFakePublisher())
			var tracking sync.WaitGroup
			tracking.Go(func() { b.queue.work.jobs.Run(t.Context()) })
			t.Cleanup(tracking.Wait)
			d := &broker.Delivery{MessageId: "a", Body: []byte("200"), Headers: broker.Table{republish.JobHeader: c.attempt}}
			b.queue.receiveCopy(b.abortCtx, b.drainCtx, b.session, d)
			b.settled(t, 1)
			if state := b.record(t, "a").State; state != c.state || !cmp.Equal(service.seen(), c.calls) {
				t.Errorf("%s after requests %q, want %s after %q", state, service.seen(), c.state, c.calls)
			}
		})
	}
}
