package claims

import (
	"testing"
	"time"

	"rabbitonce/proxy/deadletters/redrive"
	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestUnknownOutcomeOutlivesItsRecord(t *testing.T) {
	const warning = "the record of a retried message is gone: duplicates of finished messages may be processed again"

	for name, c := range map[string]struct {
		environ       []string
		first, lookup int
		want          []string
		warnings      int
	}{
		"every repeat is flagged": {
			environ: []string{world.RetryUnknown}, first: 504, warnings: 1,
			want: []string{"a #1 504", "a #1 flagged 401", "a #2 flagged 200"},
		},
		"a failure is not flagged": {
			first: 401,
			want:  []string{"a #1 401", "a #1 401", "a #2 200"},
		},
		"a lookup finds it done": {
			environ: story.WithLookup, first: 504, lookup: 200, warnings: 1,
			want: []string{"a #1 504", "a lookup 200", "a lookup 200"},
		},
		"a lookup ends the doubt": {
			environ: story.WithLookup, first: 504, lookup: 404, warnings: 1,
			want: []string{"a #1 504", "a lookup 404", "a lookup 404", "a #1 401", "a #2 200"},
		},
	} {
		world.RunCase(t, name, world.Options{Environ: c.environ}, func(_ *testing.T, w *world.World) {
			w.Script("a", world.Reply{Status: c.first}, world.Reply{Status: 401}, world.Reply{})
			w.ScriptLookup("a", world.Reply{Status: c.lookup})
			before := w.Start("before", "RETRY_BACKOFF=1m")
			w.Publish("a")
			time.Sleep(10 * time.Second)
			before.Stop()

			w.Start("after", "RETRY_BACKOFF=1m", "DEDUP_CONSUMER=green/orders")
			time.Sleep(5 * time.Minute)
			w.WantRequests(c.want...)
			w.WantLogged(c.warnings, warning)
		})
	}
}

func TestARedriveIsFlaggedAfterALostRecord(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{"RETRY_BACKOFF=1m", world.RetryUnknown}}, func(_ *testing.T, w *world.World) {
		w.Script("a", world.Reply{Status: 504}, world.Reply{Status: 422}, world.Reply{})
		before := w.Start("before", "DEDUP_CONSUMER=blue/orders")
		w.Publish("a")
		time.Sleep(10 * time.Second)
		before.Stop()
		w.Start("after")
		time.Sleep(5 * time.Minute)

		_, err := w.Redrive(redrive.Options{})
		w.Want("the redrive's error", err, nil)
		time.Sleep(time.Minute)

		w.WantRequests("a #1 504", "a #1 flagged 422", "a #1 flagged 200")
	})
}

// The store fails before the claim, so the message leaves through a wait queue ahead of the consumer timeout.
func TestAWaitedCopyThatWasNeverSentIsNotFlagged(t *testing.T) {
	world.Run(t, world.Options{Broker: fakebroker.Options{Version: "4.0.5"}}, func(_ *testing.T, w *world.World) {
		story.SetPolicy(w, story.Definition{"consumer-timeout": 300_000, "delivery-limit": 3})
		before := w.Start("before", story.WithManagement)
		time.Sleep(time.Second)
		w.SetStoreDown(true)
		w.Publish("a")
		time.Sleep(10 * time.Minute)
		w.Want("has waited", before.Metric(story.MovedToWaitQueues) > 0, true)
		before.Stop()

		w.SetStoreDown(false)
		w.Start("after", "DEDUP_CONSUMER=green/orders")
		time.Sleep(5 * time.Minute)
		w.WantRequests("a #1 200")
	})
}
