package lookup

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"rabbitonce/proxy/deadletters/redrive"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestFindingTheItemOfADeleteOrPatchSettlesNothing(t *testing.T) {
	for _, method := range []string{http.MethodDelete, http.MethodPatch} {
		world.RunCase(t, method, world.Options{}, func(_ *testing.T, w *world.World) {
			requests := make(chan world.Request, 10)
			w.HandleMethod(method, func(r world.Request) world.Reply {
				requests <- r
				return world.Reply{Drop: r.Earlier == 0}
			})
			w.ScriptLookup("a", world.Reply{Status: http.StatusOK})

			w.Start("first", "FORWARD_METHOD="+method, "FORWARD_ON_UNKNOWN=lookup",
				"FORWARD_URL="+world.LookupURL, "FORWARD_LOOKUP_URL="+world.LookupURL)
			w.Publish("a")
			time.Sleep(3 * time.Minute)

			w.WantFinished("a unknown-outcome")
			for _, dead := range w.Broker.Messages(world.DeadLetterQueue) {
				w.WantText("the dead letter", fmt.Sprint(dead.Headers), "finding it proves nothing")
			}

			_, err := w.Redrive(story.ByReason("unknown-outcome"))
			w.Want("error", err, nil)
			time.Sleep(time.Minute)

			w.Want("requests", len(requests), 2)
			w.Want("the flag of the first request", (<-requests).Header.Get("Delivery-Outcome-Unknown"), "")
			w.Want("the flag after the redrive", (<-requests).Header.Get("Delivery-Outcome-Unknown"), "true")
			w.WantFinished()
		})
	}
}

func TestARedrivenPatchThatWasOnlyRejectedIsNotInDoubt(t *testing.T) {
	world.RunCase(t, http.MethodPatch, world.Options{}, func(_ *testing.T, w *world.World) {
		requests := make(chan world.Request, 10)
		w.HandleMethod(http.MethodPatch, func(r world.Request) world.Reply {
			requests <- r
			if r.Earlier == 0 {
				return world.Reply{Status: http.StatusUnprocessableEntity}
			}
			return world.Reply{}
		})
		w.ScriptLookup("a", world.Reply{Status: http.StatusInternalServerError}) // would hold the message

		w.Start("first", "FORWARD_METHOD=PATCH", "FORWARD_ON_UNKNOWN=lookup",
			"FORWARD_URL="+world.LookupURL, "FORWARD_LOOKUP_URL="+world.LookupURL)
		w.Publish("a")
		time.Sleep(time.Minute)
		w.WantFinished("a rejected")
		<-requests

		_, err := w.Redrive(redrive.Options{})
		w.Want("error", err, nil)
		time.Sleep(time.Minute)

		w.WantFinished()
		w.Want("the flag after the redrive", (<-requests).Header.Get("Delivery-Outcome-Unknown"), "")
	})
}
