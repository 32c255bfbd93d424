package backlog

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"rabbitonce/proxy/config"
)

// slowReplicas is a list in a slow store. The other replica holds messages, and settles none.
type slowReplicas struct {
	readErr error
	shares  int
}

func (r *slowReplicas) ShareWork(context.Context, Work, bool) error {
	r.shares++
	return nil
}

func (r *slowReplicas) Compare(ctx context.Context) (Comparison, error) {
	<-ctx.Done()
	return Comparison{}, ctx.Err()
}

func (r *slowReplicas) ReadPeers(context.Context, int) (Peers, error) {
	return Peers{Work: Work{HoldsMessages: true}}, r.readErr
}

func newTestWatch(replicas Replicas, own *Activity) *Watch {
	return NewWatch(Options{
		Queue:    &config.Queue{Name: "orders"},
		Log:      slog.New(slog.DiscardHandler),
		Replicas: replicas,
		Activity: func() Activity { return *own },
	})
}

func TestMovementCountsWhileTheOtherReplicasCannotBeRead(t *testing.T) {
	cases := map[string]struct {
		holdsMessages bool
		settled       uint64
		fall          int
		wantStall     bool
	}{
		"this replica settles a message": {holdsMessages: true, settled: 1},
		"a standby sees the count fall":  {fall: 1},
		"messages expire":                {holdsMessages: true, fall: 1, wantStall: true},
		"nothing moves":                  {wantStall: true},
	}

	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				replicas := &slowReplicas{}
				own := Activity{HoldsMessages: c.holdsMessages}
				watch := newTestWatch(replicas, &own)

				ready := 10
				runFor := func(span time.Duration) {
					for range span / RoundInterval {
						time.Sleep(RoundInterval)
						watch.NoteCount(ready, 1)
						watch.round(t.Context(), false)
					}
				}
				runFor(8 * time.Minute)

				replicas.readErr = context.DeadlineExceeded
				own.Settled += c.settled
				ready -= c.fall
				runFor(time.Minute)

				replicas.readErr = nil
				runFor(8 * time.Minute)

				if got := watch.Report().NotMoving; got != c.wantStall {
					t.Errorf("NotMoving = %v, want %v", got, c.wantStall)
				}
			})
		})
	}
}
