package pipeline

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"rabbitonce/proxy/broker/session"
)

// TestKeyQueues joins and leaves in any order: in each line the earliest place that has not left has its turn and no other
// has, and a line that all have left is gone.
func TestKeyQueues(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l := newKeyQueues()
		lines := map[string][]*ticket{} // those that have not left, in order
		for range rapid.IntRange(1, 60).Draw(t, "steps") {
			name := rapid.SampledFrom([]string{"", "a", "b"}).Draw(t, "line")
			if line := lines[name]; len(line) > 0 && rapid.Bool().Draw(t, "leave") {
				i := rapid.IntRange(0, len(line)-1).Draw(t, "place")
				line[i].leave()
				if rapid.Bool().Draw(t, "twice") {
					line[i].leave()
				}
				lines[name] = append(line[:i:i], line[i+1:]...)
			} else {
				lines[name] = append(line, l.join(name))
			}
			busy := 0
			for name, line := range lines {
				if len(line) > 0 {
					busy++
				}
				for i, p := range line {
					if hasTurn(p) != (i == 0) {
						t.Fatalf("place %d of %d in line %q: turn %t", i, len(line), name, hasTurn(p))
					}
				}
			}
			if len(l.all) != busy {
				t.Fatalf("%d lines are kept, %d are in use", len(l.all), busy)
			}
		}
	})
}

func hasTurn(p *ticket) bool {
	select {
	case <-p.turn:
		return true
	default:
		return false
	}
}

func TestDuplicatesTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newKeyLocks()
		inside, most := 0, 0
		for range 5 {
			go func() {
				if err := c.lock(t.Context(), "k"); err != nil {
					t.Error(err)
					return
				}
				inside++
				most = max(most, inside)
				time.Sleep(time.Second)
				inside--
				c.unlock("k")
			}()
		}
		synctest.Wait()
		began := time.Now()
		if err := c.lock(t.Context(), "other"); err != nil || time.Since(began) != 0 {
			t.Errorf("another key waits: %v, %v", time.Since(began), err)
		}
		time.Sleep(time.Minute)
		synctest.Wait()
		if most != 1 || len(c.keys) != 1 {
			t.Errorf("%d copies at once, keys %v", most, c.keys)
		}
	})
}

func TestDuplicatesWaitEndsWithItsContext(t *testing.T) {
	c := newKeyLocks()
	_ = c.lock(t.Context(), "k")
	ctx, stop := context.WithCancelCause(t.Context())
	stop(session.ErrEnded)
	if err := c.lock(ctx, "k"); !errors.Is(err, session.ErrEnded) {
		t.Errorf("got %v", err)
	}
}
