package lookup

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/admin/retrynow"
	"rabbitonce/proxy/status"
	"rabbitonce/proxy/test/kit/fakebroker"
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

func TestARefusedLoginIsTriedFourTimesInHalfAnHour(t *testing.T) {
	for name, c := range map[string]struct {
		habits   shopHabits
		settings []string
		shown    string
	}{
		"401":                     {shopHabits{password: "other"}, nil, "status 401 (invalid_client)"},
		"no token":                {shopHabits{password: "other", loginForm: true}, nil, "no access_token"},
		"cookies that never work": {shopHabits{password: "other", loginForm: true}, withCookies, "never worked"},
		"two queues":              {shopHabits{password: "other"}, []string{"QUEUES=orders,refunds"}, "status 401"},
	} {
		runShop(t, name, c.settings, func(_ *testing.T, w *world.World, app *shop) {
			app.set(c.habits)
			r := app.start()
			app.publishEach(30*time.Minute, "a")

			app.wantLoginPauses(30, 300, 900)
			app.wantHeld(r, c.shown, "FORWARD_LOGIN_PASSWORD")
			w.WantQueue(world.Queue, 1, 0)

			app.set(shopHabits{})
			time.Sleep(6 * time.Minute)
			app.wantLoginPauses(30, 300, 900, 900)
			app.wantExact("a")
			w.Want("attempt", w.Requests("a")[0].Attempt, 1)
		})
	}

	runShop(t, "by each of two busy replicas", searchingByPost, func(_ *testing.T, w *world.World, app *shop) {
		w.Start("second")
		app.start()
		app.publishEach(time.Second, "witness", "done")

		app.set(shopHabits{password: "other"})
		app.revoke()
		w.Publish(world.IDs("order", 40)...)
		time.Sleep(30 * time.Minute)

		app.wantLogins(2 * (1 + 4))
		w.WantDeadLetters()
	})
}

// databaseDown is an API that reports its errors with 200.
var databaseDown = shopHabits{replace: func(world.Request) *world.Reply { return &world.Reply{Body: `{"errors":["no database"]}`} }}

func TestALoginThatHasWorkedIsTriedSoonAfterAShortOutage(t *testing.T) {
	for outage, booked := range map[time.Duration]string{
		20 * time.Second: "30s..33s", 40 * time.Second: "90s..95s", 80 * time.Second: "90s..95s",
		3 * time.Minute: "330s..338s", 10 * time.Minute: "1830s..1840s",
	} {
		runShop(t, outage.String(), searchingForHealth, func(t *testing.T, w *world.World, app *shop) {
			app.set(shopHabits{lifetime: time.Minute})
			r := app.start()
			time.Sleep(time.Minute)

			began := time.Now()
			app.set(databaseDown)
			app.publishEach(outage, "a")
			app.wantHeld(r, "no access_token", "has worked before", "database")
			must.Omit(t, strings.ToLower(story.StatusPageOf(r)), "refused")

			app.set(shopHabits{})
			for len(w.Requests("a")) == 0 && w.Elapsed() < time.Hour {
				time.Sleep(time.Second)
			}
			app.wantExact("a")
			w.WantDuration("the wait", w.Requests("a")[0].At.Sub(began), booked)
		})
	}
}

func TestASessionThatOutlastsAnOutageEndsOnePause(t *testing.T) {
	runShop(t, "the database returns", searchingForHealth, func(t *testing.T, w *world.World, app *shop) {
		app.set(shopHabits{lifetime: 4 * time.Minute})
		r := app.start()
		time.Sleep(10 * time.Second)

		app.set(databaseDown)
		app.publishEach(2*time.Minute, "a")
		app.set(shopHabits{lifetime: 4 * time.Minute})
		time.Sleep(5 * time.Second)
		must.Omit(t, story.StatusPageOf(r), "when its session ends")

		time.Sleep(2 * time.Minute)
		app.publishEach(time.Second, "b")
		w.Want("requests for b, which needs a login", len(w.Requests("b")), 1)

		time.Sleep(time.Minute) // a is sent again only once b has tested the search
		app.wantExact("a", "b")
	})

	runShop(t, "the password has changed, and the service keeps failing", searchingForHealth, func(_ *testing.T, _ *world.World, app *shop) {
		app.start()

		for _, id := range world.IDs("order", 10) {
			time.Sleep(15 * time.Second)
			app.set(databaseDown)
			app.publishEach(15*time.Second, id)
			app.set(shopHabits{password: "other", loginForm: true})
		}
		app.wantLogins(1 + 3)
	})
}

func TestAChangedPasswordIsTriedFourTimesInHalfAnHour(t *testing.T) {
	for name, c := range map[string]struct {
		habits   shopHabits
		settings []string
		seconds  []int
	}{
		"401":                     {shopHabits{password: "other"}, nil, []int{0, 30, 300, 900, 900, 900}},
		"no token":                {shopHabits{password: "other", loginForm: true}, nil, []int{0, 30, 60, 240, 1500, 900}},
		"cookies that never work": {shopHabits{password: "other", loginForm: true}, withCookies, []int{0, 30, 60, 240, 1500, 900}},
	} {
		runShop(t, name, c.settings, func(_ *testing.T, _ *world.World, app *shop) {
			r := app.start()
			app.set(c.habits)
			app.revoke()

			app.publishEach(30*time.Minute, "a")
			app.wantLogins(1 + 4)
			app.wantHeld(r, "FORWARD_LOGIN_PASSWORD")

			time.Sleep(21 * time.Minute)
			app.wantLoginPauses(c.seconds...)
		})
	}

	runShop(t, "a new one in the file has not worked", nil, func(t *testing.T, _ *world.World, app *shop) {
		file := filepath.Join(t.TempDir(), "password")
		must.Succeed(t, os.WriteFile(file, []byte(shopPassword), 0o600))
		app.set(shopHabits{loginForm: true})
		app.start("FORWARD_LOGIN_PASSWORD=", "FORWARD_LOGIN_PASSWORD_FILE="+file)

		must.Succeed(t, os.WriteFile(file, []byte("wrong"), 0o600))
		app.revoke()
		app.publishEach(6*time.Minute, "a")
		app.wantLoginPauses(0, 30, 300)
	})
}

func TestThePauseAfterALoginDependsOnItsFailure(t *testing.T) {
	for name, c := range map[string]struct {
		habits  shopHabits
		seconds []int
	}{
		"500":            {answering("/login", world.Reply{Status: 500}), []int{5, 10, 20, 40, 80, 160, 300, 300}},
		"429":            {answering("/login", world.Reply{Status: 429}), []int{5, 10, 20}},
		"Retry-After":    {answering("/login", world.Reply{Status: 429, Header: http.Header{"Retry-After": {"30"}}}), []int{30, 30, 30, 40}},
		"hangs up":       {answering("/login", world.Reply{Drop: true}), []int{5, 10, 20}},
		"times out":      {answering("/login", world.Reply{Hang: true}), []int{10 + 5, 10 + 10, 10 + 20}},
		"503":            {answering("/login", world.Reply{Status: 503}), []int{2, 2, 2, 2}},
		"useless tokens": {answering("/me", world.Reply{Status: 403}), []int{0, 1, 2, 4, 8, 16, 32, 60, 60}},
	} {
		runShop(t, name, nil, func(_ *testing.T, w *world.World, app *shop) {
			app.set(c.habits)
			r := app.start()
			for len(app.requestsTo("/login")) <= len(c.seconds) && w.Elapsed() < time.Hour {
				time.Sleep(time.Second)
			}

			app.wantLoginPauses(c.seconds...)
			app.wantHeld(r)
		})
	}

	runShop(t, "no connection", nil, func(_ *testing.T, w *world.World, app *shop) {
		w.SetDown(loginAddress, true)
		r := app.start()
		app.publishEach(2*time.Minute, "a")
		app.wantHeld(r, "start the server of FORWARD_LOGIN_URL")

		w.SetDown(loginAddress, false)
		time.Sleep(5 * time.Second)
		app.wantExact("a")
	})

	runShop(t, "each refusal of 8 seconds costs 30", []string{world.RetryUnknown}, func(_ *testing.T, w *world.World, app *shop) {
		app.start()

		for _, id := range []string{"a", "b"} {
			app.set(shopHabits{password: "other"})
			app.revoke()
			app.publishEach(8*time.Second, id)
			app.set(shopHabits{})
			time.Sleep(time.Minute)

			w.WantDuration("the wait", w.Requests(id)[1].At.Sub(w.Requests(id)[0].At), "30s..33s")
		}
		app.wantExact("a", "b")
	})
}

func TestAnOperatorCanEndThePauseOfALogin(t *testing.T) {
	for name, settings := range map[string][]string{"token": nil, "cookies": withCookies} {
		runShop(t, "retry-now, "+name, settings, func(t *testing.T, w *world.World, app *shop) {
			app.set(shopHabits{password: "other", loginForm: true})
			app.start()
			app.publishEach(time.Minute, "a")

			app.set(shopHabits{})
			_, err := w.RetryNow(t.Context(), retrynow.Options{})
			must.Succeed(t, err)
			time.Sleep(5 * time.Second)
			app.wantExact("a")
		})

		runShop(t, "a new file, "+name, settings, func(t *testing.T, _ *world.World, app *shop) {
			file := filepath.Join(t.TempDir(), "password")
			save := func(text string) { must.Succeed(t, os.WriteFile(file, []byte(text), 0o600)) }

			save("wrong\n")
			app.set(shopHabits{loginForm: true})
			r := app.start("FORWARD_LOGIN_PASSWORD=", "FORWARD_LOGIN_PASSWORD_FILE="+file)

			save("")
			app.publishEach(time.Minute, "a")
			app.wantLogins(2)
			app.wantHeld(r, "the file is empty")

			save("\ufeff" + shopPassword + "\r\n")
			time.Sleep(3 * time.Second)
			app.wantExact("a")
		})
	}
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

func TestAQueueWaitsUntilItsHealthCheckFailsWithAMadeUpSession(t *testing.T) {
	runShop(t, "errors come with 200", searchingForHealth, func(_ *testing.T, w *world.World, app *shop) {
		app.set(shopHabits{denied: world.Always(world.Reply{Body: "errors"})})
		r := app.start("FORWARD_FAIL_TEXT=")
		app.publishEach(time.Minute, "a")

		app.wantHeld(r, "made-up session", "FORWARD_FAIL_TEXT")
		app.wantLogins(1)
		w.WantQueue(world.Queue, 1, 0)

		r.Stop()
		r.StartAgain("FORWARD_FAIL_TEXT=errors")
		time.Sleep(time.Second)
		app.wantExact("a")
	})

	for name, denied := range map[string]world.Reply{"429": {Status: 429}, "503": {Status: 503}, "no answer": {Drop: true}} {
		runShop(t, name+" proves nothing", nil, func(_ *testing.T, w *world.World, app *shop) {
			app.set(shopHabits{denied: world.Always(denied)})
			app.start()
			app.publishEach(10*time.Second, "a")
			w.WantQueue(world.Queue, 1, 0)

			app.set(shopHabits{})
			time.Sleep(3 * time.Second)
			app.wantExact("a")
		})
	}
}

func TestQueuesShareASessionButNotTheirHealth(t *testing.T) {
	settings := []string{"QUEUES=orders,refunds", "QUEUE_REFUNDS_FORWARD_HEALTH_PATH=/forbidden"}

	runShop(t, "one queue lacks a right", settings, func(_ *testing.T, w *world.World, app *shop) {
		app.set(answering("/forbidden", world.Reply{Status: http.StatusForbidden}))
		app.start()

		ids := world.IDs("order", 30)
		app.publishEach(time.Second, ids...)
		app.wantExact(ids...)
		w.WantLogged(0, "waiting", "queue=orders")
	})
}

func TestReplicasThatLogEachOtherOutLoseNothing(t *testing.T) {
	runShop(t, "one user", nil, func(_ *testing.T, w *world.World, app *shop) {
		app.set(shopHabits{oneSession: true})
		app.start()
		w.Start("second")

		ids := world.IDs("order", 40)
		app.publishEach(time.Second, ids...)
		time.Sleep(2 * time.Minute)
		app.wantExact(ids...)
	})
}

func TestAShutdownDoesNotWaitForALogin(t *testing.T) {
	runShop(t, "it hangs", nil, func(_ *testing.T, w *world.World, app *shop) {
		app.set(answering("/login", world.Reply{Hang: true}))
		w.WantDuration("the shutdown", app.start().Stop(), "0s..1s")

		time.Sleep(time.Second)
		w.Want("the login is open", app.requestsTo("/login")[0].Ended.IsZero(), false)
	})
}

func TestALoginServesOtherOptions(t *testing.T) {
	// working answers the messages that have a session.
	working := func(app *shop, handler func(world.Request) world.Reply) shopHabits {
		return shopHabits{replace: func(r world.Request) *world.Reply {
			if _, known := app.sessions[sessionOf(r)]; known && r.Path == "/messages" {
				return new(handler(r))
			}
			return nil
		}}
	}

	for _, status := range []int{200, 400, 401} {
		settings := []string{"FORWARD_BATCH=10", world.RetryUnknown}

		runShop(t, fmt.Sprint("batches, ", status), settings, func(_ *testing.T, w *world.World, app *shop) {
			habits := working(app, func(r world.Request) world.Reply {
				for _, entry := range story.EntriesOf(r) {
					app.orderLocked(world.Request{ID: entry.Key})
				}
				return story.Listed(story.EntriesOf(r))
			})
			habits.endEvery = 25
			habits.denied = func(r world.Request) world.Reply {
				if r.Path == "/me" {
					return world.Reply{Status: http.StatusUnauthorized}
				}
				return world.Reply{Status: status, Body: "Please log in"}
			}
			app.set(habits)
			app.start()

			ids := world.IDs("order", 60)
			w.Publish(ids...)
			time.Sleep(3 * time.Minute)
			app.wantExact(ids...)
			app.wantLogins(3)
		})
	}

	runShop(t, "long work", []string{world.LongWork}, func(_ *testing.T, w *world.World, app *shop) {
		app.set(working(app, world.Always(world.Accept)))
		app.start()
		app.revoke()
		app.publishEach(10*time.Second, "a")

		app.revoke()
		w.JobOf(w.Requests("a")[1]).Report("done")
		time.Sleep(time.Minute)
		w.Want("requests", len(w.Requests("a")), 2)
		w.WantFinished()
	})

	runShop(t, "replies", []string{"REPLY_TO=replies.*"}, func(_ *testing.T, w *world.World, app *shop) {
		w.Declare(story.ReplyQueue, nil)
		app.set(shopHabits{denied: world.Always(world.Reply{Status: http.StatusBadRequest})})
		app.start()
		app.revoke()

		story.CallWith(w, story.ReplyQueue, "a")
		time.Sleep(5 * time.Second)
		w.Want("replies", story.AnsweredCalls(w), []string{"a"})
		story.WantCallsDone(w)
	})
}

func TestAnErrorStatusCountsAsDoneOnlyWithALiveSession(t *testing.T) {
	runShop(t, "404", []string{"FORWARD_STATUS_DONE=201,404", world.RetryUnknown}, func(_ *testing.T, w *world.World, app *shop) {
		app.set(shopHabits{denied: world.Always(world.Reply{Status: http.StatusNotFound})})
		w.Script("gone", world.Reply{Status: http.StatusNotFound})
		app.start()
		app.publishEach(time.Second, "gone")

		app.revoke()
		app.publishEach(time.Minute, "a", "b")
		app.wantExact("a", "b")
		w.Want("requests for what is gone", len(w.Requests("gone")), 1)
	})
}

func TestAFaultOfTheServiceIsToldFromAWrongPassword(t *testing.T) {
	broken := world.Reply{Status: http.StatusInternalServerError}

	runShop(t, "a restart repairs it", append(withCookies, world.RetryUnknown), func(_ *testing.T, _ *world.World, app *shop) {
		app.start()
		app.set(answering("/me", broken))
		app.publishEach(6*time.Minute, "undone")

		app.set(shopHabits{})
		app.revoke()
		time.Sleep(65 * time.Second)
		app.wantExact("undone")
	})

	runShop(t, "strangers always get 500", withCookies, func(_ *testing.T, _ *world.World, app *shop) {
		app.set(shopHabits{denied: world.Always(broken)})
		app.start()

		app.set(shopHabits{denied: world.Always(broken), password: "other", loginForm: true})
		app.revoke()
		app.publishEach(30*time.Minute, "a")
		app.wantLogins(1 + 4)
	})
}

func TestAUsedUpQuotaIsNotBlamedOnTheLogin(t *testing.T) {
	runShop(t, "403", nil, func(_ *testing.T, w *world.World, app *shop) {
		app.set(answering("/me", world.Reply{Status: http.StatusForbidden}))
		r := app.start()
		time.Sleep(time.Minute)

		w.WantText("the notice", story.NoticesFrom(r, status.SeverityStopped), "no session that the service accepts", "works, but")
		w.Want("the page names a quota", strings.Contains(story.StatusPageOf(r), "used-up quota"), true)
	})
}

func TestAFailingLoginUnderATTLWarns(t *testing.T) {
	runShop(t, "in a policy", []string{story.WithManagement}, func(t *testing.T, w *world.World, app *shop) {
		w.Broker.SetPolicy(fakebroker.Policy{Name: "ttl", Pattern: "^orders$", Definition: map[string]any{"message-ttl": 60_000}})
		app.set(shopHabits{password: "other"})
		r := w.Start("first")
		w.Publish("a")
		time.Sleep(70 * time.Second)

		must.Contain(t, story.ShownNotice(r, "login").Meanwhile, "a TTL of 1 min", "are lost, because")
		w.Want("the warning", story.ShownNotice(r, "dropped").What, story.MayHaveDropped)
	})
}
