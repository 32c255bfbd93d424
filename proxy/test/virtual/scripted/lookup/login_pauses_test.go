package lookup

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/admin/retrynow"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// databaseDown is an API that reports its errors with 200.
var databaseDown = shopHabits{replace: func(world.Request) *world.Reply { return &world.Reply{Body: `{"errors":["no database"]}`} }}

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

func TestALoginThatHasWorkedIsTriedSoonAfterAnOutage(t *testing.T) {
	for outage, booked := range map[time.Duration]string{
		20 * time.Second: "30s..33s", 40 * time.Second: "90s..95s", 80 * time.Second: "90s..95s",
		3 * time.Minute: "330s..338s", 6 * time.Minute: "1230s..1240s", 20 * time.Minute: "1230s..1240s",
		25 * time.Minute: "2130s..2142s",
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

func TestTheEarlyTryOfALoginDelaysNoOther(t *testing.T) {
	runShop(t, "an outage that turns into refusals", nil, func(_ *testing.T, _ *world.World, app *shop) {
		app.start()
		app.set(shopHabits{password: "other", loginForm: true})
		app.revoke()
		app.publishEach(time.Minute, "a")

		app.set(shopHabits{password: "other"})
		time.Sleep(20 * time.Minute)
		app.wantEarlyTryAndPauses(0, 30, 300, 900)
	})
}

// Catches: an extra try that fails, and puts off the one at 5½ minutes.
func TestAnOutageThatEndsInStagesDelaysNoLogin(t *testing.T) {
	loginDown := answering("/login", world.Reply{Body: `{"errors":["no database"]}`})

	for name, outage := range map[string]func(*shop){
		"the session works again before the login": func(app *shop) {
			app.set(databaseDown)
			app.publishEach(2*time.Minute, "a")
			app.set(loginDown)
			app.publishEach(time.Minute, "b")
		},
		"a quiet queue makes the early try late": func(app *shop) {
			app.set(loginDown)
			app.publishEach(30*time.Second, "a")
			app.publishEach(270*time.Second, "b")
			app.publishEach(10*time.Second, "c")
		},
		"the login goes on to answer 500": func(app *shop) {
			app.set(databaseDown)
			app.publishEach(time.Minute, "a")
			app.set(shopHabits{replace: func(world.Request) *world.Reply { return &world.Reply{Status: http.StatusInternalServerError} }})
			time.Sleep(4 * time.Minute)
		},
	} {
		runShop(t, name, searchingForHealth, func(_ *testing.T, w *world.World, app *shop) {
			app.set(shopHabits{lifetime: 40 * time.Minute})
			app.start()
			time.Sleep(30 * time.Minute) // the session is due for renewal, and is used for another 6 minutes

			outage(app)
			app.set(shopHabits{})
			w.Until(36*time.Minute + 5*time.Second)

			began := time.Now()
			app.publishEach(20*time.Minute, "good")
			w.WantDuration("the wait", w.Requests("good")[0].At.Sub(began), "0s..1s")
		})
	}
}

func TestAChangedPasswordIsTriedAtMostFourTimesIn15Minutes(t *testing.T) {
	for name, c := range map[string]struct {
		habits   shopHabits
		settings []string
		want     func(*shop, ...int)
	}{
		"401":                     {shopHabits{password: "other"}, nil, (*shop).wantLoginPauses},
		"no token":                {shopHabits{password: "other", loginForm: true}, nil, (*shop).wantEarlyTryAndPauses},
		"cookies that never work": {shopHabits{password: "other", loginForm: true}, withCookies, (*shop).wantEarlyTryAndPauses},
	} {
		runShop(t, name, c.settings, func(_ *testing.T, _ *world.World, app *shop) {
			r := app.start()
			app.set(c.habits)
			app.revoke()

			app.publishEach(51*time.Minute, "a")
			app.wantHeld(r, "FORWARD_LOGIN_PASSWORD")
			c.want(app, 0, 30, 300, 900, 900, 900)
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
		app.publishEach(20*time.Minute, "a")
		app.wantLogins(1 + 4)
	})
}
