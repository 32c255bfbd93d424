package lookup

import (
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

var stockNotFound = world.Reply{
	Status: 404,
	Body: "<html>\r\n<head><title>404 Not Found</title></head>\r\n<body>\r\n" +
		"<center><h1>404 Not Found</h1></center>\r\n<hr><center>nginx/1.22.1</center>\r\n</body>\r\n</html>\r\n",
}

func TestAPageThatAnswersLookupsDoesNotPassForDone(t *testing.T) {
	// Each function says whether the page is up, from the number of the message's own lookups so far.
	for name, pageIsUp := range map[string]func(own bool, lookups int32) bool{
		"around the lookup":      func(_ bool, lookups int32) bool { return lookups < 2 },
		"ends right after it":    func(own bool, lookups int32) bool { return lookups == 0 || own && lookups == 1 },
		"begins right before it": func(_ bool, lookups int32) bool { return lookups == 1 },
	} {
		world.RunCase(t, name, askingTheService, func(_ *testing.T, w *world.World) {
			w.Script("a", story.RepliesWith(502, 204)...)
			w.Start("first")
			w.Publish("a")
			w.AwaitRequest("a", 1)

			var lookups atomic.Int32
			w.HandleGet(func(r world.Request) world.Reply {
				if r.ID == "a" {
					lookups.Add(1)
				}
				if pageIsUp(r.ID == "a", lookups.Load()) {
					return world.Reply{Body: "Sign in"}
				}
				return world.Reply{Status: 404}
			})
			time.Sleep(time.Minute)

			w.WantRequests("a #1 502", "a lookup 200", "a lookup 404", "a lookup 404", "a #2 204")
			w.WantFinished()
		})
	}
}

func TestOnlyTheServicesOwnFresh404MeansNotDone(t *testing.T) {
	aged := func(status int, age string) world.Reply {
		return world.Reply{Status: status, Header: http.Header{"Age": {age}}}
	}

	for name, c := range map[string]struct {
		lookups []world.Reply
		want    []string
	}{
		"a stock page":     {[]world.Reply{stockNotFound, {Status: 200}}, []string{"a lookup 404", "a lookup 200", "a lookup 200"}},
		"from a cache":     {[]world.Reply{aged(404, "7"), {Status: 204}}, []string{"a lookup 404", "a lookup 204", "a lookup 204"}},
		"through a cache":  {[]world.Reply{aged(404, "0")}, []string{"a lookup 404", "a lookup 404", "a #2 204"}},
		"done, but cached": {[]world.Reply{aged(200, "7")}, []string{"a lookup 200", "a lookup 200"}},
	} {
		world.RunCase(t, name, askingTheService, func(_ *testing.T, w *world.World) {
			w.Script("a", story.RepliesWith(502, 204)...)
			w.ScriptLookup("a", c.lookups...)
			w.Start("first", "FORWARD_STATUS_DONE=204")
			w.Publish("a")
			time.Sleep(time.Minute)

			w.WantRequests(append([]string{"a #1 502"}, c.want...)...)
			w.WantFinished()
		})
	}
}

// A web server may replace every error page, or answer lookups from files.
func TestALookupWhose404IsAlwaysAStockPageWorksWithAWarning(t *testing.T) {
	world.Run(t, askingTheService, func(_ *testing.T, w *world.World) {
		w.HandleGet(world.Always(stockNotFound))
		w.Script("a", story.RepliesWith(502, 204)...)
		w.Start("first")
		w.Publish("a")
		time.Sleep(time.Minute)

		w.WantRequests("a #1 502", "a lookup 404", "a lookup 404", "a #2 204")
		w.WantLogged(1, "the lookup's 404 is a web server's stock page")
		w.WantFinished()
	})
}

func TestAPageThatAnswersLookupsEndsNoJob(t *testing.T) {
	world.Run(t, story.WithJobs, func(_ *testing.T, w *world.World) {
		w.Script("a", world.Accept)
		w.Start("first", "FORWARD_ON_UNKNOWN=lookup", "FORWARD_LOOKUP_URL="+world.LookupURL, "FORWARD_WORK_CONCURRENCY=1", "RETRY_BACKOFF=30s")
		w.Publish("a")
		w.Until(time.Second)
		w.Publish("b")

		w.HandleGet(world.Always(story.SignInPage))
		w.Until(15 * time.Minute)
		w.Want("requests beyond the job limit", len(w.Requests("b")), 0)

		w.Job("a", 1).WantReport("done", http.StatusNoContent)
		w.Until(17 * time.Minute)
		story.WantJobsSettled(w)
	})
}

func TestAPageThatFitsBetweenTheControlsDecidesNothing(t *testing.T) {
	for name, c := range map[string]struct {
		lookups  []world.Reply
		requests int
		settings []string
	}{
		"200 for missing work":  {story.RepliesWith(200, 404), 2, nil},
		"404 for saved work":    {story.RepliesWith(404, 200), 1, nil},
		"200 under a slow rate": {story.RepliesWith(200, 404), 2, []string{"FORWARD_RATE=0.5"}},
		"404 under a slow rate": {story.RepliesWith(404, 200), 1, []string{"FORWARD_RATE=0.5"}},
	} {
		world.RunCase(t, name, askingTheService, func(_ *testing.T, w *world.World) {
			var requests atomic.Int32
			w.Handle(func(r world.Request) world.Reply {
				requests.Add(1)
				return world.Reply{Drop: r.Earlier == 0}
			})
			w.ScriptLookup("a", c.lookups...)

			w.Start("first", append(c.settings, "FORWARD_HEALTH_PATH=/health")...)
			w.Publish("a")
			time.Sleep(2 * time.Minute)

			w.Want("requests", int(requests.Load()), c.requests)
			w.WantFinished()
		})
	}
}
