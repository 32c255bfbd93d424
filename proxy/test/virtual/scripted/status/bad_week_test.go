package status

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"rabbitonce/proxy/status"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestADatabaseRestartDoesNotBlameTheConfirmingText(t *testing.T) {
	saved := world.Always(world.Reply{Status: http.StatusOK, Body: "order saved"})
	refused := world.Always(world.Reply{Status: http.StatusOK, Body: "SQLSTATE[08006]"})

	world.Run(t, world.Options{Environ: []string{"FORWARD_DONE_TEXT=order saved"}}, func(t *testing.T, w *world.World) {
		w.Handle(saved)
		r := w.Start("first")
		story.PublishThenWait(w, time.Minute, world.IDs("before", 30)...)

		w.Handle(refused)
		story.PublishThenWait(w, 20*time.Second, world.IDs("during", 25)...)
		for _, name := range []string{"unlisted-2xx", "brake"} {
			must.Contain(t, story.ShownNotice(r, name).Remedy.String(), "Earlier messages have succeeded")
		}
		must.Omit(t, story.StatusPageOf(r), "set FORWARD_DONE_TEXT")

		w.Handle(saved)
		story.PublishThenWait(w, 2*time.Minute, world.IDs("after", 30)...)
		must.Contain(t, story.StatusPageOf(r), "<h1>Dead letters are waiting</h1>")

		w.Handle(refused)
		story.PublishThenWait(w, time.Second, "much-later")
		w.WantDuration("the age of the new notice", time.Since(story.ShownNotice(r, "unlisted-2xx").Since), "0s..1s")
	})
}

func TestRequestsOfALostReplicaAreNoFailuresOfItsSuccessor(t *testing.T) {
	options := world.Options{Environ: []string{world.SharedStore, "FORWARD_CONCURRENCY=12"}}

	world.Run(t, options, func(t *testing.T, w *world.World) {
		killed := w.Start("killed")
		story.PublishThenWait(w, time.Minute, world.IDs("before", 30)...)

		w.Handle(world.Always(world.Reply{Hang: true}))
		story.PublishThenWait(w, time.Second, world.IDs("cut", 12)...)
		killed.Kill()

		r := w.Start("second")
		for range 30 {
			time.Sleep(5 * time.Second)
			must.Omit(t, story.NoticesFrom(r, status.SeverityWarning), "most requests fail")
		}
		w.Want("requests", len(w.Requests()), 42)
		w.Want("unknown outcomes", r.Status().Queues[0].Counts["unknown"], uint64(12))
	})
}

func TestAnAnswerThatWasNotRecordedIsNotCalledACrash(t *testing.T) {
	for name, lose := range map[string]func(*world.World, *world.Replica){
		"a kill": func(_ *world.World, r *world.Replica) { r.Kill() },
		"a clean stop without the store": func(w *world.World, r *world.Replica) {
			w.SetStoreDown(true)
			r.Stop()
			w.SetStoreDown(false)
		},
	} {
		world.RunCase(t, name, world.Options{Environ: []string{world.SharedStore}}, func(t *testing.T, w *world.World) {
			w.Script("order", world.Reply{Delay: 5 * time.Second, Status: http.StatusInternalServerError})
			first := w.Start("first")
			w.Publish("order")
			w.AwaitRequest("order", 1)
			lose(w, first)

			w.Start("second")
			time.Sleep(3 * time.Minute)

			deadLetterLine := fmt.Sprint(w.Logged("dead letter", "reason=unknown-outcome"))
			for _, screen := range []string{w.Command("dead-letters", world.Queue).Stdout, deadLetterLine} {
				must.Contain(t, screen, "no answer was recorded")
				must.Omit(t, screen, "crashed", "is gone")
			}
		})
	}
}

func TestAStopSaysThatRequestsAreCutOffOnlyIfSomeAreInFlight(t *testing.T) {
	const cutOff = "SHUTDOWN_GRACE is almost over"

	for name, c := range map[string]struct {
		reply world.Reply
		lines int
	}{
		"answered":   {world.Reply{Delay: 2 * time.Second}, 0},
		"unanswered": {world.Reply{Hang: true}, 1},
	} {
		world.RunCase(t, name, world.Options{Environ: []string{"SHUTDOWN_GRACE=20s"}}, func(_ *testing.T, w *world.World) {
			w.Script("order", c.reply)
			r := w.Start("first")
			w.Publish("order")
			w.AwaitRequest("order", 1)

			w.SetStoreDown(true)
			r.Stop()
			w.WantLogged(c.lines, cutOff)
		})
	}
}

func TestThePageLeavesTheStepForAnUnknownOutcomeToItsDeadLetter(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Script("order", world.Reply{Drop: true})
		r := w.Start("first")
		story.PublishThenWait(w, 2*time.Minute, "order")

		page := story.StatusPageOf(r)
		must.Contain(t, page, "The service may have done the work", "rabbitonce dead-letters orders")
		must.Omit(t, page, "retry it", "one query", "look in the service for")
	})
}
