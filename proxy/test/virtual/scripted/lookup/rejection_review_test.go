package lookup

import (
	"cmp"
	"net/http"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/world"
)

var withFixedCookie = world.Options{Environ: []string{
	"FORWARD_HEALTH_PATH=/me", "FORWARD_HEADERS=Cookie: sid=1", "FORWARD_STATUS_DONE=201", "FORWARD_STATUS_REJECT=200,400,422",
}}

func TestARejectionDoesNotCountWhileTheHealthPathDeniesAccess(t *testing.T) {
	for _, status := range []int{302, 400, 401, 403} {
		world.RunCase(t, http.StatusText(status), withFixedCookie, func(_ *testing.T, w *world.World) {
			r := w.Start("first")
			time.Sleep(time.Second)

			w.Handle(world.Always(world.Reply{Body: "Please log in"}))
			w.HandleGet(world.Always(world.Reply{Status: status}))
			w.Publish(world.IDs("order", 30)...)
			time.Sleep(time.Minute)
			r.WantMetric("rabbitonce_service_up", 0)

			w.Handle(world.Always(world.Reply{Status: http.StatusCreated}))
			w.HandleGet(nil)
			time.Sleep(5 * time.Second)
			w.WantFinished()
		})
	}
}

func TestADeclinedMessageIsSentOnce(t *testing.T) {
	for name, c := range map[string]struct {
		health   world.Reply
		action   string
		status   int // replaces 422
		settings []string
	}{
		"healthy":                 {},
		"429":                     {health: world.Reply{Status: 429}},
		"500":                     {health: world.Reply{Status: 500}},
		"503":                     {health: world.Reply{Status: 503}},
		"404":                     {health: world.Reply{Status: 404}},
		"hangs":                   {health: world.Reply{Hang: true}},
		"hangs up":                {health: world.Reply{Drop: true}},
		"403 with Retry-After":    {health: world.Reply{Status: 403, Header: http.Header{"Retry-After": {"60"}}}},
		"a listed redirect":       {health: world.Reply{Status: 302}, settings: []string{"FORWARD_HEALTH_STATUS=200,302"}},
		"the fail text in a path": {health: world.Reply{Body: "errors: 0"}, settings: []string{"FORWARD_FAIL_TEXT=errors"}},
		"402":                     {health: world.Reply{Status: 403}, status: 402, settings: []string{"FORWARD_STATUS_REJECT=402"}},
		"Delivery-Action":         {health: world.Reply{Status: 401}, action: "reject"},
	} {
		decline := func(w *world.World) {
			w.Start("first", c.settings...)
			time.Sleep(time.Second)

			w.Script("a", world.Reply{Status: cmp.Or(c.status, 422), Header: http.Header{"Delivery-Action": {c.action}}})
			w.HandleGet(world.Always(c.health))
			w.Publish("a")
			time.Sleep(20 * time.Second)

			w.Want("requests", len(w.Requests("a")), 1)
			w.WantFinished("a rejected")
		}

		world.RunCase(t, name, withFixedCookie, func(_ *testing.T, w *world.World) { decline(w) })
		runShop(t, name+", with a login", nil, func(_ *testing.T, w *world.World, _ *shop) { decline(w) })
	}
}

// It needs retry, because by default a quiet queue also checks its service before each request.
func TestConcurrentRejectionsShareTheirHealthChecks(t *testing.T) {
	for name, c := range map[string]struct {
		health world.Reply
		checks int
	}{
		"it hangs":                               {world.Reply{Hang: true}, 1},
		"it passes, but began before the others": {world.Reply{Delay: time.Second}, 2},
	} {
		world.RunCase(t, name, withFixedCookie.With(world.RetryUnknown), func(_ *testing.T, w *world.World) {
			w.Handle(world.Always(world.Reply{Status: http.StatusCreated}))
			w.Start("first", "FORWARD_CONCURRENCY=8")
			w.Publish(world.IDs("good", 30)...)
			time.Sleep(10 * time.Second)
			before := len(w.Gets())

			w.Script("declined-0", world.Reply{Status: 422})
			w.Handle(world.Always(world.Reply{Status: 422, Delay: 50 * time.Millisecond}))
			w.HandleGet(world.Always(c.health))
			w.Publish(world.IDs("declined", 8)...)
			time.Sleep(7100 * time.Millisecond) // a health check's time limit, and two seconds for the new dead-letter queue

			w.Want("health checks", len(w.Gets())-before, c.checks)
			w.WantQueue(world.DeadLetterQueue, 8, 0)
		})
	}
}

func TestARejectionIsReviewedWithItsOwnSession(t *testing.T) {
	runShop(t, "the next one is in use", nil, func(_ *testing.T, w *world.World, app *shop) {
		app.set(shopHabits{denied: func(r world.Request) world.Reply {
			return world.Reply{Status: 400, Delay: map[string]time.Duration{"slow": 3 * time.Second}[r.ID]}
		}})
		app.start()
		ids := world.IDs("good", 10)
		app.publishEach(time.Second, ids...)

		app.revoke()
		w.Publish("slow", "quick")
		time.Sleep(10 * time.Second)

		app.wantExact(append(ids, "slow", "quick")...)
		app.wantLogins(2)
	})
}
