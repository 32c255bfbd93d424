package lookup

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// inFile returns a setting whose value comes from a file.
func inFile(t *testing.T, setting, value string) string {
	file := filepath.Join(t.TempDir(), "value")
	must.Succeed(t, os.WriteFile(file, []byte(value+"\n"), 0o600))
	return setting + "_FILE=" + file
}

// allThatIsShown returns the log, the status, the dead letters, and what the commands print.
func allThatIsShown(w *world.World, r *world.Replica) string {
	return fmt.Sprint(
		w.Logs(),
		r.Status(),
		r.Admin("GET /queues/orders/messages").Body,
		story.FirstDeadLetterHeaders(w),
		r.Command("check", "--dry-request", "{}").Stdout,
		r.Command("config", "--set").Stdout,
	)
}

func TestTheSecretsOfAWebhookAreShownNowhere(t *testing.T) {
	webhook := inFile(t, "FORWARD_URL", "http://"+world.ServiceAddress+"/s3cret-path/send")
	echo := func(r world.Request) world.Reply {
		return world.Reply{Status: http.StatusUnprocessableEntity, Body: "refused " + r.Path + " of " + r.Header.Get("X-Token")}
	}
	redirect := func(r world.Request) world.Reply { return story.SeeOther(r.Path + "/") }
	const batches = "FORWARD_BATCH=10 " + world.RetryUnknown
	entry := world.Reply{Body: `[{"key":"a","outcome":"reject","error":"bad s3cret-token"}]`}

	for name, c := range map[string]struct {
		handler       func(world.Request) world.Reply
		setting, want string
	}{
		"an echo":             {echo, inFile(t, "FORWARD_HEALTH_PATH", "/s3cret-path/me?key=s3cret-key"), "refused /*** of ***"},
		"a broken connection": {world.Always(world.Reply{Drop: true}), "", "post to http://service:8080/***"},
		"a redirect":          {redirect, "RETRY_MAX_ATTEMPTS=1", "redirect to /***/"},
		"a refused batch":     {echo, batches, "refused /*** of ***"},
		"an entry of a batch": {world.Always(entry), batches, `"error":"bad ***"`},
	} {
		environ := append([]string{"FORWARD_URL=", webhook, "FORWARD_HEADERS=X-Token: s3cret-token"}, strings.Fields(c.setting)...)

		world.RunCase(t, name, world.Options{Environ: environ}, func(t *testing.T, w *world.World) {
			w.Handle(c.handler)
			r := w.Start("first")
			w.Publish("a")
			time.Sleep(2 * time.Minute)

			must.Contain(t, story.FirstDeadLetterHeaders(w), c.want)
			must.Omit(t, allThatIsShown(w, r), "s3cret")

			outage := world.Always(world.Reply{Status: http.StatusBadGateway})
			w.Handle(outage)
			w.HandleGet(outage)
			w.Publish("b")
			time.Sleep(10 * time.Second)

			must.Omit(t, allThatIsShown(w, r), "s3cret")
		})
	}
}

// quotingService has a login with short sessions. It refuses work, quoting the login, the search and every session so far.
func quotingService(w *world.World) func(world.Request) world.Reply {
	return func(r world.Request) world.Reply {
		switch {
		case strings.HasPrefix(r.Path, "/login"):
			second := int(w.Elapsed().Seconds())
			return world.Reply{
				Header: http.Header{"Set-Cookie": {fmt.Sprint("sid=s3cret-cookie-", second)}},
				Body:   fmt.Sprintf(`{"access_token":"s3cret-token-%d","expires_in":20}`, second),
			}
		case !strings.Contains(r.Header.Get("Authorization"), "s3cret"):
			return world.Reply{Status: http.StatusUnauthorized}
		case r.Path == "/search":
			return world.Reply{Body: "[]"}
		}

		sent := regexp.MustCompile(`s3cret[\w%-]+`).FindAllString(fmt.Sprintf("%#v", w.Requests()), -1)
		slices.Sort(sent)
		return world.Reply{Status: http.StatusUnprocessableEntity, Body: "bad password: " + strings.Join(slices.Compact(sent), " ")}
	}
}

func TestTheSecretsOfTheLoginAndTheSearchAreShownNowhere(t *testing.T) {
	const service = "http://" + world.ServiceAddress

	environ := []string{
		"FORWARD_STATUS_DONE=201", "FORWARD_HEALTH_PATH=lookup", "FORWARD_ON_UNKNOWN=lookup", "FORWARD_LOOKUP_TEXT={mark}",
		"FORWARD_HEADERS=Authorization: Bearer {login-token}\nCookie: {login-cookies}",
		inFile(t, "FORWARD_LOGIN_URL", service+"/login/s3cret-path?tenant=s3cret-query"),
		"FORWARD_LOGIN_HEADERS=X-Client: s3cret-login-header",
		"FORWARD_LOGIN_BODY=form:grant_type=password&client=s3cret-login-body&password={login-password}",
		"FORWARD_LOGIN_PASSWORD=s3cret-Pässwort",
		"FORWARD_LOOKUP_URL=" + service + "/search",
		"FORWARD_LOOKUP_HEADERS=X-Client: s3cret-search-header",
		`FORWARD_LOOKUP_BODY=jq:{q:$mark,key:"s3cret-search-body"}`,
	}

	for name, c := range map[string]struct{ body, want string }{
		"a refusal":       {`jq:{note:$mark,key:"s3cret-body"}`, "bad password:" + strings.Repeat(" ***", 12)},
		"an error in jq":  {`jq:{note:$mark,key:error("no SKU for \($login_token)")}`, "fails near line 1, column 40: no SKU for ***"},
		"a literal in jq": {`jq:{note:$mark,key:("s3cret-body" | tonumber)}`, "FORWARD_BODY"},
		"a mistake in jq": {`jq:{note:$mark,key:($login_token * 5 + 1)}`, "FORWARD_BODY"},
	} {
		options := world.Options{Environ: append(slices.Clone(environ), "FORWARD_BODY="+c.body)}

		world.RunCase(t, name, options, func(t *testing.T, w *world.World) {
			w.Handle(quotingService(w))
			r := w.Start("first")
			time.Sleep(time.Minute)

			w.PublishTo(world.Queue, amqp.Publishing{MessageId: "a", Body: []byte("{}")})
			w.Await("the dead letter", func() bool { return len(w.Broker.Messages(world.DeadLetterQueue)) > 0 })
			must.Contain(t, story.FirstDeadLetterHeaders(w), c.want)

			w.Handle(func(r world.Request) world.Reply {
				return world.Reply{Status: http.StatusUnauthorized, Body: fmt.Sprintf("%#v", r)}
			})
			w.Publish("b")
			time.Sleep(time.Minute)

			shown := allThatIsShown(w, r)
			must.Contain(t, shown, "the login at "+service+"/*** failed")
			must.Omit(t, shown, "s3cret")
		})
	}
}

func TestATokenInAnyPathOfTheServiceIsShownNowhere(t *testing.T) {
	const service = "http://" + world.ServiceAddress

	for name, settings := range map[string][]string{
		"without a health path": {},
		"a health path":         {"FORWARD_HEALTH_PATH=/up/s3cret-of-the-health"},
		"a lookup":              {"FORWARD_ON_UNKNOWN=lookup", "FORWARD_LOOKUP_URL=" + service + "/s3cret-of-the-lookup/{id}"},
		"a login": {
			"FORWARD_LOGIN_URL=" + service + "/login/s3cret-of-the-login", "FORWARD_LOGIN_BODY=form:user=bot",
			"FORWARD_HEADERS=Authorization: Bearer {login-token}", "FORWARD_HEALTH_PATH=/me", "FORWARD_STATUS_DONE=204",
		},
	} {
		environ := append([]string{"FORWARD_URL=" + service + "/v2/bot17:s3cret%2Bof-the-hook/send"}, settings...)

		world.RunCase(t, name, world.Options{Environ: environ}, func(t *testing.T, w *world.World) {
			quoteAll := func(status int) func(world.Request) world.Reply {
				return func(world.Request) world.Reply {
					var paths []string
					for _, request := range w.Requests() {
						paths = append(paths, request.Path)
					}
					slices.Sort(paths)
					return world.Reply{Status: status, Body: "refused " + strings.Join(slices.Compact(paths), " ")}
				}
			}

			refuse := func(r world.Request) world.Reply {
				switch {
				case strings.HasPrefix(r.Path, "/login/"):
					return world.Reply{Body: `{"access_token":"s3cret-token"}`}
				case strings.HasPrefix(r.Path, "/up/"), r.Path == "/me" && r.Header.Get("Authorization") == "Bearer s3cret-token":
					return world.Reply{Status: http.StatusOK}
				case r.Path == "/me":
					return world.Reply{Status: http.StatusUnauthorized}
				case strings.HasSuffix(r.Path, "/send"):
					return quoteAll(http.StatusUnprocessableEntity)(r)
				}
				return world.Reply{Status: http.StatusNotFound}
			}

			w.Handle(refuse)
			w.HandleGet(refuse)
			r := w.Start("first")
			w.Publish("a")
			time.Sleep(2 * time.Minute)

			shown := allThatIsShown(w, r)
			must.Contain(t, shown, service+"/v2/***/send")
			must.Contain(t, story.FirstDeadLetterHeaders(w), "refused ", "/v2/***/send")
			must.Omit(t, shown, "s3cret")

			w.Handle(quoteAll(http.StatusBadGateway))
			w.HandleGet(quoteAll(http.StatusBadGateway))
			w.Publish("b")
			time.Sleep(2 * time.Minute)

			must.Omit(t, allThatIsShown(w, r), "s3cret")
		})
	}
}
