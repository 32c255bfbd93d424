package lookup

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestCheckProvesALogin(t *testing.T) {
	runShop(t, "with the body and the search", searchingForHealth, func(t *testing.T, w *world.World, app *shop) {
		result := w.Command("check", "--dry-request", "{}")

		w.Want("exit code", result.Code, 0)
		must.Contain(t, result.Stdout, "FORWARD_LOGIN_URL works", "fails with a made-up session", "finds the dry request's work")
		app.wantLogins(1)
		w.Want("requests that do work", len(app.requestsTo("/messages")), 1)
	})

	for name, c := range map[string]struct {
		habits   shopHabits
		settings []string
		remedy   string
	}{
		"a wrong password":       {shopHabits{password: "other"}, nil, "correct FORWARD_LOGIN_PASSWORD"},
		"the same in a form":     {shopHabits{password: "other", loginForm: true}, withCookies, "correct FORWARD_LOGIN_PASSWORD"},
		"another kind of answer": {answering("/login", world.Reply{Body: `{"token":"t"}`}), nil, "set FORWARD_LOGIN_ANSWER"},
		"a public health path":   {answering("/me", world.Reply{}), nil, "to a path that needs the login"},
		"credentials in the URL": {
			answering("/me", world.Reply{}),
			[]string{withCookies[0], "FORWARD_URL=http://bot:hunter2@" + world.ServiceAddress + "/messages"},
			"the credentials of FORWARD_URL in place of a session, remove them",
		},
		"credentials in a header": {
			answering("/me", world.Reply{}),
			[]string{withCookies[0] + "\nAuthorization: Basic Ym90Omh1bnRlcjI="},
			"the credentials of FORWARD_HEADERS in place of a session, remove them",
		},
		"a user who may only read": {answering("/messages", world.Reply{Status: 403}), nil, "scopes in FORWARD_LOGIN_BODY"},
	} {
		settings := slices.Concat(c.settings, []string{"QUEUES=orders,refunds,invoices"})

		runShop(t, name, settings, func(t *testing.T, w *world.World, app *shop) {
			app.set(c.habits)
			result := w.Command("check", "--dry-request", "{}")

			w.Want("exit code", result.Code, 1)
			must.Contain(t, result.Stdout, c.remedy)
			app.wantLogins(1)
		})
	}

	for body, warns := range map[string]bool{
		"form:grant_type=refresh_token&refresh_token={login-password}":      true,
		`jq:{grant_type: "refresh_token", refresh_token: $login_password}`:  true,
		"form:grant_type=password&scope=refresh_token&key={login-password}": false,
	} {
		runShop(t, body, []string{"FORWARD_LOGIN_BODY=" + body}, func(_ *testing.T, w *world.World, _ *shop) {
			w.Want("a warning", strings.Contains(w.Command("check").Stdout, "sends a refresh token"), warns)
		})
	}

	runShop(t, "a service without GET", nil, func(t *testing.T, w *world.World, app *shop) {
		app.set(answering("/me", world.Reply{Status: http.StatusMethodNotAllowed}))
		output := w.Command("check").Stdout

		must.Contain(t, output, "FORWARD_HEALTH_PATH=lookup")
		must.Omit(t, output, "add a route")
	})
}

func TestNeitherASessionNorThePasswordIsShown(t *testing.T) {
	for name, settings := range map[string][]string{"token": nil, "cookies": withCookies, "search": searchingForHealth} {
		runShop(t, name, settings, func(t *testing.T, w *world.World, app *shop) {
			echo := func(r world.Request) world.Reply { return world.Reply{Status: 401, Body: "who is " + sessionOf(r)} }
			app.set(shopHabits{denied: echo})
			r := app.start("LOG_LEVEL=debug")

			var shown string
			look := func() {
				state, err := json.Marshal(r.Status())
				must.Succeed(t, err)

				shown += fmt.Sprint(w.Logs(), story.StatusPageOf(r), string(state), w.Command("config"),
					w.Command("check", "--dry-request", "{}"), w.Command("inspect", world.Queue))
				for _, letter := range w.Broker.Messages(world.DeadLetterQueue) {
					shown += fmt.Sprintf("%s", letter.Headers)
				}
			}

			app.publishEach(time.Second, "declined-1")
			app.revoke()
			app.publishEach(5*time.Second, "declined-2")
			look()

			app.set(shopHabits{denied: echo, password: "other"})
			app.revoke()
			app.publishEach(10*time.Second, "a")
			look()

			must.Contain(t, shown, "declined for *** with ***", "who is ***", "invalid_client", "FORWARD_LOGIN_PASSWORD")
			must.Omit(t, shown, shopSession, "Kx-pass")
		})
	}
}

func TestCheckLeadsToASearchByPostWithAFixedToken(t *testing.T) {
	fixedToken := []string{"FORWARD_LOGIN_URL=", "FORWARD_LOGIN_BODY=", "FORWARD_LOGIN_PASSWORD=", "FORWARD_HEADERS=Cookie: sid=fixed"}

	for remedy, settings := range map[string][]string{
		"put its query into FORWARD_LOOKUP_BODY":  {"FORWARD_LOOKUP_BODY=", searchAt + "{mark}", "FORWARD_HEALTH_PATH=/me"},
		"set FORWARD_FAIL_TEXT to a text":         {"FORWARD_FAIL_TEXT="},
		"has FORWARD_FAIL_TEXT without the login": nil,
	} {
		runShop(t, remedy, slices.Concat(searchingForHealth, fixedToken, settings), func(t *testing.T, w *world.World, app *shop) {
			app.sessions["fixed"] = time.Now()
			app.set(shopHabits{denied: world.Always(world.Reply{Body: "errors"}), replace: func(r world.Request) *world.Reply {
				if r.Method == http.MethodGet && r.Path != "/me" {
					return &world.Reply{Status: http.StatusMethodNotAllowed}
				}
				return nil
			}})

			must.Contain(t, w.Command("check", "--dry-request", "{}").Stdout, remedy)
		})
	}
}
