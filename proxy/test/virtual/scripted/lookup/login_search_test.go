package lookup

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"rabbitonce/forward"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestNoWaitForALoginLetsASearchOvertakeItsRequest(t *testing.T) {
	// The timeout is 10 seconds, so a request waits for one. After a longer login, the message is claimed again.
	for delay, openFor := range map[time.Duration]string{900 * time.Millisecond: "9.09s..9.1s", 3 * time.Second: "10s"} {
		runShop(t, fmt.Sprint(delay), searchingByPost, func(_ *testing.T, w *world.World, app *shop) {
			app.set(shopHabits{lifetime: 20 * time.Second})
			app.start()
			app.publishEach(40*time.Second, "witness")

			app.set(shopHabits{loginDelay: delay})
			w.Script("a", world.Reply{Hang: true})
			publishedAt := time.Now()
			app.publishEach(time.Minute, "a")

			request := w.Requests("a")[0]
			w.Want("the request has waited", request.At.Sub(publishedAt) >= delay, true)
			w.Want("its attempt", request.Attempt, 1)
			w.WantDuration("the request", request.Ended.Sub(request.At), openFor)

			searches := app.requestsTo("/search")
			first := slices.IndexFunc(searches, func(r world.Request) bool { return r.Body == request.Body })
			w.Want("the search follows the request", searches[first].At.After(request.Ended), true)
			w.WantFinished("a unknown-outcome")
		})
	}
}

func TestASearchCountsOnlyIfItsControlsHadTheSameSession(t *testing.T) {
	for name, id := range map[string]string{"an ended session sees nothing": "done", "a login page echoes the query": "undone"} {
		runShop(t, name, searchingByPost, func(_ *testing.T, w *world.World, app *shop) {
			app.start()
			app.publishEach(15*time.Second, "witness")

			query := fmt.Sprintf(`{"ref":%q}`, forward.Mark(w.Key(id)))
			misled := make(chan struct{})
			app.set(shopHabits{replace: func(r world.Request) *world.Reply {
				if r.Path != "/search" || r.Body != query {
					return nil
				}

				app.habits = shopHabits{}
				clear(app.sessions)
				close(misled)
				return &world.Reply{Delay: 3 * time.Second, Body: map[string]string{"undone": query}[id]}
			}})

			w.Publish(id)
			select {
			case <-misled:
			case <-time.After(time.Minute):
			}
			app.publishEach(time.Minute, "renews") // before the misleading answer arrives

			app.wantLogins(2)
			app.wantExact("witness", id, "renews")
		})
	}
}

func TestASearchRenewsItsSessionWithoutAWarning(t *testing.T) {
	for _, status := range []int{http.StatusOK, http.StatusUnauthorized} {
		runShop(t, fmt.Sprint(status), searchingByPost, func(_ *testing.T, w *world.World, app *shop) {
			app.set(shopHabits{lifetime: 90 * time.Second, unsaid: true, denied: func(r world.Request) world.Reply {
				if r.Path == "/search" {
					return world.Reply{Status: status}
				}
				return world.Reply{Status: http.StatusUnauthorized}
			}})
			app.start()
			app.publishEach(25*time.Minute, "witness")

			app.wantLogins(3)
			w.WantLogged(0, "", "level=WARN")
		})
	}
}

func TestALookupByStatusCountsOnlyWithALiveSession(t *testing.T) {
	settings := []string{"FORWARD_ON_UNKNOWN=lookup", "FORWARD_LOOKUP_URL=" + world.LookupURL, "FORWARD_TIMEOUT=10s"}

	for id, status := range map[string]int{"done": http.StatusNotFound, "undone": http.StatusOK} {
		runShop(t, id, settings, func(_ *testing.T, _ *world.World, app *shop) {
			app.start()
			app.set(shopHabits{replace: func(r world.Request) *world.Reply {
				if r.Method != http.MethodGet || r.ID != id || r.Earlier > 0 {
					return nil
				}
				clear(app.sessions)
				return &world.Reply{Status: status}
			}})

			app.publishEach(15*time.Second, id)
			app.wantExact(id)
			app.wantLogins(2)
		})
	}
}

func TestTheSearchAsTheHealthCheck(t *testing.T) {
	runShop(t, "the fail text may follow saved work", searchingForHealth, func(_ *testing.T, _ *world.World, app *shop) {
		app.start()
		app.set(shopHabits{replace: func(r world.Request) *world.Reply {
			if r.ID != "a" {
				return nil
			}
			app.orderLocked(r)
			return &world.Reply{Status: http.StatusCreated, Body: "errors"}
		}})

		app.publishEach(time.Minute, "a")
		app.wantExact("a")
	})

	runShop(t, "none is 404", searchingForHealth, func(_ *testing.T, _ *world.World, app *shop) {
		app.set(shopHabits{replace: func(r world.Request) *world.Reply {
			if _, known := app.sessions[sessionOf(r)]; known && r.Path == "/search" {
				return &world.Reply{Status: http.StatusNotFound}
			}
			return nil
		}})
		r := app.start()
		app.w.WantText("the page", story.StatusPageOf(r), "FORWARD_HEALTH_STATUS=200,404")

		r.Stop()
		r.StartAgain("FORWARD_HEALTH_STATUS=200,404")
		app.publishEach(time.Second, "a")
		app.wantExact("a")
	})
}
