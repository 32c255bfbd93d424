package lookup

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/body/jq"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func slowAction(action string) world.Reply {
	return world.Reply{Status: http.StatusServiceUnavailable, Delay: 11 * time.Second, Header: http.Header{"Delivery-Action": {action}}}
}

func TestASlowDeliveryActionIsNotDoubted(t *testing.T) {
	for _, action := range []string{"fail", "defer"} {
		runSearch(t, action+" after the first of two steps", func(w *world.World, app *searchApp) {
			app.startWithWitness(atDefaultTimes...)
			app.lockOnce(slowAction(action), time.Second)
			w.Publish("late")
			time.Sleep(20 * time.Second)

			w.WantRequests("witness #1 204", "late #1 503", "late #2 204 +11s..13s")
			w.WantFinished()
		})
	}
}

func TestOnlyTheTimeAtTheServiceMakesARequestSlow(t *testing.T) {
	runSearch(t, "a program that runs out of time", func(w *world.World, _ *searchApp) {
		w.StartAdjusted("first", func(cfg *config.Config) {
			program, _ := cfg.Queues[0].Forward.Template.(*jq.Program)
			cfg.Queues[0].Forward.Template = story.SlowProgram{Program: program}
		}, "FORWARD_BODY=jq:[$id, $mark]", "RETRY_MAX_ATTEMPTS=1")

		w.PublishTo(world.Queue, story.MessageWithBody("a", "1"))
		time.Sleep(time.Minute)

		w.WantRequests()
		w.WantLogged(0, "the outcome of a request is unknown")
		w.WantFinished("a attempts-exhausted")
	})

	runSearch(t, "a health check that waits for its turn", func(w *world.World, app *searchApp) {
		app.startWithWitness(slices.Concat(atDefaultTimes, []string{"FORWARD_RATE=0.1"})...)
		time.Sleep(time.Minute)

		w.Handle(func(r world.Request) world.Reply {
			if r.Earlier > 0 {
				return app.post(r)
			}

			app.set(searchFaults{loggedOut: true})
			time.AfterFunc(30*time.Second, func() { app.set(searchFaults{}) })
			return world.Reply{Status: http.StatusBadRequest}
		})
		w.Publish("a")
		time.Sleep(2 * time.Minute)

		w.WantRequests("witness #1 204", "a #1 400", "a #2 204")
	})
}

func TestAnIdleSearchKeepsASessionAlive(t *testing.T) {
	const idle = 21 * time.Minute

	runSearch(t, "a fixed cookie", func(w *world.World, app *searchApp) {
		app.startWithWitness("FORWARD_HEADERS=X-Ref: {mark}\ncookie: sid=1")
		time.Sleep(idle)

		gets := w.Gets()
		w.WantDuration("the time since the last request", time.Since(gets[len(gets)-1].At), "0s..10m")
	})

	for name, c := range map[string]struct {
		habits   shopHabits
		settings []string
		silence  string
	}{
		"a login's cookie":                {shopHabits{}, withCookies, "0s..10m"},
		"a token of unknown lifetime":     {shopHabits{unsaid: true}, nil, "0s..10m"},
		"but not a token with a lifetime": {shopHabits{lifetime: time.Hour}, nil, "20m..21m"},
	} {
		runShop(t, name, slices.Concat(searchingByPost, c.settings), func(_ *testing.T, w *world.World, app *shop) {
			app.set(c.habits)
			w.Start("first")
			time.Sleep(idle)

			searches := slices.DeleteFunc(w.Requests(), func(r world.Request) bool { return r.Path != "/search" })
			w.WantDuration("the time since the last search", time.Since(searches[len(searches)-1].At), c.silence)
		})
	}
}

func TestAResendWithoutRoomDoesNotKeepSearching(t *testing.T) {
	runSearch(t, "two others hang", func(w *world.World, app *searchApp) {
		app.startWithWitness(atDefaultTimes...)
		ids := world.IDs("locked", 8)
		for _, id := range ids {
			w.Script(id, world.Reply{Drop: true}, world.Reply{Hang: true})
		}
		w.Publish(ids...)
		time.Sleep(10 * time.Second)
		w.Publish("done")
		time.Sleep(100 * time.Second)

		for _, id := range ids {
			mark := w.Requests(id)[0].Header.Get("X-Ref")
			searches := slices.DeleteFunc(w.Gets(), func(r world.Request) bool { return !strings.HasSuffix(r.Path, mark) })
			w.Want("searches for "+id, len(searches), 2) // one, and its confirmation
		}
		w.WantRecord("done", dedup.StateDone) // saved work needs no room
	})
}

func TestMaintenanceIsNoFaultOfTheSearch(t *testing.T) {
	for name, begin := range map[string]time.Duration{"during a test": 2 * time.Second, "during a message's search": 50 * time.Second} {
		runSearch(t, name, func(w *world.World, app *searchApp) {
			r := app.startWithWitness(atDefaultTimes...)
			w.Publish("undone")
			app.keepBusy(2)
			time.Sleep(begin)

			w.HandleGet(world.Always(world.Reply{Status: http.StatusServiceUnavailable}))
			w.Until(90 * time.Second)
			w.HandleGet(app.get)
			time.Sleep(time.Minute)

			w.WantLogged(0, untrustedSearch)
			r.WantMetric("rabbitonce_search_up", 1)
			app.wantExact("undone")
		})
	}
}
