package dedup

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
)

// gated is a backend whose batches wait until the test lets them go.
type gated struct {
	*memoryBackend
	gate chan error // one value lets one batch go; an error fails it

	mu      sync.Mutex
	batches []int // the sizes, in the order of leaving
}

func newGated() *gated { return &gated{memoryBackend: newMemory(), gate: make(chan error)} }

// openGated returns a store that is closed at the end of the bubble.
func openGated(t *testing.T, g *gated) *Store {
	t.Helper()
	s := newStore(g, nil)
	t.Cleanup(func() { _ = s.Close() })
	return s
}

func (g *gated) run(ctx context.Context, batch []*request) {
	g.mu.Lock()
	g.batches = append(g.batches, len(batch))
	g.mu.Unlock()
	if err := <-g.gate; err != nil {
		for _, c := range batch {
			c.err = err
		}
		return
	}
	g.memoryBackend.run(ctx, batch)
}

func (g *gated) left() []int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return append([]int(nil), g.batches...)
}

// claims starts a number of claims and returns where their errors arrive.
func claims(ctx context.Context, s *Store, count int) <-chan error {
	results := make(chan error, count)
	for range count {
		go func() {
			_, err := s.Claim(ctx, ClaimRequest{Key: NewDeadID(), Token: NewToken(), Lease: lease, Retention: keep})
			results <- err
		}()
	}
	synctest.Wait()
	return results
}

func expectBatches(t *testing.T, g *gated, want ...int) {
	t.Helper()
	synctest.Wait()
	if diff := cmp.Diff(want, g.left()); diff != "" {
		t.Fatalf("sizes of the batches that left (-want +got):\n%s", diff)
	}
}

func expectErrors(t *testing.T, results <-chan error, want error) {
	t.Helper()
	for range cap(results) {
		if err := <-results; !errors.Is(err, want) {
			t.Errorf("claim: %v, want %v", err, want)
		}
	}
}

func TestALoneOperationGoesAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGated()
		s := openGated(t, g)
		for i, rest := range []time.Duration{0, workerIdleTimeout / 2, workerIdleTimeout, 2 * workerIdleTimeout} {
			time.Sleep(rest)
			result := claims(t.Context(), s, 1)
			expectBatches(t, g, []int{1, 1, 1, 1}[:i+1]...)
			g.gate <- nil
			expectErrors(t, result, nil)
		}
	})
}

func TestOperationsGatherBehindABatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGated()
		s := openGated(t, g)
		first := claims(t.Context(), s, 1)
		others := claims(t.Context(), s, 2*batchSize+44)
		expectBatches(t, g, 1)
		g.gate <- nil
		expectErrors(t, first, nil)
		expectBatches(t, g, 1, batchSize)
		g.gate <- nil
		g.gate <- nil
		g.gate <- nil
		expectErrors(t, others, nil)
		expectBatches(t, g, 1, batchSize, batchSize, 44)
	})
}

func TestASlowBatchDoesNotBlockOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGated()
		s := openGated(t, g)
		broken := errors.New("broken")
		first := claims(t.Context(), s, 1)
		second := claims(t.Context(), s, 2)
		expectBatches(t, g, 1)
		time.Sleep(slowAfter)
		expectBatches(t, g, 1, 2)
		third := claims(t.Context(), s, 3)
		time.Sleep(slowAfter)
		expectBatches(t, g, 1, 2, 3)
		// No more than maxInFlight at a time.
		fourth := claims(t.Context(), s, 4)
		time.Sleep(10 * slowAfter)
		expectBatches(t, g, 1, 2, 3)
		// The gate hands out its values in the order in which batches came.
		g.gate <- broken
		expectErrors(t, first, broken)
		expectBatches(t, g, 1, 2, 3, 4)
		g.gate <- nil
		g.gate <- nil
		g.gate <- nil
		expectErrors(t, second, nil)
		expectErrors(t, third, nil)
		expectErrors(t, fourth, nil)
	})
}

func TestACancelledOperation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGated()
		s := openGated(t, g)
		stop := errors.New("stop")
		ctx, cancel := context.WithCancelCause(t.Context())
		inFlight := claims(ctx, s, 1)
		gathered := claims(ctx, s, 5)
		cancel(stop)
		expectErrors(t, inFlight, stop)
		expectErrors(t, gathered, stop)
		expectErrors(t, claims(ctx, s, 1), stop)
		g.gate <- nil
		// What had not left never leaves.
		time.Sleep(time.Second)
		expectBatches(t, g, 1)
	})
}

func TestCloseWaitsForWhatIsInFlight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGated()
		s := openGated(t, g)
		first := claims(t.Context(), s, 1)
		second := claims(t.Context(), s, 2)
		closed := make(chan error, 1)
		go func() { closed <- s.Close() }()
		synctest.Wait()
		select {
		case <-closed:
			t.Fatal("closed with operations in flight")
		default:
		}
		expectErrors(t, claims(t.Context(), s, 1), ErrClosed)
		g.gate <- nil
		g.gate <- nil
		expectErrors(t, first, nil)
		expectErrors(t, second, nil)
		must(t, <-closed)
	})
}

// A batch includes the operations of all runnable goroutines, apart from scheduler noise, so a busy processor does not send
// operations singly.
func TestRunnableCallersShareABatch(t *testing.T) {
	usual := runtime.GOMAXPROCS(1) // so that one of them comes first
	defer runtime.GOMAXPROCS(usual)
	const tries = 20
	together := 0
	for range tries {
		synctest.Test(t, func(t *testing.T) {
			g := newGated()
			results := claims(t.Context(), openGated(t, g), 20)
			if g.left()[0] > 1 {
				together++
			}
			close(g.gate) // all may go
			expectErrors(t, results, nil)
		})
	}
	if together < tries/2 {
		t.Errorf("together in %d of %d tries", together, tries)
	}
}
