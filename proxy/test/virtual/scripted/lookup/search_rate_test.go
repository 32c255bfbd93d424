package lookup

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rabbitonce/proxy/deadletters/redrive"
	"rabbitonce/proxy/test/kit/world"
)

// windowLimit refuses every request, health checks included, that would exceed a number within a sliding window.
type windowLimit struct {
	allowed int
	window  time.Duration
	refusal world.Reply

	mu     sync.Mutex
	passed []time.Time
}

func twoASecond() *windowLimit {
	return &windowLimit{allowed: 2, window: time.Second, refusal: world.Reply{Status: http.StatusTooManyRequests}}
}

func (l *windowLimit) admit() bool {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.passed = slices.DeleteFunc(l.passed, func(at time.Time) bool { return time.Since(at) >= l.window })
	if len(l.passed) == l.allowed {
		return false
	}

	l.passed = append(l.passed, time.Now())
	return true
}

func (l *windowLimit) before(handler func(world.Request) world.Reply) func(world.Request) world.Reply {
	return func(r world.Request) world.Reply {
		admitted := l.admit()
		if !admitted {
			return l.refusal
		}
		return handler(r)
	}
}

// limit puts a limit in front of the application, which then does not know of the refused requests.
func (a *searchApp) limit(l *windowLimit) {
	var seen sync.Map

	a.w.HandleGet(l.before(a.get))
	a.w.Handle(l.before(func(r world.Request) world.Reply {
		_, isRepeat := seen.LoadOrStore(r.ID, true)
		if !isRepeat {
			r.Earlier = 0
		}
		return a.post(r)
	}))
}

func wasSearchSuspected(w *world.World) bool {
	return slices.ContainsFunc(w.Logs(), func(line world.Line) bool { return strings.Contains(line.String(), "notice=search") })
}

func (a *searchApp) wantNeverSuspected() {
	a.w.Want("the search was suspected", wasSearchSuspected(a.w), false)
	a.w.WantLogged(0, "the outcome of a request is unknown, and the lookup was inconclusive")
}

// wantSpaced wants an interval between all messages and searches since a time.
func (a *searchApp) wantSpaced(since time.Time, interval time.Duration) {
	var times []time.Time
	for _, r := range slices.Concat(a.w.Requests(), a.w.Gets()) {
		if r.At.After(since) && r.Path != "/health" {
			times = append(times, r.At)
		}
	}
	slices.SortFunc(times, time.Time.Compare)

	closest := time.Hour
	for i := 1; i < len(times); i++ {
		closest = min(closest, times[i].Sub(times[i-1]))
	}
	a.w.Want("the shortest gap", closest.Round(10*time.Millisecond), interval)
}

// longestWait publishes good messages with a gap between them, and returns the longest time until one was sent.
func (a *searchApp) longestWait(messages int, gap time.Duration) (longest time.Duration) {
	published := map[string]time.Time{}
	for _, id := range world.IDs("timed", messages) {
		published[id] = time.Now()
		a.w.Publish(id)
		time.Sleep(gap)
	}

	for id, at := range published {
		longest = max(longest, a.w.AwaitRequest(id, 1).At.Sub(at))
	}
	return longest
}

func TestASearchSettlesItsMessageUnderARateLimit(t *testing.T) {
	for name, c := range map[string]struct {
		replicas, backlog int
		rate              string
	}{
		"one replica":                 {1, 0, "2"},
		"far below the limit":         {1, 0, "0.5"},
		"without FORWARD_RATE":        {1, 0, "0"},
		"in a backlog":                {1, 100, "2"},
		"three replicas":              {3, 0, "0.66"},
		"three replicas in a backlog": {3, 100, "0.66"},
	} {
		runSearch(t, name, func(w *world.World, app *searchApp) {
			app.limit(twoASecond())
			for _, replica := range world.IDs("replica", c.replicas) {
				w.Start(replica, "FORWARD_RATE="+c.rate)
			}
			w.Publish("witness")
			time.Sleep(15 * time.Second)

			ids := slices.Concat([]string{"undone", "done"}, world.IDs("backlog", c.backlog))
			w.Publish(ids...)
			time.Sleep(3 * time.Minute)

			app.wantExact(ids...)
			app.wantNeverSuspected()
		})
	}

	runSearch(t, "without a witness", func(w *world.World, app *searchApp) {
		app.limit(twoASecond())
		w.Start("first", "FORWARD_RATE=2")
		w.Publish("done")
		time.Sleep(time.Minute)

		app.wantExact("done")
		app.wantNeverSuspected()
	})

	runSearch(t, "before a dead letter, and after its redrive", func(w *world.World, app *searchApp) {
		app.limit(twoASecond())
		app.startWithWitness("FORWARD_RATE=0.5")
		for _, id := range []string{"a", "b"} {
			w.Script(id, world.Reply{Drop: true}, world.Reply{Status: http.StatusUnprocessableEntity})
		}
		w.Publish("a", "b")
		time.Sleep(2 * time.Minute)
		w.WantFinished("a rejected", "b rejected")

		w.Script("a")
		w.Script("b")
		_, err := w.Redrive(redrive.Options{})
		w.Want("error", err, nil)
		time.Sleep(time.Minute)

		app.wantExact("a", "b")
		app.wantNeverSuspected()
	})

	runSearch(t, "under the brake", func(w *world.World, app *searchApp) {
		app.limit(twoASecond())
		app.startWithWitness("FORWARD_RATE=1", "FORWARD_BRAKE_AFTER=3")
		w.Publish(world.IDs("undone", 3)...)
		time.Sleep(5 * time.Second)
		w.Want("the brake is on", len(w.Logged("too many messages failed in a row")) > 0, true)

		time.Sleep(3 * time.Minute)
		app.wantExact(world.IDs("undone", 3)...)
		app.wantNeverSuspected()
	})
}

func TestASlowRateSpacesASearchAndRaisesNoSuspicion(t *testing.T) {
	// After pace.MaxWait, a search disregards the rate. Here up to two messages were seen to go first, so three intervals must fit.
	const longInterval = 39 * time.Second

	for name, c := range map[string]struct {
		interval time.Duration
		faults   searchFaults
		setting  string
	}{
		"one worker":               {2 * time.Second, searchFaults{}, "FORWARD_CONCURRENCY=1"},
		"in order":                 {2 * time.Second, searchFaults{}, "ORDERING=queue"},
		"slow answers":             {100 * time.Millisecond, searchFaults{delay: time.Second}, "FORWARD_CONCURRENCY=2"},
		"beyond lease and timeout": {longInterval, searchFaults{}, "FORWARD_CONCURRENCY=4"},
	} {
		runSearch(t, name, func(w *world.World, app *searchApp) {
			app.set(c.faults)
			app.startWithWitness(c.setting, fmt.Sprint("FORWARD_RATE=", 1/c.interval.Seconds()))
			began := time.Now()

			ids := slices.Concat(world.IDs("undone", 3), world.IDs("done", 1), world.IDs("backlog", 10))
			w.Publish(ids...)
			time.Sleep(time.Minute + 50*c.interval)

			app.wantExact(ids...)
			app.wantSpaced(began, c.interval)
			app.wantNeverSuspected()
		})
	}

	runSearch(t, "at the lowest rate, within the consumer timeout", func(w *world.World, app *searchApp) {
		app.startWithWitness("FORWARD_RATE=0.002")
		w.AwaitRequest("witness", 1) // the health check of the start has had the first turn
		w.Publish("undone")
		time.Sleep(29 * time.Minute)

		app.wantExact("undone")
		app.wantNeverSuspected()
	})
}

func TestSearchesUnderARateKeepGoodMessagesWaitingBriefly(t *testing.T) {
	refuses := searchFaults{replace: func(string) *world.Reply { return &world.Reply{Status: http.StatusTooManyRequests} }}

	for name, c := range map[string]struct {
		inDoubt, workers int
		faults           searchFaults
		atMost           time.Duration
	}{
		"only background tests":       {0, 4, searchFaults{}, 2 * time.Second},
		"one in doubt":                {1, 4, searchFaults{}, 4 * time.Second},
		"one in doubt, one worker":    {1, 1, searchFaults{}, 14 * time.Second},
		"eight in doubt":              {8, 4, searchFaults{}, 6 * time.Second},
		"eight, and a blind search":   {8, 4, searchFaults{empty: true}, 6 * time.Second},
		"eight, and a hanging search": {8, 4, searchFaults{delay: time.Minute}, 6 * time.Second},
		"eight, and a refused search": {8, 4, refuses, 6 * time.Second},
	} {
		runSearch(t, name, func(w *world.World, app *searchApp) {
			app.startWithWitness("FORWARD_RATE=0.5", fmt.Sprint("FORWARD_CONCURRENCY=", c.workers))
			app.set(c.faults)
			for _, id := range world.IDs("undone", c.inDoubt) {
				w.Publish(id)
				w.AwaitRequest(id, 1)
			}

			longest := app.longestWait(25, 7300*time.Millisecond)
			t.Logf("%s: %v", name, longest)
			w.Want(fmt.Sprint(longest, " is at most ", c.atMost), longest <= c.atMost, true)
		})
	}
}

func TestTheTestsOfASearchGiveWayToABacklogButStillFindAFault(t *testing.T) {
	runSearch(t, "one request a second", func(w *world.World, app *searchApp) {
		r := app.startWithWitness("FORWARD_RATE=1")
		before := len(w.Gets())
		w.Publish(world.IDs("backlog", 450)...)
		time.Sleep(150 * time.Second)
		w.Want("at most one request in 50", len(w.Gets())-before <= 3, true)

		app.set(searchFaults{echoes: true})
		time.Sleep(3 * time.Minute)
		app.wantFault(r, "echoes the query")

		app.set(searchFaults{})
		time.Sleep(30 * time.Second)
		r.WantMetric("rabbitonce_search_up", 1)
	})
}

// As when the service restarts behind a proxy. The fault begins and ends at every possible step of the search.
func TestAShortFaultDoesNotMisleadASearch(t *testing.T) {
	runShortFaults(t, "at once", searchingByID)
	runShortFaults(t, "slow rate", slices.Concat(searchingByID, []string{"FORWARD_RATE=0.5"}))
}

func runShortFaults(t *testing.T, name string, settings []string) {
	const steps = 5

	faults := map[string]func(query string) *world.Reply{
		"undone": func(query string) *world.Reply { return &world.Reply{Body: "<li>" + query + "</li>"} },
		"done":   func(string) *world.Reply { return &world.Reply{Status: http.StatusNotFound} },
	}

	for id, fault := range faults {
		for first := 1; first <= steps; first++ {
			for last := first; last <= steps; last++ {
				runSearch(t, fmt.Sprint(name, ", ", id, ", steps ", first, " to ", last), func(w *world.World, app *searchApp) {
					app.startWithWitness(settings...)
					w.Publish(id)
					w.AwaitRequest(id, 1)

					step := 0
					app.set(searchFaults{replace: func(query string) *world.Reply {
						step++
						if step < first || step > last {
							return nil
						}
						return fault(query)
					}})
					time.Sleep(2 * time.Minute)

					app.wantExact(id)
				})
			}
		}
	}
}

// As when most servers behind a load balancer echo the query.
func TestAnEchoThatSparesOneStepDoesNotMisleadASearch(t *testing.T) {
	const steps = 5

	for spared := 1; spared <= steps; spared++ {
		runSearch(t, fmt.Sprint("step ", spared), func(w *world.World, app *searchApp) {
			app.startWithWitness(searchingByID...)
			w.Publish("undone")
			w.AwaitRequest("undone", 1)

			step := 0
			app.set(searchFaults{replace: func(query string) *world.Reply {
				step++
				if step == spared || step > steps {
					return nil
				}
				return &world.Reply{Body: "<li>" + query + "</li>"}
			}})
			time.Sleep(2 * time.Minute)

			app.wantExact("undone")
		})
	}
}

func TestASearchObeysRetryAfter(t *testing.T) {
	for _, status := range []int{http.StatusTooManyRequests, http.StatusForbidden} {
		runSearch(t, fmt.Sprint(status), func(w *world.World, app *searchApp) {
			app.startWithWitness()
			w.Publish("undone")
			time.Sleep(2 * time.Second)

			refusal := world.Reply{Status: status, Header: http.Header{"Retry-After": {"20.0"}}}
			limit := &windowLimit{allowed: 3, window: 20 * time.Second, refusal: refusal}
			w.HandleGet(limit.before(app.get))
			time.Sleep(2 * time.Minute)

			var refusedAt time.Time
			for _, r := range w.Gets() {
				gap := r.At.Sub(refusedAt)
				w.Want("an early search", gap > 0 && gap < 20*time.Second && strings.HasPrefix(r.Path, "/search"), false)
				if r.Status == status {
					refusedAt = r.At
				}
			}
			app.wantExact("undone")
			app.wantNeverSuspected()
		})
	}
}

func TestASearchThatIsAlwaysRefusedIsShown(t *testing.T) {
	runSearch(t, "at once, if its quota is spent", func(w *world.World, app *searchApp) {
		r := app.startWithWitness()
		spent := &world.Reply{Status: http.StatusTooManyRequests, Header: http.Header{"Retry-After": {"600"}}}
		app.set(searchFaults{replace: func(string) *world.Reply { return spent }})
		w.Publish("undone")
		time.Sleep(30 * time.Second)
		app.wantFault(r, "rate limit")
		w.Want("the search was suspected", wasSearchSuspected(w), true)

		app.set(searchFaults{})
		time.Sleep(9 * time.Minute)
		app.wantItems("undone", 0)

		time.Sleep(2 * time.Minute)
		app.wantExact("undone")
		r.WantMetric("rabbitonce_search_up", 1)
	})

	runSearch(t, "until it passes", func(w *world.World, app *searchApp) {
		r := app.startWithWitness("FORWARD_RATE=2")
		app.set(searchFaults{replace: func(string) *world.Reply { return &world.Reply{Status: http.StatusTooManyRequests} }})
		w.Publish("undone")
		time.Sleep(3 * time.Minute)
		app.wantFault(r, "set FORWARD_RATE below")

		app.set(searchFaults{})
		time.Sleep(time.Minute)
		app.wantExact("undone")
		r.WantMetric("rabbitonce_search_up", 1)
	})
}

func TestAReplicaMayEndAtAnyStepOfASlowSearch(t *testing.T) {
	for step := range 7 {
		for _, crashes := range []bool{false, true} {
			runSearch(t, fmt.Sprint("step ", step, ", crashes ", crashes), func(w *world.World, app *searchApp) {
				r := app.startWithWitness("FORWARD_RATE=0.1")
				w.Publish("undone")
				w.AwaitRequest("undone", 1)
				time.Sleep(time.Duration(step)*10*time.Second + 5*time.Second)

				var shutdown time.Duration
				if crashes {
					r.Kill()
				} else {
					shutdown = r.Stop()
				}
				second := w.Start("second", "FORWARD_RATE=1")
				time.Sleep(time.Minute)
				w.Want("the search has delayed the shutdown", shutdown > second.Stop()+100*time.Millisecond, false)

				app.wantExact("undone")
				app.wantNeverSuspected()
			})
		}
	}
}

func TestASlowSearchOutlastsShortSessions(t *testing.T) {
	seesNothing := func(r world.Request) world.Reply {
		if r.Path == "/search" {
			return world.Reply{}
		}
		return world.Reply{Status: http.StatusUnauthorized}
	}

	for name, c := range map[string]struct {
		rate     string
		habits   shopHabits
		settings []string
	}{
		"shorter than the search":        {"0.5", shopHabits{lifetime: 8 * time.Second}, searchingByPost},
		"shorter than one interval":      {"0.1", shopHabits{lifetime: 8 * time.Second}, searchingByPost},
		"the search is the health check": {"0.25", shopHabits{lifetime: 12 * time.Second}, searchingForHealth},
		"they end unannounced":           {"0.25", shopHabits{lifetime: 15 * time.Second, unsaid: true}, searchingByPost},
		"an ended one sees nothing":      {"0.25", shopHabits{lifetime: 15 * time.Second, unsaid: true, denied: seesNothing}, searchingByPost},
	} {
		runShop(t, name, c.settings, func(_ *testing.T, w *world.World, app *shop) {
			app.set(c.habits)
			app.start("FORWARD_RATE=" + c.rate)
			app.publishEach(30*time.Second, "witness")

			var unanswered sync.Map
			serve := twoASecond().before(func(r world.Request) world.Reply {
				if _, wasUnanswered := unanswered.Load(r.ID); r.ID != "" && !wasUnanswered {
					r.Earlier = 0 // requests that were refused do not count
				}

				reply := app.serve(r)
				if reply.Drop {
					unanswered.Store(r.ID, true)
				}
				return reply
			})
			w.HandleGet(serve)
			w.Handle(func(r world.Request) world.Reply {
				if r.Path == "/login" { // on a server of its own
					return app.serve(r)
				}
				return serve(r)
			})

			w.Publish("done", "undone")
			time.Sleep(5 * time.Minute)

			app.wantExact("witness", "done", "undone")
			w.Want("the search was suspected", wasSearchSuspected(w), false)
		})
	}
}
