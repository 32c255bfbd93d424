package status

import (
	"testing"
	"time"

	"rabbitonce/proxy/status"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

const greenHeadline = `"top"><span class="mark ok`

// startWithDuplicateOnThePeer starts two replicas, whose service gives this reply from 2m on. One then sends a request,
// and both get duplicates of it.
func startWithDuplicateOnThePeer(t *testing.T, w *world.World, reply world.Reply) []*world.Replica {
	replicas := []*world.Replica{w.Start("first"), w.Start("second")}
	for _, r := range replicas {
		t.Cleanup(r.History.Start()) // or the last minute never ends
	}

	w.Until(time.Second)
	w.Publish(world.IDs("before", 40)...)
	w.Until(2 * time.Minute)

	w.Handle(world.Always(reply))
	story.PublishThenWait(w, time.Second, "a")
	story.PublishThenWait(w, time.Second, "a", "a")
	return replicas
}

// Until its first timeout, a lock looks like slow work.
func TestALockIsTheHeadlineFromItsFirstTimeoutOn(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{world.SharedStore}}, func(t *testing.T, w *world.World) {
		replicas := startWithDuplicateOnThePeer(t, w, world.Reply{Hang: true})
		w.Publish(world.IDs("order", 40)...)

		w.Until(2*time.Minute + 58*time.Second)
		for _, r := range replicas {
			must.Contain(t, story.StatusPageOf(r), greenHeadline, "behind long requests")
		}

		w.Until(3*time.Minute + 3*time.Second)
		for range 25 {
			for _, r := range replicas {
				must.Contain(t, story.StatusPageOf(r), "<h1>The service of orders accepts requests but does not answer them")
			}
			time.Sleep(4 * time.Second)
		}
	})
}

func TestADuplicateBehindSlowWorkIsNoWarning(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{world.SharedStore}}, func(t *testing.T, w *world.World) {
		replicas := startWithDuplicateOnThePeer(t, w, world.Reply{Delay: 50 * time.Second})

		for range 40 {
			time.Sleep(4 * time.Second)
			for _, r := range replicas {
				must.Contain(t, story.StatusPageOf(r), greenHeadline)
			}
		}
		w.Want("requests", len(w.Requests("a")), 1)
	})
}

// Until its claim expires, the request of a killed replica looks like one that is running.
func TestTheSurvivorWarnsWhenAKilledReplicasClaimHasExpired(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{world.SharedStore}}, func(t *testing.T, w *world.World) {
		w.Script("cut", world.Reply{Hang: true})
		killed := w.Start("killed")
		story.PublishThenWait(w, time.Second, "cut")
		r := w.Start("second")
		killed.Kill()

		for _, id := range world.IDs("order", 8) {
			story.PublishThenWait(w, 5*time.Second, id)
		}
		must.Contain(t, story.StatusPageOf(r), greenHeadline, ">silent<")

		w.Until(90 * time.Second)
		must.Contain(t, story.NoticesFrom(r, status.SeverityWarning), "dead letters are waiting")
	})
}

func TestALongWaitForAKilledReplicasLeaseIsAWarning(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{world.SharedStore, "DEDUP_LEASE=10m"}}, func(t *testing.T, w *world.World) {
		w.Script("cut", world.Reply{Hang: true})
		killed := w.Start("killed")
		story.PublishThenWait(w, time.Second, "cut")
		killed.Kill()

		r := w.Start("second")
		t.Cleanup(r.History.Start())
		time.Sleep(2 * time.Minute)
		must.Contain(t, story.NoticesFrom(r, status.SeverityWarning), "messages wait for their next attempt")
	})
}

func TestTheListExplainsWhyThePageCountsMoreDeadLetters(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{world.SharedStore}}, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Drop: true}))
		r := w.Start("first")
		story.PublishThenWait(w, 2*time.Minute, "a", "b")
		must.Omit(t, w.Command("dead-letters", "list", world.Queue).Stdout, "status page")

		story.PublishThenWait(w, 2*time.Minute, "a")
		must.Contain(t, story.StatusPageOf(r), "3 dead letters are waiting")
		for _, action := range []string{"groups", "list"} {
			must.Contain(t, w.Command("dead-letters", action, world.Queue).Stdout,
				"2 dead letter(s) of orders in orders.dead\nThe status page and RabbitMQ also count copies, of which these have 1.\n")
		}
	})
}
