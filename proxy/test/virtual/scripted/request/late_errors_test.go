package request

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/world"
)

func TestALateErrorIsNotResentByDefault(t *testing.T) {
	const apache500 = "<html><head>\n<title>500 Internal Server Error</title>\n</head><body>\n<h1>Internal Server Error</h1>"

	for name, reply := range map[string]world.Reply{
		"a time limit's 503": {Status: http.StatusServiceUnavailable, Delay: 5 * time.Second},
		"a gateway's 429":    {Status: http.StatusTooManyRequests, Delay: 12 * time.Second},
		"a time limit's 500": {Status: http.StatusInternalServerError, Delay: 30 * time.Second},
		"a worker that died": {Status: http.StatusInternalServerError, Body: apache500},
	} {
		world.RunCase(t, name, world.Options{}, func(_ *testing.T, w *world.World) {
			w.Script("a", reply, world.Reply{})
			w.Start("first")

			w.Publish("a", "b")
			time.Sleep(10 * time.Minute)

			w.WantRequests(fmt.Sprint("a #1 ", reply.Status), "b #1 200")
			w.WantFinished("a unknown-outcome")
		})

		world.RunCase(t, name+" under retry", world.Options{}.With(world.RetryUnknown), func(_ *testing.T, w *world.World) {
			w.Script("a", reply, world.Reply{})
			w.Start("first")

			w.Publish("a")
			time.Sleep(10 * time.Minute)

			w.WantRequests(fmt.Sprint("a #1 ", reply.Status), "a #2 200")
			w.WantFinished()
		})
	}
}

// The brake must see the unknown outcome. It ignores a deferral, so the whole backlog would become dead letters.
func TestTheBrakeLimitsTheDeadLettersOfLate503s(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		const backlog = 500
		w.Handle(world.Always(world.Reply{Status: http.StatusServiceUnavailable, Delay: 5 * time.Second}))
		w.Start("first")

		w.Publish(world.IDs("m", backlog)...)
		time.Sleep(10 * time.Minute)

		inDoubt := len(w.Requests())
		if inDoubt >= 10 {
			t.Errorf("%d messages were put in doubt within ten minutes, want fewer than 10", inDoubt)
		}

		w.Handle(world.Always(world.Reply{}))
		time.Sleep(5 * time.Minute)

		w.Want("requests", len(w.Requests()), backlog)
		w.WantQueue(world.Queue, 0, 0)
		w.WantQueue(world.Queue+".dead", inDoubt, 0)
	})
}

func TestABusyServiceThatCanBeAskedCausesNoDeadLetter(t *testing.T) {
	settings := []string{"FORWARD_ON_UNKNOWN=lookup", "FORWARD_LOOKUP_URL=" + world.LookupURL}

	world.Run(t, world.Options{Environ: settings}, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Status: http.StatusServiceUnavailable, Delay: 3 * time.Second}))
		w.HandleGet(world.Always(world.Reply{Status: http.StatusNotFound}))
		w.Start("first")

		w.Publish("a")
		time.Sleep(time.Hour)

		w.Handle(world.Always(world.Reply{}))
		time.Sleep(20 * time.Minute)

		w.WantDone("a")
		w.WantFinished()
		if resends := len(w.Requests()) - 1; len(w.Gets()) < resends {
			t.Errorf("%d resends followed only %d lookups", resends, len(w.Gets()))
		}
	})
}
