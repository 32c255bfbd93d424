package request

import (
	"net/http"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestAMisroutedProbeDoesNotStallAHealthyQueue(t *testing.T) {
	for name, c := range map[string]struct {
		kind  frontKind
		probe world.Reply
	}{
		"a dead backend":       {likeNginx, nginxPage(502)},
		"return 503":           {likeNginx, nginxPage(503)},
		"another app's 503":    {likeNginx, world.Reply{Status: 503, Body: "back soon"}},
		"a proxy without name": {likeTraefik, likeTraefik.down},
	} {
		runBehind(t, name, c.kind, withQuickRetries(world.RetryUnknown), func(w *world.World, f *front) {
			f.answerProbes(c.probe)
			w.Script("a", world.Reply{Status: 503}, world.Reply{})
			startProven(w)
			w.Publish("a")
			time.Sleep(2 * time.Second)

			w.WantRequests("before #1 200", "a #1 503", "a #2 200")
			w.WantLogged(0, "waiting", "part=service")
		})
	}
}

// By default every attempt is a last one, so a retry asks the probe first, and is never the trial that could prove it wrong.
func TestByDefaultANewMessageEndsTheStallOfAMisroutedProbe(t *testing.T) {
	runBehind(t, "a dead backend", likeNginx, withQuickRetries(), func(w *world.World, f *front) {
		f.answerProbes(nginxPage(502))
		w.Script("deferred", world.Reply{Status: 503}, world.Reply{})
		r := startProven(w)

		story.PublishThenWait(w, 2*time.Minute, "deferred")
		story.PublishThenWait(w, 15*time.Second, "new")

		w.WantRequests("before #1 200", "deferred #1 503", "deferred #2 200", "new #1 200")
		w.WantLogged(1, probeLies)
		r.WantState("consuming")
		w.WantFinished()
	})
}

func TestAProbeThatFailsAroundASuccessIsIgnoredUntilItPasses(t *testing.T) {
	runBehind(t, "nginx", likeNginx, withQuickRetries(world.RetryUnknown), func(w *world.World, f *front) {
		f.answerProbes(nginxPage(502))
		w.Script("crash", world.Reply{Drop: true}, world.Reply{})
		r := startProven(w)
		w.WantLogged(1, "the probe finds the service down", "level=WARN")

		w.Publish("a")
		time.Sleep(time.Second)
		w.WantLogged(1, probeLies, "level=WARN")
		w.Publish("crash")
		time.Sleep(15 * time.Second)
		w.WantDone("before", "a", "crash")

		f.intercept(nil)
		time.Sleep(5 * time.Minute)
		f.setDown(true)
		w.Publish("b")
		time.Sleep(time.Second)
		r.WantMetric(serviceUp, 0)
	})
}

func TestAnOutageRightAfterTheFirstSuccessIsNoticed(t *testing.T) {
	runBehind(t, "nginx", likeNginx, withQuickRetries(), func(w *world.World, f *front) {
		w.Handle(func(world.Request) world.Reply {
			w.Net.Refuse(world.ServiceAddress, true)
			return world.Reply{}
		})
		r := startProven(w)
		w.Publish("a")
		time.Sleep(time.Second)

		r.WantMetric(serviceUp, 0)
		w.WantLogged(0, probeLies)
	})
}

func TestAServiceWithBatchesMayRefuseTheProbeWith503(t *testing.T) {
	runBehind(t, "busy", likeTraefik, withQuickRetries("FORWARD_BATCH=10", world.RetryUnknown), func(w *world.World, f *front) {
		f.answerProbes(world.Reply{Status: 503}) // it lacks Delivery-Batch
		story.HandleBatches(w, func(entries []story.BatchEntry) world.Reply {
			if entries[0].String() == "a" {
				return world.Reply{Status: 503}
			}
			return story.Listed(entries)
		})
		r := startProven(w)
		w.Publish("a")
		time.Sleep(2 * time.Second)

		r.WantMetric(story.DoneDeliveries, 2)
	})
}

func TestABlindProbeDoesNotLetAnOutageDeadLetterTheQueue(t *testing.T) {
	file := world.Reply{Header: http.Header{"Etag": {`"2-5f3a"`}}, Body: "ok"}
	for name, c := range map[string]struct {
		settings       []string
		outage, resume time.Duration
		dead           int
	}{
		"by default":            {nil, 20 * time.Second, 50 * time.Second, 2},
		"no repeats":            {[]string{world.RetryUnknown, "FORWARD_UNKNOWN_MAX=0"}, 20 * time.Second, 50 * time.Second, 2},
		"a file as health path": {[]string{frontHealth}, 20 * time.Second, 50 * time.Second, 2},
		"seven trials":          {nil, 20 * time.Minute, 5 * time.Minute, 8},
	} {
		runBehind(t, name, likeApache, withQuickRetries(c.settings...), func(w *world.World, f *front) {
			f.intercept(func(r *http.Request) *world.Reply {
				return map[string]*world.Reply{"PROBE": new(apachePage(501)), "GET": &file}[r.Method]
			})
			r := startProven(w)
			f.setDown(true)
			ids := world.IDs("order", 60)
			for _, id := range ids {
				w.Publish(id)
				time.Sleep(c.outage / 60)
			}
			r.WantAdmin("GET /queues/orders/messages", http.StatusOK, "may be down behind its proxy")

			f.setDown(false)
			time.Sleep(c.resume)
			w.Want("dead letters", len(story.IDsInQueue(w, world.DeadLetterQueue)), c.dead)
			wantEachDoneOnce(w, ids)
		})
	}
}

func TestOneCrashBehindABlindProbeHoldsTheQueueOnlyForSeconds(t *testing.T) {
	options := world.Options{}
	runBehind(t, "Apache", likeApache, options, func(w *world.World, f *front) {
		f.answerProbes(apachePage(404))
		w.Script("killer", world.Reply{Drop: true})
		startProven(w)
		w.Publish("killer")
		time.Sleep(100 * time.Millisecond)

		good := world.IDs("order", 10)
		w.Publish(good...)
		time.Sleep(6 * time.Second)

		for _, id := range good {
			w.Want("requests for "+id, len(w.Requests(id)), 1)
		}
		w.WantFinished("killer unknown-outcome")
	})
}

func TestACachedHealthAnswerIsNoSignOfLife(t *testing.T) {
	for name, header := range map[string]http.Header{"old": {"Age": {"7"}}, "new": {"Age": {"0"}, "X-Varnish": {"32770 3"}}} {
		options := withQuickRetries(frontHealth, "FORWARD_STATUS_UNKNOWN=502-504", world.RetryUnknown)

		runBehind(t, name, likeVarnish, options, func(w *world.World, f *front) {
			f.intercept(func(r *http.Request) *world.Reply { return map[string]*world.Reply{"GET": {Header: header}}[r.Method] })
			startProven(w)
			w.WantLogged(1, probeBlind, "level=WARN", "proxy=Varnish")
			w.Want("the hint names the remedy", containsSecret(w, "Cache-Control: no-store"), true)

			f.setDown(true)
			w.Publish("a")
			time.Sleep(2 * time.Minute)
			f.setDown(false)
			time.Sleep(15 * time.Second)
			w.WantDone("before", "a")
			w.WantFinished()
		})
	}
}

func TestATimeoutIsFollowedByAHealthProbe(t *testing.T) {
	patient := frontKind{"Caddy", world.Reply{Hang: true}, emptyPage(502)}
	options := withQuickRetries(frontHealth, world.RetryUnknown)

	runBehind(t, "the proxy waits for the service", patient, options, func(w *world.World, f *front) {
		r := startProven(w)
		f.setDown(true)
		w.Publish("a")
		time.Sleep(time.Minute)
		r.WantMetric(serviceUp, 0)

		f.setDown(false)
		time.Sleep(10 * time.Second)
		w.WantRequests("before #1 200", "a #2 flagged 200")
	})
}

func TestTheHintAfter404sNamesTheHealthPathThatTraefikNeeds(t *testing.T) {
	noRouter := frontKind{"", world.Reply{Status: 404, Body: "404 page not found\n"}, likeTraefik.crashed}
	runBehind(t, "the router vanishes", noRouter, withQuickRetries(), func(w *world.World, f *front) {
		r := startProven(w)
		f.setDown(true)
		ids := world.IDs("order", 30)
		w.Publish(ids...)
		time.Sleep(5 * time.Second)
		w.WantText("the brake's hint", r.Status().Queues[0].Brake.Hint, "Behind Traefik, a stopped service gets 404 too: set FORWARD_HEALTH_PATH")

		r.Stop()
		w.Start("remedied", frontHealth)
		time.Sleep(time.Minute)
		f.setDown(false)
		time.Sleep(5 * time.Second)
		wantEachDoneOnce(w, ids)
		w.WantFinished()
	})
}

func TestOnlyValidRequestsPrecedeTheFirstMessage(t *testing.T) {
	for health, gets := range map[string]int{"FORWARD_HEALTH_PATH=": 0, frontHealth: 2} {
		runBehind(t, health, likeNginx, withQuickRetries(health), func(w *world.World, f *front) { // it fails on a malformed request
			w.Start("first")
			time.Sleep(time.Minute)

			w.Want("GET requests", len(f.times("GET")), gets)
			w.Want("PROBE requests", len(f.times("PROBE")), 0)
		})
	}
}

// Traefik answers like any Go program while it has no route to a stopped container.
func TestA404IsInconclusiveWhileTheHealthPathFails(t *testing.T) {
	options := withQuickRetries(frontHealth, "FORWARD_ON_UNKNOWN=lookup", "FORWARD_LOOKUP_URL=http://"+frontAddress+"/lookup/{id}")
	runBehind(t, "no route", likeTraefik, options, func(w *world.World, f *front) {
		w.Script("a", world.Reply{Drop: true}, world.Reply{})
		w.ScriptLookup("a", world.Reply{Status: 200})
		startProven(w)
		w.Publish("a")
		time.Sleep(time.Second)

		f.intercept(func(*http.Request) *world.Reply { return &world.Reply{Status: 404, Body: "404 page not found\n"} })
		time.Sleep(time.Minute)
		f.intercept(nil)
		time.Sleep(time.Minute)

		w.WantRequests("before #1 200", "a #1 unanswered", "a lookup 200", "a lookup 200")
		w.WantFinished()
	})
}
