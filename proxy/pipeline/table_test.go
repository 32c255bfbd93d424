package pipeline

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/promauto"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/table"
	"rabbitonce/proxy/table/resolver"
)

func TestNotDoneHoldsForOneClaim(t *testing.T) {
	for name, c := range map[string]struct {
		looked *dedup.Record
		want   step
	}{
		"no look yet":               {nil, stepLookup},
		"the same claim":            {&dedup.Record{Attempts: 4}, stepPost},
		"another holder in between": {&dedup.Record{Attempts: 2}, stepLookup},
		"a redrive in between":      {&dedup.Record{Attempts: 4, FirstClaimed: time.Unix(1, 0)}, stepLookup},
	} {
		current := turn{notDone: c.looked, claim: dedup.Claim{Record: dedup.Record{Attempts: 4, Unknown: 3, EverUnknown: true}}}
		r := rules{retry: config.Retry{MaxAttempts: 4}, onUnknown: forward.UnknownTable, notDone: current.foundNotDone()}
		if got := decideGranted(current.claim.Record, r).step; got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

// fakeTable always has the same finding.
type fakeTable struct {
	finding table.Finding
	watches int // how many were begun
}

func (*fakeTable) Examine(context.Context) ([]table.Problem, error) { return nil, nil }

func (f *fakeTable) Look(_ context.Context, _ string, w *table.Watch) (table.Finding, error) {
	if w.Began.IsZero() {
		w.Began = time.Now().Add(-time.Minute) // no polling
		f.watches++
	}
	return f.finding, nil
}

// newTableBench also returns a message that the service answers with 504.
func newTableBench(t *testing.T, fake *fakeTable) (*bench, *message) {
	b := newBench(t, &fakeService{}, "FORWARD_ON_UNKNOWN=table", "FORWARD_TABLE_URL=postgres://reader@127.0.0.1/unused", "RETRY_MAX_AGE=1h")
	q := b.queue
	q.service.table = resolver.New(fake, q.cfg.Name, q.log, promauto.With(nil))
	var examining sync.WaitGroup
	examining.Go(func() { q.service.table.Run(t.Context()) })
	t.Cleanup(examining.Wait)
	waitUntil(t, func() bool { return q.service.table.Status().Database.Up })
	return b, q.identify(arrival{delivery: &broker.Delivery{MessageId: "a", Body: []byte("504")}})
}

func TestEachSilenceOfAJobHasItsOwnWatch(t *testing.T) {
	t.Parallel()
	fake := &fakeTable{finding: table.Open}
	b, m := newTableBench(t, fake)
	r := b.queue.recorder
	claim := func(req dedup.ClaimRequest) (c dedup.Claim) {
		waitUntil(t, func() bool {
			c, _ = r.store.Claim(t.Context(), req)
			return c.Verdict == dedup.Claimed
		})
		return c
	}
	job := r.newClaimRequest(m)
	job.Deadline = job.Lease
	for silence := 1; silence <= 2; silence++ {
		claim(job).Lease.Drop() // the second extends the first, as a report does
		for range 2 {
			takeover := claim(r.newClaimRequest(m))
			_, err := b.queue.ask(b.abortCtx, b.drainCtx, m, takeover)
			r.release(b.abortCtx, takeover.Lease)
			if err != nil || fake.watches != silence {
				t.Fatalf("silence %d: %d watches, error %v", silence, fake.watches, err)
			}
		}
	}
}

func TestDeadLetterWaitsForTheTableUntilMaxAge(t *testing.T) {
	t.Parallel()
	b, m := newTableBench(t, &fakeTable{finding: table.NotKnown})
	for age, want := range map[time.Duration]bool{time.Minute: false, 2 * time.Hour: true} {
		rec := dedup.Record{EverUnknown: true, Attempts: 2, FirstClaimed: time.Now().Add(-age), At: time.Now()}
		if _, got := b.queue.lookBeforePublishing(b.drainCtx, m, rec); got != want {
			t.Errorf("published after %s: %t, want %t", age, got, want)
		}
	}
}

// keepingPublisher keeps the latest message.
type keepingPublisher struct {
	fakePublisher
	latest broker.Publishing
}

func (p *keepingPublisher) Publish(_ context.Context, _ broker.Destination, msg broker.Publishing) error {
	p.latest = msg
	return nil
}

func TestTableIsReadAfterADeadLetterWithoutAClaim(t *testing.T) {
	t.Parallel()
	fake, publisher := &fakeTable{finding: table.Done}, &keepingPublisher{}
	b, m := newTableBench(t, fake)
	b.setPublisher(publisher)
	slot, err := b.queue.limiter.Acquire(b.drainCtx, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	b.queue.postUnclaimed(b.abortCtx, b.drainCtx, m, &slot)
	b.queue.receive(b.abortCtx, b.drainCtx, b.session, &broker.Delivery{MessageId: "a", Body: []byte("200"), Headers: publisher.latest.Headers})
	b.settled(t, 1)
	if fake.watches != 1 {
		t.Errorf("%d looks for the redriven message, want 1", fake.watches)
	}
}

func TestFoundDoneHasALine(t *testing.T) {
	t.Parallel()
	b, _ := newTableBench(t, &fakeTable{finding: table.Done})
	var log strings.Builder
	b.setLog(slog.New(slog.NewTextHandler(&log, nil)))
	b.deliver(1, "m", "504")
	b.settled(t, 1)
	b.queue.handlers.Wait()
	if strings.Count(log.String(), `found to be done" id=m by=table`) != 1 {
		t.Error(log.String())
	}
}
