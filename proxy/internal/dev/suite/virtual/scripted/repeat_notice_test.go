package scripted

import (
	"net/http"
	"testing"
	"time"

	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/world"
	"rabbitonce/proxy/status"
)

// shownNotice returns the first notice of this name that any queue has, or the zero value.
func shownNotice(r *world.Replica, name string) status.Notice {
	_, queues := r.Snapshots()
	for _, queue := range queues {
		for _, notice := range queue.Notices() {
			if notice.Name == name {
				return notice
			}
		}
	}
	return status.Notice{}
}

// serveWithOneWorker lets requests wait in line. Each is worked on, even if its caller has left.
func serveWithOneWorker(w *world.World, work time.Duration) {
	freeAt := make(chan time.Duration, 1)
	freeAt <- 0

	w.Handle(func(world.Request) world.Reply {
		end := max(<-freeAt, w.Elapsed()) + work
		freeAt <- end
		return world.Reply{Delay: end - w.Elapsed()}
	})
}

func TestTimeoutsInLineAdviseALowerConcurrency(t *testing.T) {
	options := world.Options{Environ: []string{"QUEUES=a,b,c,d,other", "QUEUE_OTHER_FORWARD_URL=http://other:80/"}}

	start := func(w *world.World, settings ...string) *world.Replica {
		w.ServeServiceAt("other:80")
		serveWithOneWorker(w, 5*time.Second)
		for _, queue := range []string{"a", "b", "c", "d"} {
			for _, id := range world.IDs(queue, 10) {
				w.PublishTo(queue, world.Message(id))
			}
		}
		return w.Start("first", settings...)
	}

	world.RunCase(t, "by default", options, func(t *testing.T, w *world.World) {
		r := start(w)
		w.Until(3 * time.Minute)

		must.Contain(t, shownNotice(r, "resent").Remedy, "up to 16 requests", "4 queues", "lower FORWARD_CONCURRENCY")
	})

	world.RunCase(t, "as advised", options, func(_ *testing.T, w *world.World) {
		start(w, "FORWARD_CONCURRENCY=1")
		w.Until(4 * time.Minute)

		w.Want("requests", len(w.Requests()), 40)
		w.WantLogged(0, "", "notice=resent")
	})
}

func TestEveryNoticeOfTimeoutsBeginsWithTheWorkers(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Hang: true}))
		r := w.Start("first")
		w.Publish(world.IDs("order", 40)...)

		for _, name := range []string{"hanging", "brake"} {
			for shownNotice(r, name).Severity < status.SeverityWarning && w.Elapsed() < 10*time.Minute {
				time.Sleep(5 * time.Second)
			}

			remedy := shownNotice(r, name).Remedy
			must.Contain(t, remedy, "Compare the service's workers", "up to 4 requests")
			must.Omit(t, remedy, "aise FORWARD_CONCURRENCY", "FORWARD_HEALTH_PATH")
		}
	})
}

func TestARequestThatASilentStoreCutOffAdvisesALongerLease(t *testing.T) {
	play := func(w *world.World, settings ...string) status.Notice {
		w.Handle(world.Always(world.Reply{Delay: 30 * time.Second}))
		r := w.Start("first", settings...)
		w.Publish("a", "b", "c", "d")

		w.Until(9 * time.Second)
		w.SetStoreDown(true)
		w.Until(29 * time.Second)
		w.SetStoreDown(false)

		w.Until(5 * time.Minute)
		return shownNotice(r, "resent")
	}

	world.RunCase(t, "by default", world.Options{}, func(t *testing.T, w *world.World) {
		notice := play(w)

		w.Want("requests", len(w.Requests()), 8)
		must.Contain(t, w.Logged("the brake is on")[0].String(), "DEDUP_LEASE=65s")
		must.Contain(t, notice.Remedy, "DEDUP_LEASE=65s", "rolls back")
		must.Omit(t, notice.Remedy, "FORWARD_CONCURRENCY")
	})

	world.RunCase(t, "as advised", world.Options{}, func(_ *testing.T, w *world.World) {
		w.Want("the notice", play(w, "DEDUP_LEASE=65s").What, "")
		w.WantOnce("a", "b", "c", "d")
	})
}

func TestAFirstRepeatInformsAndASecondWarns(t *testing.T) {
	const took = 30 * time.Second
	const raiseProxyTimeout = "above FORWARD_TIMEOUT (60s)"
	dropped := world.Reply{Delay: took, Drop: true}

	for name, tc := range map[string]struct {
		settings   []string
		id, remedy string
		reply      world.Reply
	}{
		"a lost connection": {nil, "order", raiseProxyTimeout, dropped},
		"a 504":             {nil, "order", raiseProxyTimeout, world.Reply{Delay: took, Status: http.StatusGatewayTimeout}},
		"in batches":        {[]string{"FORWARD_BATCH=10"}, "order", raiseProxyTimeout, dropped},
		"in order":          {[]string{"ORDERING=queue"}, "order", raiseProxyTimeout, dropped},
		"without an ID":     {[]string{"DEDUP_ON_MISSING_ID=forward"}, "", raiseProxyTimeout, dropped},
		"a listed status": {
			[]string{"FORWARD_STATUS_UNKNOWN=499-599"},
			"order", "service's log",
			world.Reply{Delay: took, Status: http.StatusInternalServerError},
		},
	} {
		options := world.Options{Environ: tc.settings, Arguments: map[string]any{"x-single-active-consumer": true}}

		world.RunCase(t, name, options, func(t *testing.T, w *world.World) {
			w.Script(tc.id, tc.reply)
			w.Handle(world.Always(tc.reply))
			r := w.Start("first")
			w.Publish(tc.id)

			w.Until(80 * time.Second)
			notice := shownNotice(r, "resent")
			w.Want("requests", len(w.Requests()), 2)
			w.Want("after one repeat", notice.Severity, status.SeverityInfo)
			must.Contain(t, notice.Said, "after 30 s")
			must.Contain(t, notice.Remedy, tc.remedy)
			w.WantLogged(1, "the outcome of a request is unknown")

			w.Until(150 * time.Second)
			w.Want("requests", len(w.Requests()), 3)
			w.Want("after two", shownNotice(r, "resent").Severity, status.SeverityWarning)
		})
	}
}

func TestTheNextReplicaShowsARepeatAfterAShutdown(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Delay: 40 * time.Second}))
		old := w.Start("old")
		w.Publish("order")
		w.AwaitRequest("order", 1)
		old.Stop()

		r := w.Start("new")
		w.Until(2 * time.Minute)
		must.Contain(t, shownNotice(r, "resent").Remedy, "SHUTDOWN_GRACE=65s")

		w.Until(17 * time.Minute)
		w.Want("the notice later", shownNotice(r, "resent").What, "")
	})
}

func TestTheNextReplicaAdvisesNoGraceThatIsSet(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{"FORWARD_TIMEOUT=12s", "SHUTDOWN_GRACE=17s"}}, func(t *testing.T, w *world.World) {
		w.Script("order", world.Reply{Hang: true}, world.Reply{})
		old := w.Start("old")
		w.Publish("order")
		w.AwaitRequest("order", 1)
		old.Stop()

		r := w.Start("new")
		w.Until(time.Minute)

		remedy := shownNotice(r, "resent").Remedy
		must.Contain(t, remedy, "the replica that sent the earlier request")
		must.Omit(t, remedy, "SHUTDOWN_GRACE")
	})
}

func TestTheRepeatOfASilentJobIsShown(t *testing.T) {
	options := world.Options{Environ: []string{"FORWARD_WORK_MAX=1h", "FORWARD_SILENCE=10s"}}

	world.Run(t, options, func(t *testing.T, w *world.World) {
		w.Handle(world.AcceptFirst)
		r := w.Start("first")
		w.Publish("order")
		w.Until(3 * time.Minute)

		w.Want("requests", len(w.Requests()), 2)
		must.Contain(t, shownNotice(r, "resent").Remedy, "FORWARD_SILENCE")
	})
}

func TestOnlyABlindResendIsShownAsARepeat(t *testing.T) {
	withLookup := []string{"FORWARD_ON_UNKNOWN=lookup", "FORWARD_LOOKUP_URL=" + world.LookupURL}

	for name, tc := range map[string]struct {
		settings []string
		first    world.Reply
		requests int
	}{
		"a failure":      {nil, world.Reply{Status: http.StatusInternalServerError}, 2},
		"a dead letter":  {[]string{"FORWARD_ON_UNKNOWN=deadletter"}, world.Reply{Drop: true}, 1},
		"found not done": {withLookup, world.Reply{Drop: true}, 2},
	} {
		world.RunCase(t, name, world.Options{Environ: tc.settings}, func(_ *testing.T, w *world.World) {
			w.Script("order", tc.first, world.Reply{})
			w.Start("first")
			w.Publish("order")
			w.Until(2 * time.Minute)

			w.Want("requests", len(w.Requests()), tc.requests)
			w.WantLogged(0, "", "notice=resent")
		})
	}
}

func TestThePageNamesTheHealthPathIfABrokenServiceCountsAsUp(t *testing.T) {
	hangUp := world.Reply{Drop: true}
	unavailable := world.Reply{Status: http.StatusServiceUnavailable}

	for name, tc := range map[string]struct {
		settings []string
		reply    world.Reply
		messages int
		notice   string
		check    func(testing.TB, string, ...string)
	}{
		"a balancer hangs up": {nil, hangUp, 2, "waiting", must.Contain},
		"on a busy queue":     {nil, hangUp, 30, "brake", must.Contain},
		"without resends":     {[]string{"FORWARD_ON_UNKNOWN=deadletter"}, hangUp, 2, "dead-letters", must.Contain},
		"only 503":            {nil, unavailable, 2, "waiting", must.Contain},
		"it is set":           {[]string{"FORWARD_HEALTH_PATH=/health"}, unavailable, 2, "waiting", must.Omit},
		"a rate limit":        {nil, world.Reply{Status: http.StatusTooManyRequests}, 2, "waiting", must.Omit},
	} {
		world.RunCase(t, name, world.Options{Environ: tc.settings}, func(t *testing.T, w *world.World) {
			w.Handle(world.Always(tc.reply))
			r := w.Start("first")
			w.Publish(world.IDs("order", tc.messages)...)
			w.Until(110 * time.Second)

			notice := shownNotice(r, tc.notice)
			w.Want("the notice", notice.Name, tc.notice)
			tc.check(t, notice.Remedy, "FORWARD_HEALTH_PATH")
		})
	}
}
