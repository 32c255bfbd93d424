package lookup

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestASessionIsRenewedBeforeItExpires(t *testing.T) {
	runShop(t, "under traffic", nil, func(_ *testing.T, w *world.World, app *shop) {
		app.set(shopHabits{lifetime: 40 * time.Second, loginDelay: 4 * time.Second})
		app.start()
		time.Sleep(4 * time.Second)

		ids := world.IDs("order", 70)
		for _, id := range ids {
			app.publishEach(50*time.Millisecond, id)
			w.Want("requests right after publishing", len(w.Requests(id)), 1)
			time.Sleep(950 * time.Millisecond)
		}

		app.wantExact(ids...)
		app.wantLoginPauses(30, 30)
		w.Want("requests", len(w.Requests(ids...)), len(ids))
		w.WantLogged(0, "", "level=WARN")
	})

	runShop(t, "on a quiet queue", nil, func(_ *testing.T, w *world.World, app *shop) {
		app.set(shopHabits{lifetime: 100 * time.Second, loginDelay: time.Second})
		app.start()
		w.Until(91 * time.Second)
		app.wantLogins(1)

		app.publishEach(2*time.Second, "a")
		app.wantExact("a")
		w.WantDuration("the request, which waits for the next session", w.Requests("a")[0].At.Sub(w.Began), "92s")
		w.WantLogged(0, "", "level=WARN")
	})
}

func TestOrdersStayExactHoweverAnEndedSessionIsAnswered(t *testing.T) {
	for _, denied := range []world.Reply{
		{Status: 302, Header: http.Header{"Location": {"/login"}}}, {Status: 400}, {Status: 401}, {Status: 403}, {Status: 200, Body: "errors"},
	} {
		runShop(t, fmt.Sprint(denied.Status), searchingForHealth, func(_ *testing.T, w *world.World, app *shop) {
			app.set(shopHabits{endEvery: 7, denied: world.Always(denied)})
			w.Start("first")
			w.Start("second")

			ids := slices.Concat(world.IDs("order", 36), world.IDs("done", 2), world.IDs("undone", 2))
			w.Publish(slices.Concat(ids, ids)...)
			time.Sleep(3 * time.Minute)
			app.wantExact(ids...)
		})
	}
}

// It needs retry, because by default a quiet queue also checks its service before each request.
func TestAnEndedSessionCostsOneAttemptAndNoOutage(t *testing.T) {
	for name, settings := range map[string][]string{"token": nil, "cookies": withCookies} {
		runShop(t, name, append(settings, world.RetryUnknown), func(_ *testing.T, w *world.World, app *shop) {
			app.set(shopHabits{lifetime: time.Minute, unsaid: true})
			app.start()
			time.Sleep(time.Minute)

			ids := world.IDs("order", 9)
			app.publishEach(62*time.Second, ids...)

			app.wantExact(ids...)
			w.Want("requests", len(w.Requests(ids...)), 2*len(ids))
			w.Want("the attempt that succeeds", w.Requests(ids[0])[1].String(), "order-0 #2 201")
			w.WantLogged(0, "waiting", "part=service")
		})
	}
}

func TestAnEndedSessionIsNeverADeferral(t *testing.T) {
	runShop(t, "a message that ends each session", []string{"RETRY_MAX_ATTEMPTS=3"}, func(_ *testing.T, w *world.World, app *shop) {
		app.set(shopHabits{replace: func(r world.Request) *world.Reply {
			if r.ID == "a" {
				clear(app.sessions)
			}
			return nil
		}})
		app.start()
		app.publishEach(time.Minute, "a")

		w.Want("requests", len(w.Requests("a")), 3)
		w.WantFinished("a attempts-exhausted")
	})

	withoutSearch := []string{"FORWARD_ON_UNKNOWN=deadletter", "FORWARD_HEALTH_STATUS=200"}
	runShop(t, "a login page without a search", withoutSearch, func(_ *testing.T, w *world.World, app *shop) {
		app.start()
		app.set(answering("/messages", world.Reply{Body: "Please log in"}))
		app.publishEach(2*time.Minute, "a")
		w.WantFinished("a unknown-outcome")
	})
}

func TestOnlyTheServicesOwnFailureRenewsASession(t *testing.T) {
	for status, renews := range map[int]bool{404: true, 429: false, 500: false, 502: false, 503: false, 504: false} {
		runShop(t, fmt.Sprint(status), []string{world.RetryUnknown}, func(_ *testing.T, w *world.World, app *shop) {
			app.start("FORWARD_TIMEOUT=5s")
			app.set(answering("/me", world.Reply{Status: status}))
			app.publishEach(40*time.Second, "undone")
			w.Want("a new login", len(app.requestsTo("/login")) > 1, renews)
			w.WantLogged(0, "waiting", "why=login")

			app.set(shopHabits{})
			time.Sleep(5 * time.Second)
			app.wantExact("undone")
		})
	}
}

func TestAServerErrorCostsOneLoginInFiveMinutes(t *testing.T) {
	broken := answering("/me", world.Reply{Status: http.StatusInternalServerError})

	for name, before := range map[string]shopHabits{"from the start": broken, "later": {}} {
		runShop(t, name, []string{world.RetryUnknown}, func(_ *testing.T, _ *world.World, app *shop) {
			app.set(before)
			app.start("FORWARD_TIMEOUT=5s")
			app.set(broken)
			app.publishEach(11*time.Minute, "undone")
			app.wantLoginPauses(300, 300)

			app.set(shopHabits{})
			time.Sleep(time.Minute)
			app.wantExact("undone")
		})
	}
}

func TestARateLimitDoesNotHideAnEndedSessionForEver(t *testing.T) {
	runShop(t, "strangers get 429", nil, func(_ *testing.T, _ *world.World, app *shop) {
		app.start()
		app.set(shopHabits{denied: world.Always(world.Reply{Status: http.StatusTooManyRequests})})
		app.w.Script("a", world.Reply{Status: http.StatusUnauthorized}, world.Reply{Status: http.StatusCreated})
		app.revoke()
		app.publishEach(6*time.Minute, "a")

		app.wantLogins(2)
		app.w.WantFinished()
	})
}

func TestTheBrakeRenewsASessionThatIsDeadForWork(t *testing.T) {
	runShop(t, "a dead CSRF token", nil, func(_ *testing.T, w *world.World, app *shop) {
		app.start()
		dead := sessionOf(app.requestsTo("/me")[0])
		app.set(shopHabits{replace: func(r world.Request) *world.Reply {
			if r.Path == "/messages" && sessionOf(r) == dead {
				return &world.Reply{Status: http.StatusForbidden}
			}
			return nil
		}})

		ids := world.IDs("order", 40)
		w.Publish(ids...)
		time.Sleep(30 * time.Second)
		app.wantExact(ids...)
		app.wantLogins(2)
	})

	runShop(t, "a user who may not write", nil, func(_ *testing.T, w *world.World, app *shop) {
		app.set(answering("/messages", world.Reply{Status: http.StatusForbidden}))
		r := app.start()
		w.Publish(world.IDs("order", 40)...)
		time.Sleep(299 * time.Second)

		app.wantLogins(2)
		app.w.WantText("the page", story.StatusPageOf(r), "scopes in FORWARD_LOGIN_BODY")
	})
}

func TestARefusedRenewalWarnsWhileTheSessionLasts(t *testing.T) {
	runShop(t, "until a login works", nil, func(t *testing.T, w *world.World, app *shop) {
		const warning = "the queue will wait when its session ends"
		app.set(shopHabits{lifetime: 400 * time.Second})
		r := app.start()

		app.set(shopHabits{password: "other"})
		w.Until(301 * time.Second)
		app.publishEach(16*time.Second, "a", "b")
		app.w.WantText("the page", story.StatusPageOf(r), warning)
		r.WantMetric(`rabbitonce_notice{name="login-refused"}`, 1)

		app.set(shopHabits{})
		app.publishEach(time.Second, "c")
		app.wantExact("a", "b", "c")
		must.Omit(t, story.StatusPageOf(r), warning)
	})
}
