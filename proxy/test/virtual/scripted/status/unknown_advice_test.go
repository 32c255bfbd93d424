package status

import (
	"net/http"
	"testing"
	"time"

	"rabbitonce/proxy/status"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestTimeoutsInLineAdviseALowerConcurrency(t *testing.T) {
	options := world.Options{Environ: []string{world.SharedStore, "QUEUES=a,b,c,d,other", "QUEUE_OTHER_FORWARD_URL=http://other:80/"}}

	start := func(w *world.World, settings ...string) {
		w.ServeServiceAt("other:80")
		story.ServeWithOneWorker(w, 5*time.Second)
		for _, queue := range []string{"a", "b", "c", "d"} {
			for _, id := range world.IDs(queue, 10) {
				w.PublishTo(queue, world.Message(id))
			}
		}
		w.Start("first", settings...)
	}

	world.RunCase(t, "by default", options, func(t *testing.T, w *world.World) {
		start(w)
		w.Until(3 * time.Minute)

		must.Contain(t, w.Logged("dead letter", "reason=unknown-outcome")[0].String(), "too few workers, lower FORWARD_CONCURRENCY")
		must.Contain(t, w.Command("dead-letters", "export", "a").Stdout, "too few workers, lower FORWARD_CONCURRENCY")
	})

	world.RunCase(t, "as advised", options, func(_ *testing.T, w *world.World) {
		start(w, "FORWARD_CONCURRENCY=1")
		w.Until(4 * time.Minute)

		w.Want("requests", len(w.Requests()), 40)
		w.WantLogged(0, "", "reason=unknown-outcome")
	})
}

func TestEveryNoticeOfTimeoutsNamesTheWorkers(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Hang: true}))
		r := w.Start("first")
		w.Publish(world.IDs("order", 40)...)

		for _, name := range []string{"hanging", "brake"} {
			for story.ShownNotice(r, name).Severity < status.SeverityWarning && w.Elapsed() < 10*time.Minute {
				time.Sleep(5 * time.Second)
			}

			remedy := story.ShownNotice(r, name).Remedy
			must.Contain(t, remedy.String(), "a lock", "too few workers for the 4 requests")
			must.Omit(t, remedy.String(), "aise FORWARD_CONCURRENCY", "FORWARD_HEALTH_PATH")
		}
	})
}

func TestARequestThatASilentStoreCutOffAdvisesALongerLease(t *testing.T) {
	play := func(w *world.World, settings ...string) status.Notice {
		w.Handle(world.Always(world.Reply{Delay: 30 * time.Second}))
		r := w.Start("first", settings...)
		w.Publish("a", "b", "c", "d")

		w.Until(9 * time.Second)
		w.SetStoreDown(true)
		w.Until(29 * time.Second)
		w.SetStoreDown(false)

		w.Until(5 * time.Minute)
		return story.ShownNotice(r, "dead-letters")
	}

	world.RunCase(t, "with a short lease", world.Options{}, func(t *testing.T, w *world.World) {
		notice := play(w, "DEDUP_LEASE=30s")

		must.Contain(t, w.Logged("the brake is on")[0].String(), "DEDUP_LEASE=65s")
		must.Omit(t, w.Logged("the brake is on")[0].String(), "FORWARD_CONCURRENCY")
		w.Want("the notice", notice.What, status.DeadLettersWait)
	})

	world.RunCase(t, "as advised", world.Options{}, func(_ *testing.T, w *world.World) {
		w.Want("the notice", play(w, "DEDUP_LEASE=65s").What, "")
		w.WantOnce("a", "b", "c", "d")
	})
}

// A replica cannot tell which of its dead letters an operator has settled, so only the command names causes.
func TestTheNoticeOfDeadLettersNamesNoCauseOfSettledOnes(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{world.SharedStore}}, func(t *testing.T, w *world.World) {
		w.Script("invalid", world.Reply{Status: http.StatusUnprocessableEntity})
		w.Script("slow", world.Reply{Hang: true})
		r := w.Start("first")
		story.PublishThenWait(w, 2*time.Minute, "invalid", "slow")

		w.Want("exit code", w.Command("dead-letters", "done", world.Queue, "--id", "slow", "--yes").Code, 0)
		w.Until(5 * time.Minute)

		w.Want("the remedy", story.ShownNotice(r, "dead-letters").Remedy, status.DeadLetterRemedy)
		must.Contain(t, w.Command("dead-letters", world.Queue).Stdout, "1 dead letter(s)", "rejected")
	})
}

func TestADeadLetterWithoutAnAnswerNamesItsCause(t *testing.T) {
	options := world.Options{Environ: []string{world.SharedStore}}
	causes := func(w *world.World) string { return w.Command("dead-letters", world.Queue).Stdout }

	world.RunCase(t, "a silent job", options, func(t *testing.T, w *world.World) {
		w.Handle(world.AcceptFirst)
		w.Start("first", "FORWARD_WORK_MAX=1h", "FORWARD_SILENCE=10s")
		w.Publish("order")
		w.Until(3 * time.Minute)

		must.Contain(t, causes(w), "its job fell silent")
	})

	world.RunCase(t, "a duplicate", options, func(t *testing.T, w *world.World) {
		w.Script("order", world.Reply{Drop: true})
		w.Start("first")
		w.Publish("order")
		w.Until(2 * time.Minute)
		must.Contain(t, causes(w), "the connection closed without a complete answer")

		w.Command("dead-letters", "discard", world.Queue, "--all", "--yes") // beside it, the duplicate would count as a copy
		w.Publish("order")
		w.Until(3 * time.Minute)

		must.Contain(t, causes(w), "an earlier request with this ID has an unknown outcome")
	})
}

func TestAChosenRetryRaisesNoNoticeOfItsRepeats(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{world.RetryUnknown}}, func(_ *testing.T, w *world.World) {
		w.Script("order", world.Reply{Hang: true}, world.Reply{Drop: true}, world.Reply{})
		killed := w.Start("killed")
		w.Publish("order")
		w.AwaitRequest("order", 1)
		killed.Kill()

		r := w.Start("second")
		w.Until(5 * time.Minute)

		w.Want("requests", len(w.Requests()), 3)
		w.Want("notices", len(story.NoticesOnThePage(r)), 0)
	})
}
