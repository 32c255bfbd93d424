package claims

import (
	"net/http"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/world"
)

const takeoverWarning = "the outcome of a request is unknown: no answer was recorded before its claim expired"

func TestATakeoverIsReportedOnce(t *testing.T) {
	withLookup := []string{"FORWARD_ON_UNKNOWN=lookup", "FORWARD_LOOKUP_URL=" + world.LookupURL}
	inconclusive := world.Reply{Status: http.StatusInternalServerError}

	for name, tc := range map[string]struct {
		settings []string
		lookups  []world.Reply
		repeat   world.Reply
		next     string
		isBlind  bool
	}{
		"repeated":              {next: "post", isBlind: true},
		"repeated and rejected": {repeat: world.Reply{Status: http.StatusUnprocessableEntity}, next: "post", isBlind: true},
		"repeated and failed":   {repeat: world.Reply{Status: http.StatusInternalServerError}, next: "post", isBlind: true},
		"dead-lettered":         {settings: []string{"FORWARD_ON_UNKNOWN=deadletter"}, next: "dead-letter"},
		"found not done":        {settings: withLookup, lookups: []world.Reply{{Status: http.StatusNotFound}}, next: "post"},
		"found done at last":    {settings: withLookup, lookups: []world.Reply{inconclusive, inconclusive, {}}, next: "succeed"},
	} {
		world.RunCase(t, name, world.Options{}.With(world.RetryUnknown), func(_ *testing.T, w *world.World) {
			w.Script("order", world.Reply{Hang: true}, tc.repeat, world.Reply{})
			if tc.lookups != nil {
				w.ScriptLookup("order", tc.lookups...)
			}

			killed := w.Start("killed", tc.settings...)
			w.Publish("order", "order")
			w.AwaitRequest("order", 1)
			killed.Kill()

			replicas := []*world.Replica{w.Start("second", tc.settings...), w.Start("third", tc.settings...)}
			time.Sleep(5 * time.Minute)

			w.WantLogged(1, takeoverWarning)
			w.WantLogged(1, takeoverWarning, "level=WARN", "id=order", "attempt=1", "next="+tc.next)
			w.Want("the reports", takeoversOf(replicas), takeoverReports{Metric: 1, Unknown: 1, Repeated: tc.isBlind})
		})
	}
}

func TestObserveModeReportsItsRepeatAfterACrash(t *testing.T) {
	options := world.Options{Environ: []string{"DEDUP_MODE=observe"}}

	world.RunCase(t, "the default policy", options, func(_ *testing.T, w *world.World) {
		w.Script("order", world.Reply{Hang: true}, world.Reply{})
		killed := w.Start("killed")

		message := world.Message("order")
		message.Type = "paid" // a message with a kind waits for the end of the killed replica's claim
		w.PublishTo(world.Queue, message)
		w.AwaitRequest("order", 1)
		killed.Kill()

		second := w.Start("second")
		time.Sleep(5 * time.Minute)

		w.WantLogged(1, takeoverWarning, "level=WARN", "id=order", "next=post")
		w.Want("the reports", takeoversOf([]*world.Replica{second}), takeoverReports{Metric: 1, Unknown: 1, Repeated: true})
	})
}

func TestEachRepeatOfACrashLoopIsReportedBeforeItsAnswer(t *testing.T) {
	for name, settings := range map[string][]string{"single": nil, "batches": {"FORWARD_BATCH=10"}} {
		world.RunCase(t, name, world.Options{Environ: settings}.With(world.RetryUnknown), func(_ *testing.T, w *world.World) {
			w.Handle(world.Always(world.Reply{Hang: true}))
			replica := w.Start("first")
			w.Publish("order")
			time.Sleep(5 * time.Second)

			for earlier, next := range []string{"second", "third"} {
				replica.Kill()
				replica = w.Start(next)
				time.Sleep(70 * time.Second) // the claim has expired, and the repeat has not timed out

				w.Want("requests", len(w.Requests()), earlier+2)
				w.WantLogged(earlier+1, takeoverWarning, "id=order", "next=post")
				w.Want("the reports", takeoversOf([]*world.Replica{replica}), takeoverReports{Metric: 1, Unknown: 1, Repeated: true})
			}
			replica.Kill()
		})
	}
}

func TestACleanDeployReportsNoTakeover(t *testing.T) {
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Delay: 3 * time.Second}))
		ids := world.IDs("order", 40)

		old := w.Start("old")
		w.Publish(ids...)
		time.Sleep(5 * time.Second)

		replacement := w.Start("new")
		old.Stop()
		time.Sleep(3 * time.Minute)

		w.WantOnce(ids...)
		w.WantLogged(0, takeoverWarning)
		w.Want("the reports", takeoversOf([]*world.Replica{replacement}), takeoverReports{})
	})
}

// takeoverReports is what the metrics and /status of some replicas say together.
type takeoverReports struct {
	Metric   float64
	Unknown  uint64
	Repeated bool // last_repeat_after_takeover is set
}

func takeoversOf(replicas []*world.Replica) (all takeoverReports) {
	for _, r := range replicas {
		all.Metric += r.Metric("rabbitonce_takeovers_total")
		all.Unknown += r.Status().Queues[0].Counts["unknown"]

		if r.Status().Queues[0].LastRepeatAfterTakeover != nil {
			all.Repeated = true
		}
	}
	return all
}
