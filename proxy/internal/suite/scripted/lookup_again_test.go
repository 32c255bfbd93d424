package scripted

import (
	"testing"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/internal/kit/world"
	"rabbitonce/proxy/republish"
)

var askingTheService = world.Options{Environ: []string{
	"FORWARD_ON_UNKNOWN=lookup", "FORWARD_LOOKUP_URL=" + world.LookupURL, "FORWARD_BRAKE_AFTER=0", "FORWARD_TIMEOUT=5s",
}}

func repliesWith(statuses ...int) (replies []world.Reply) {
	for _, status := range statuses {
		replies = append(replies, world.Reply{Status: status})
	}
	return replies
}

func TestEachUnknownOutcomeHasItsOwnLookup(t *testing.T) {
	const notDone = "a lookup 404"
	for name, c := range map[string]struct {
		posts, lookups []int
		want           []string
	}{
		"done after the second": {[]int{502, 504}, []int{404, 204}, []string{"a #1 502", notDone, "a #2 504", "a lookup 204"}},
		"a failure needs none":  {[]int{502, 500, 200}, []int{404}, []string{"a #1 502", notDone, "a #2 500", "a #3 200"}},
		"beyond FORWARD_UNKNOWN_MAX": {
			[]int{502, 504, 502, 200}, []int{404}, []string{"a #1 502", notDone, "a #2 504", notDone, "a #3 502", notDone, "a #4 200"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			world.Run(t, askingTheService, func(_ *testing.T, w *world.World) {
				w.Script("a", repliesWith(c.posts...)...)
				w.ScriptLookup("a", repliesWith(c.lookups...)...)
				w.Start("first", "FORWARD_UNKNOWN_MAX=0")
				w.Publish("a")
				time.Sleep(5 * time.Minute)
				w.WantRequests(c.want...)
				w.WantDeadLetters()
				w.WantSettled()
			})
		})
	}
}

func TestTheCountOfLookupsStaysInTheWaitQueue(t *testing.T) {
	world.Run(t, askingTheService, func(_ *testing.T, w *world.World) {
		w.Script("a", repliesWith(502, 400)...)
		w.ScriptLookup("a", repliesWith(500, 500, 404)...)
		w.Start("first", "RETRY_BACKOFF=10s,1m")
		w.Publish("a")
		time.Sleep(5 * time.Minute)
		w.WantRequests("a #1 502", "a lookup 500", "a lookup 500 +10s..14s", "a lookup 404 +1m..74s", "a #2 400")
		w.Want("the count in the dead letter", w.Broker.Messages(world.DeadLetterQueue)[0].Headers[republish.LookupsHeader], nil)
	})
}

// A claim that was still renewed would keep the message busy for ever.
func TestAStoreOutageDuringALookupLeavesNoClaimBehind(t *testing.T) {
	world.Run(t, askingTheService, func(_ *testing.T, w *world.World) {
		w.Script("a", repliesWith(502, 500, 200)...)
		w.HandleGet(func(r world.Request) world.Reply {
			if r.ID == "a" && r.Earlier == 0 {
				w.SetStoreDown(true)
				w.Publish("b")
				time.Sleep(5 * time.Millisecond)
				w.SetStoreDown(false)
			}
			return world.Reply{Status: 404}
		})
		w.Start("first", "DEDUP_ON_STORE_DOWN=forward")
		w.Publish("a")
		time.Sleep(5 * time.Minute)
		w.WantRequests("a #1 502", "a lookup 404", "a #1 flagged 500", "a lookup 404", "a #3 200", "b #1 flagged 200")
		w.WantSettled()
	})
}

func TestALookupThatAShutdownCutsOffIsNoAnswer(t *testing.T) {
	world.Run(t, askingTheService, func(_ *testing.T, w *world.World) {
		w.Script("a", world.Reply{Status: 502})
		w.ScriptLookup("a", world.Reply{Hang: true})
		r := w.Start("first", "RETRY_MAX_AGE=1s", "SHUTDOWN_GRACE=3s")
		w.Publish("a")
		w.Await("the lookup", func() bool { return len(w.Gets()) > 1 })
		r.Terminate()
		r.Wait()
		w.WantRecord("a", dedup.StateWaiting)
		w.Want("ever unknown", w.Record("a").EverUnknown, true)
		w.WantQueue(world.Queue, 1, 0)
	})
}
