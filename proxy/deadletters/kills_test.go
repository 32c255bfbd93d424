package deadletters_test

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/deadletters"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/world"
)

// interruptible is an action on three dead letters, and what holds once it has run to its end.
type interruptible struct {
	reason string
	run    func(ctx context.Context, o operator, names letter.Names, backup *memoryBackup) error
	want   func(w *world.World, saved string)
}

func editAll(ctx context.Context, o operator, names letter.Names, _ *memoryBackup) (err error) {
	for name := range names {
		if _, editErr := o.Edit(ctx, name, deadletters.Correction{Body: []byte("new"), Confirmed: true}, nil); editErr != nil {
			err = editErr
		}
	}
	return err
}

func wantProcessed(bodies ...string) func(*world.World, string) {
	return func(w *world.World, _ string) {
		var got []string
		for _, r := range w.Requests() {
			got = append(got, r.Body)
		}
		w.Want("requests", slices.Sorted(slices.Values(got)), bodies)
	}
}

var interruptibles = map[string]interruptible{
	"retry": {"rejected", func(ctx context.Context, o operator, names letter.Names, _ *memoryBackup) error {
		_, err := o.Retry(ctx, names, 0, nil)
		return err
	}, wantProcessed("body of a-0", "body of a-1", "body of a-2")},
	"edit":          {"rejected", editAll, wantProcessed("new", "new", "new")},
	"edit conflict": {"conflict", editAll, wantProcessed("new", "new", "new")},
	"done": {"unknown-outcome", func(ctx context.Context, o operator, names letter.Names, _ *memoryBackup) error {
		_, err := o.MarkDone(ctx, names, nil, nil)
		return err
	}, func(w *world.World, _ string) {
		for _, id := range world.IDs("a", 3) {
			w.WantRecord(id, dedup.StateDone)
		}
	}},
	"discard": {"rejected", func(ctx context.Context, o operator, names letter.Names, backup *memoryBackup) error {
		_, err := o.Discard(ctx, names, backup, nil)
		return err
	}, func(w *world.World, saved string) { w.WantText("the backups", saved, world.IDs("body of a", 3)...) }},
}

// doomed is an operator whose host is killed at one moment: just before or just after one of its gets, publishes and acks.
type doomed struct {
	operator
	ctx  context.Context
	left atomic.Int32 // moments until then
	kill func()
}

type doomedConn struct {
	net.Conn
	of *doomed
}

func (c doomedConn) Write(b []byte) (int, error) {
	const methodFrame, basicClass = 1, 60
	if len(b) < 9 || b[0] != methodFrame || b[8] != basicClass {
		return c.Conn.Write(b)
	}
	if c.of.left.Add(-1) == 0 {
		c.of.kill()
	}
	if c.of.left.Add(-1) == 0 {
		time.AfterFunc(150*time.Microsecond, c.of.kill) // the broker has it, and its reply is on the way
	}
	return c.Conn.Write(b)
}

// atEachMoment runs a world for each moment of an action, until the action ends before it is killed.
func atEachMoment(t *testing.T, test func(t *testing.T, w *world.World, first *doomed)) {
	moment := int32(0)
	for killed := true; killed && !t.Failed(); {
		moment++
		world.RunSerially(t, world.Options{}, func(t *testing.T, w *world.World) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			first, cfg := &doomed{ctx: ctx, kill: func() { w.Net.Kill("first"); cancel() }}, w.Config("first")
			first.left.Store(moment)
			cfg.SetBrokerDialer(func(ctx context.Context, address string, _ time.Duration) (net.Conn, error) {
				conn, err := w.Net.Dial(ctx, "first", address)
				if err != nil {
					return nil, err
				}
				return doomedConn{conn, first}, nil
			})
			first.operator = operatorWith(t, w, cfg)
			test(t, w, first)
			killed = ctx.Err() != nil
		})
	}
	if moment < 5 || t.Failed() {
		t.Errorf("ended at moment %d", moment)
	}
}

func TestKilledActionLosesNothingAndDoublesNothing(t *testing.T) {
	for name, action := range interruptibles {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			atEachMoment(t, func(t *testing.T, w *world.World, first *doomed) {
				fill(w, "quorum", 3, action.reason)
				second, backups := newOperator(t, w, "second"), [2]memoryBackup{}
				_ = action.run(first.ctx, first.operator, second.names(), &backups[0])
				w.Start("replica")
				w.Until(time.Minute)
				must.Succeed(t, action.run(t.Context(), second, second.names(), &backups[1]))
				w.Until(2 * time.Minute)
				action.want(w, backups[0].synced+backups[1].synced)
				w.WantFinished()
			})
		})
	}
}

func TestKilledImportCanBeRepeated(t *testing.T) {
	atEachMoment(t, func(t *testing.T, w *world.World, first *doomed) {
		fill(w, "quorum", 3, "")
		second, backup := newOperator(t, w, "second"), new(memoryBackup)
		before := second.list()
		_, err := second.Discard(t.Context(), second.names(), backup, nil)
		must.Succeed(t, err)
		_, _ = first.Import(first.ctx, strings.NewReader(backup.synced), nil)
		w.Until(time.Minute)
		_, err = second.Import(t.Context(), strings.NewReader(backup.synced), nil)
		w.Want("the list", []any{second.list(), err}, []any{before, nil})
	})
}

// A kill does not show an ack that precedes the confirm, because the fake broker takes every publish that reaches it.
func TestDeadLetterStaysWithoutAConfirm(t *testing.T) {
	for _, name := range []string{"retry", "edit", "edit conflict"} {
		options := world.Options{Arguments: map[string]any{"x-queue-type": "classic", "x-max-length": int64(0), "x-overflow": "reject-publish"}}
		world.RunCase(t, name, options, func(t *testing.T, w *world.World) {
			action := interruptibles[name]
			fill(w, "quorum", 3, action.reason)
			o := newOperator(t, w, "operator")
			w.WantText("the error", fmt.Sprint(action.run(t.Context(), o, o.names(), nil)), "stays where it is")
			w.WantQueue(world.DeadLetterQueue, 3, 0)
			w.Want("the log", o.log.String(), "")
		})
	}
}

func TestTwoOperatorsAtOnce(t *testing.T) {
	for name, action := range interruptibles {
		for _, kind := range []string{"quorum", "classic"} {
			world.RunCase(t, name+" "+kind, world.Options{}, func(t *testing.T, w *world.World) {
				fill(w, kind, 3, action.reason)
				w.Start("replica")
				operators, backups := []operator{newOperator(t, w, "first"), newOperator(t, w, "second")}, [3]memoryBackup{}
				names := operators[0].names()
				var both sync.WaitGroup
				for i, o := range operators {
					both.Go(func() { _ = action.run(t.Context(), o, names, &backups[i]) }) // each misses what the other has
				}
				both.Wait()
				must.Succeed(t, action.run(t.Context(), operators[0], operators[0].names(), &backups[2]))
				w.Until(time.Minute)
				action.want(w, backups[0].synced+backups[1].synced+backups[2].synced)
				w.WantFinished()
			})
		}
	}
}
