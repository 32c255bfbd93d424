package redrive

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/tools/deadletters/reader"
	"rabbitonce/proxy/republish"
)

func TestRedriveKeepsToItsRateAndOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, s, p := newRedrive(lettersFrom("orders", numbered(50)...)...)
		r.options.Rate = 10
		p.before = func(context.Context, string) error { time.Sleep(20 * time.Millisecond); return nil }
		var notes strings.Builder
		r.out.Notes = &notes
		must.Succeed(t, r.transfer(t.Context(), t.Context()))
		must.Equal(t, "put back", numbered(50), p.source)
		if took := p.at[49].Sub(p.at[0]); took != 4900*time.Millisecond || p.most != 1 {
			t.Errorf("50 letters at 10 a second took %v, %d in flight at once", took, p.most)
		}
		if shown := strings.Count(notes.String(), "\n"); len(s.left()) > 0 || shown != 4 {
			t.Errorf("left %v, progress shown %d times", s.left(), shown)
		}
	})
}

func TestRedriveWithoutRatePublishesSeveralAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, s, p := newRedrive(lettersFrom("orders", numbered(100)...)...)
		p.before = func(context.Context, string) error { time.Sleep(time.Millisecond); return nil }
		must.Succeed(t, r.transfer(t.Context(), t.Context()))
		slices.Sort(p.source)
		if diff := cmp.Diff(numbered(100), p.source); diff != "" || p.most != reader.MaxInFlight || len(s.left()) > 0 {
			t.Errorf("%d in flight at once, left %v, put back (-want +got):\n%s", p.most, s.left(), diff)
		}
	})
}

// TestRedriveEnds: messages that are dead-lettered again during the run are skipped.
func TestRedriveEnds(t *testing.T) {
	r, s, p := newRedrive(lettersFrom("orders", "a", "b", "c")...)
	r.options.Rate = 1e6
	p.before = func(_ context.Context, id string) error {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.ready = append(s.ready, lettersFrom("orders", id)...)
		return nil
	}
	must.Succeed(t, r.transfer(t.Context(), t.Context()))
	must.Equal(t, "put back", []string{"a", "b", "c"}, p.source)
}

// TestRedriveIsNotOvertaken: a priority message that is dead-lettered again at once overtakes the others, but is not
// redriven in their place.
func TestRedriveIsNotOvertaken(t *testing.T) {
	for _, holdable := range []bool{true, false} {
		r, s, p := newRedrive(lettersFrom("orders", "a", "b", "c", "d")...)
		r.options.Rate = 1e6
		p.before = func(_ context.Context, id string) error { // one at a time, by the rate
			s.mu.Lock()
			defer s.mu.Unlock()
			if again := lettersFrom("orders", id); id == "a" && len(p.source) == 0 {
				again[0].Headers["x-rabbitonce-dead-at"] = time.Now().Add(time.Second).Format(time.RFC3339Nano)
				if !holdable {
					again[0].Redelivered, again[0].Headers["x-delivery-count"] = true, int64(broker.ReturnsLimit)
				}
				s.ready = append(again, s.ready...)
			}
			return nil
		}
		must.Succeed(t, r.transfer(t.Context(), t.Context()))
		want := []string{"a", "b", "c", "d"}
		if !holdable { // it counts as one of them then, so that there is an end
			want = want[:3]
		}
		if diff := cmp.Diff(want, p.source); diff != "" || r.Report.DiedSince != 1 || len(s.left()) != 5-len(want) {
			t.Errorf("holdable %t: died since %d, put back (-want +got):\n%s", holdable, r.Report.DiedSince, diff)
		}
	}
}

func TestRedriveLimit(t *testing.T) {
	for _, rate := range []float64{0, 1e6} {
		r, s, p := newRedrive(slices.Concat(lettersFrom("billing", "x"), lettersFrom("orders", numbered(9)...))...)
		r.options.Rate, r.options.Limit = rate, 3
		must.Succeed(t, r.transfer(t.Context(), t.Context()))
		if len(p.source) != 3 || len(s.left()) != 7 || r.Report.PutBack != 3 {
			t.Errorf("rate %v: put back %v, left %v", rate, p.source, s.left())
		}
	}
}

// TestRedriveLeavesTheRest: dead letters that are not redriven are held and keep their position.
func TestRedriveLeavesTheRest(t *testing.T) {
	letters := slices.Concat(lettersFrom("orders", "a", "b"), lettersFrom("billing", "c"), []broker.Delivery{{MessageId: "stranger"}}, lettersFrom("orders", "d"))
	letters[1].Headers["x-rabbitonce-reason"] = "unknown-outcome"
	r, s, p := newRedrive(letters...)
	r.options.Reasons = []string{"rejected"}
	must.Succeed(t, r.transfer(t.Context(), t.Context()))
	slices.Sort(p.source)
	must.Equal(t, "put back", []string{"a", "d"}, p.source)
	if diff := cmp.Diff([]string{"b", "c", "stranger"}, s.left()); diff != "" || len(s.taken) != 3 {
		t.Errorf("left, %d of them held (-want +got):\n%s", len(s.taken), diff)
	}
	if got := r.Report; got.OtherQueues != 2 || got.NotSelected != 1 || got.PutBack != 2 || got.LookedAt != 5 || got.MovedToEnd != 0 {
		t.Errorf("report %+v", got)
	}
}

// TestRedriveMovesWhatItCannotHold: each of these would be lost or too much when it was held. Those behind follow, in order.
func TestRedriveMovesWhatItCannotHold(t *testing.T) {
	often := lettersFrom("billing", "a", "b", "c")
	often[1].Redelivered, often[1].Headers["x-delivery-count"] = true, int64(broker.ReturnsLimit)
	big := lettersFrom("billing", "a", "b", "c")
	big[0].Body, big[1].Body = make([]byte, reader.MaxHeldBytes-10_000), make([]byte, 20_000)
	for name, tt := range map[string]struct {
		letters []broker.Delivery
		moved   []string
	}{
		"that came back often": {often, []string{"b", "c"}},
		"that are big":         {big, []string{"b", "c"}},
		"that are many":        {lettersFrom("billing", numbered(reader.MaxHeld+2)...), []string{fmt.Sprint("0", reader.MaxHeld), fmt.Sprint("0", reader.MaxHeld+1)}},
	} {
		for _, dry := range []bool{false, true} {
			r, s, _ := newRedrive(tt.letters...)
			r.options.DryRun, r.options.Rate = dry, 1e6 // in order
			if dry {
				r.queue.Name = "billing" // all would go back
				if !tt.letters[1].Redelivered {
					tt.moved = nil // a dry run keeps nothing in memory, so it has no limits
				}
			}
			must.Succeed(t, r.transfer(t.Context(), t.Context()))
			if diff := cmp.Diff(tt.moved, s.acked); diff != "" || r.Report.MovedToEnd != len(tt.moved) {
				t.Errorf("letters %s, dry %t: report %+v, moved (-want +got):\n%s", name, dry, r.Report, diff)
			}
			if len(s.left()) != len(tt.letters) {
				t.Errorf("letters %s, dry %t: %d of %d left", name, dry, len(s.left()), len(tt.letters))
			}
		}
	}
}

// TestRedriveHoldsNothingForLong: the broker would close the channel.
func TestRedriveHoldsNothingForLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		letters := slices.Concat(lettersFrom("billing", "a", "b"), lettersFrom("orders", numbered(20)...), lettersFrom("billing", "c"))
		r, s, p := newRedrive(letters...)
		r.options.Rate = 1.0 / 60
		must.Succeed(t, r.transfer(t.Context(), t.Context()))
		var order []string
		for _, d := range s.ready {
			order = append(order, d.MessageId)
		}
		if diff := cmp.Diff([]string{"a", "b", "c"}, order); diff != "" || len(s.taken) > 0 {
			t.Errorf("%d held, at the end of the queue (-want +got):\n%s", len(s.taken), diff)
		}
		must.Equal(t, "put back", numbered(20), p.source)
	})
}

func TestRedriveDryRun(t *testing.T) {
	r, s, p := newRedrive(lettersFrom("orders", "a", "b")...)
	r.options.DryRun = true
	var out strings.Builder
	r.out.Out = &out
	must.Succeed(t, r.transfer(t.Context(), t.Context()))
	listed := regexp.MustCompile(`(?m)\S+$`).FindAllString(out.String(), -1)[1:] // the last column, without its header
	if diff := cmp.Diff([]string{"a", "b"}, listed); diff != "" || len(p.source)+len(s.acked) > 0 || r.Report.PutBack != 2 {
		t.Errorf("put back %v, acknowledged %v, report %+v, listed (-want +got):\n%s", p.source, s.acked, r.Report, diff)
	}
}

// TestRedriveStopsAtTrouble: what is not confirmed stays; what is confirmed is acknowledged.
func TestRedriveStopsAtTrouble(t *testing.T) {
	full := errors.New("the queue is full")
	for _, rate := range []float64{0, 1e6} {
		r, s, p := newRedrive(lettersFrom("orders", numbered(20)...)...)
		r.options.Rate = rate
		p.before = func(_ context.Context, id string) error {
			if id == "00007" {
				return full
			}
			return nil
		}
		err := r.transfer(t.Context(), t.Context())
		if !errors.Is(err, full) || !strings.Contains(err.Error(), "00007") {
			t.Errorf("rate %v: error %v", rate, err)
		}
		sent, acked := slices.Sorted(slices.Values(p.source)), slices.Sorted(slices.Values(s.acked))
		if diff := cmp.Diff(sent, acked); diff != "" || slices.Contains(acked, "00007") {
			t.Errorf("rate %v: acknowledged (-confirmed +acknowledged):\n%s", rate, diff)
		}
		if rate > 0 && len(sent) != 7 || len(s.left())+len(sent) != 20 {
			t.Errorf("rate %v: put back %v, left %v", rate, sent, s.left())
		}
	}
	r, s, _ := newRedrive(lettersFrom("orders", "a")...)
	s.ackFail = full
	if err := r.transfer(t.Context(), t.Context()); !errors.Is(err, full) || !strings.Contains(err.Error(), "both queues") {
		t.Errorf("an acknowledgement that fails: %v", err)
	}
	r, s, _ = newRedrive(lettersFrom("orders", "a")...)
	s.broken = errors.New("connection closed")
	if err := r.transfer(t.Context(), t.Context()); !errors.Is(err, s.broken) {
		t.Errorf("a broker that is gone: %v", err)
	}
}

// TestRedriveInterrupted: the publish in flight is finished, the rest stays, whatever it waited for.
func TestRedriveInterrupted(t *testing.T) {
	for name, rate := range map[string]float64{"in a publish": 0, "in a pause": 1} {
		synctest.Test(t, func(t *testing.T) {
			r, s, p := newRedrive(lettersFrom("orders", numbered(20)...)...)
			r.options.Rate = rate
			p.before = func(context.Context, string) error { time.Sleep(100 * time.Millisecond); return nil }
			ctx, stop := context.WithTimeout(t.Context(), 2550*time.Millisecond)
			if rate == 0 {
				ctx, stop = context.WithTimeout(t.Context(), 150*time.Millisecond)
			}
			defer stop()
			if err := r.transfer(ctx, t.Context()); !errors.Is(err, reader.ErrInterrupted) {
				t.Errorf("%s: error %v", name, err)
			}
			want := map[string]int{"in a publish": 2 * reader.MaxInFlight, "in a pause": 3}[name]
			if len(p.source) != want || len(s.acked) != want || len(s.left()) != 20-want || r.Report.PutBack != want {
				t.Errorf("%s: put back %v, acknowledged %v, left %v", name, p.source, s.acked, s.left())
			}
		})
	}
}

// TestRedriveGivesUpOnAStuckBroker: the end of abortCtx ends an unconfirmed publish, and its dead letter stays.
func TestRedriveGivesUpOnAStuckBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, s, p := newRedrive(lettersFrom("orders", "a", "b")...)
		r.options.Rate = 100
		p.before = func(ctx context.Context, _ string) error { <-ctx.Done(); return context.Cause(ctx) }
		ctx, stop := context.WithTimeout(t.Context(), time.Minute)
		defer stop()
		abortCtx, end := reader.WithGrace(ctx)
		defer end()
		began := time.Now()
		err := r.transfer(ctx, abortCtx)
		if !errors.Is(err, reader.ErrInterrupted) || time.Since(began) != time.Minute+reader.InterruptGrace {
			t.Errorf("error %v after %v", err, time.Since(began))
		}
		must.Equal(t, "left", []string{"a", "b"}, s.left())
	})
}

// TestRedriveDeletes what was asked for and nothing else, and publishes nothing.
func TestRedriveDeletes(t *testing.T) {
	letters := lettersFrom("orders", "a", "b", "c", "b")
	letters[3].Body = []byte("came after the survey")
	r, s, p := newRedrive(letters...)
	r.options.IDs, r.options.Delete, r.Report.isDeletion = []string{"b"}, true, true
	r.bodies.add(republish.DeadLetter{ID: "b", Delivery: &letters[1]}.Replaced(&letters[1]))
	must.Succeed(t, r.transfer(t.Context(), t.Context()))
	var text strings.Builder
	r.Report.writeText(&text, "")
	if len(p.source) > 0 || len(s.left()) != 3 || s.taken[2].Body != nil || !strings.Contains(text.String(), "\ndeleted: 1 (") {
		t.Errorf("published %v, left %v:\n%s", p.source, s.left(), &text)
	}
	must.Contain(t, fmt.Sprint((&Options{Delete: true}).Validate(answer.OnCommandLine)), "--id")
	must.Contain(t, fmt.Sprint((&Options{Body: "16367"}).Validate(answer.OnCommandLine)), "--body")
}

func TestSelection(t *testing.T) {
	for name, tt := range map[string]struct {
		queue       string
		options     Options
		putBack     []string
		otherQueues int
	}{
		"all":           {"orders", Options{}, []string{"", "a", "b"}, 2},
		"a reason":      {"orders", Options{Reasons: []string{"max-age", "rejected"}}, []string{"a"}, 2},
		"IDs":           {"orders", Options{IDs: []string{"b", "c"}}, []string{"b"}, 2},
		"both":          {"orders", Options{IDs: []string{"b"}, Reasons: []string{"rejected"}}, nil, 2},
		"another queue": {"billing", Options{}, []string{"c"}, 4},
	} {
		letters := slices.Concat(lettersFrom("orders", "a", "b", ""), lettersFrom("billing", "c"), []broker.Delivery{{MessageId: "b"}})
		letters[1].Headers["x-rabbitonce-reason"] = "unknown-outcome"
		letters[2].Headers["x-rabbitonce-reason"] = "missing-id"
		r, _, p := newRedrive(letters...)
		r.queue.Name, r.options = tt.queue, tt.options
		must.Succeed(t, r.transfer(t.Context(), t.Context()))
		slices.Sort(p.source)
		if diff := cmp.Diff(tt.putBack, p.source); diff != "" || r.Report.OtherQueues != tt.otherQueues {
			t.Errorf("%s: %d from other queues, put back (-want +got):\n%s", name, r.Report.OtherQueues, diff)
		}
	}
}

func TestAFailedDeletionDoesNotClaimASecondQueue(t *testing.T) {
	r, s, _ := newRedrive(lettersFrom("orders", "a")...)
	r.options.Delete = true
	r.bodies.add(republish.ReadDeadLetter(&s.ready[0], republish.Identifier(r.queue.Dedup)))
	s.ackFail = errors.New("closed")

	problem := fmt.Sprint(r.transfer(t.Context(), t.Context()))
	must.Contain(t, problem, "may still be in its queue")
	must.Omit(t, problem, "both queues")
}
