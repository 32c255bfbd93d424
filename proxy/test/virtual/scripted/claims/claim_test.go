package claims

import (
	"context"
	"net"
	"testing"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/test/kit/world"
)

func countClaimed(w *world.World, ids []string) (n int) {
	for _, id := range ids {
		if w.Record(id).State == dedup.StateProcessing {
			n++
		}
	}
	return n
}

// Where unknown outcomes are dead-lettered, a kill would turn each claim made ahead into a dead letter.
func TestClaimsMadeAheadWaitAndAreReleasedUnused(t *testing.T) {
	for onUnknown, claimed := range map[string]int{"retry": 7, "deadletter": 5} {
		world.RunCase(t, onUnknown, world.Options{}, func(_ *testing.T, w *world.World) {
			ids := world.IDs("m", 8)
			w.Handle(world.Always(world.Reply{Delay: 10 * time.Second}))
			w.Publish(ids...)
			r := w.Start("first", "FORWARD_CONCURRENCY=4", "FORWARD_BRAKE_AFTER=0", "FORWARD_ON_UNKNOWN="+onUnknown)
			w.Until(time.Second)
			w.Want("claims", countClaimed(w, ids), claimed)
			r.WantMetric("rabbitonce_posts_in_flight", 4)
			r.WantMetric("rabbitonce_waiting", 4)
			r.Terminate()
			w.Until(2 * time.Second)
			w.Want("claims during the drain", countClaimed(w, ids), 4)
			r.Wait()
			w.Want("requests", len(w.Requests()), 4)
			w.WantQueue(world.Queue, 4, 0)
		})
	}
}

func TestARequestNeverOutlastsTheDeadlineOfAClaimThatWaited(t *testing.T) {
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Delay: 5 * time.Second}))
		w.Start("first", "FORWARD_CONCURRENCY=2", "FORWARD_TIMEOUT=20s")
		w.Publish("a", "b")
		w.Until(time.Second)
		w.Publish("late")
		w.Until(2 * time.Second)
		w.WantRecord("late", dedup.StateProcessing)
		w.Until(6 * time.Second)
		w.WantRequests("a #1 200", "b #1 200", "late #1 open @5s")
		w.WantDuration("the deadline on record", w.Record("late").Deadline.Sub(w.Began), "26s")
	})
}

func TestTheBrakeHoldsBackAMessageThatIsClaimedAlready(t *testing.T) {
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		w.Start("first", "FORWARD_CONCURRENCY=4", "FORWARD_BRAKE_AFTER=1")
		w.Publish("good")
		w.Until(time.Second)
		ids := world.IDs("bad", 5)
		w.Handle(world.Always(world.Reply{Delay: time.Second, Status: 504}))
		w.Publish(ids...)
		w.Until(1500 * time.Millisecond)
		w.Want("claims", countClaimed(w, ids), 5)
		w.Until(10 * time.Second)
		w.Want("claims under the brake", countClaimed(w, ids), 0)
		w.Want("requests", len(w.Requests(ids...)), 4)
	})
}

// The deadline on record allows one second between a claim and its request. The repeated claim allows more.
func TestAClaimWhoseReplyIsLateIsMadeAgain(t *testing.T) {
	// The pause is read at even seconds. Both claims start between two readings, so neither waits behind one.
	const publishAt = 500 * time.Millisecond
	for reply, want := range map[time.Duration]string{999 * time.Millisecond: "a #1 200 @1499ms", 1001 * time.Millisecond: "a #1 200 @2502ms"} {
		world.RunCase(t, reply.String(), world.Options{}, func(_ *testing.T, w *world.World) {
			slowFor3Seconds := func(_ context.Context, trip func()) error {
				if trip(); w.Elapsed() >= publishAt && w.Elapsed() < publishAt+3*time.Second {
					time.Sleep(reply)
				}
				return nil
			}
			w.StartAdjusted("first", func(cfg *config.Config) {
				cfg.Dedup.Memory = func() *dedup.Memory { return w.Store.By(slowFor3Seconds) }
			})
			w.Until(publishAt)
			w.Publish("a")
			w.Until(time.Minute)
			w.WantRequests(want)
		})
	}
}

func TestNoRequestBeginsInTheLastTenthOfALease(t *testing.T) {
	for connecting, want := range map[time.Duration]int{26 * time.Second: 1, 27500 * time.Millisecond: 0} {
		world.RunCase(t, connecting.String(), world.Options{}, func(_ *testing.T, w *world.World) {
			w.StartAdjusted("first", func(cfg *config.Config) {
				dial := cfg.Queues[0].Forward.Dial
				cfg.Queues[0].Forward.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
					conn, err := dial(ctx, network, address)
					if w.Record("a").State == dedup.StateProcessing {
						w.SetStoreDown(true)
						time.Sleep(connecting)
					}
					return conn, err
				}
			}, "DEDUP_LEASE=30s", "FORWARD_TIMEOUT=1m")
			w.Publish("a")
			w.Until(time.Minute)
			w.Want("requests", len(w.Requests()), want)
		})
	}
}
