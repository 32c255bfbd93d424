package lookup

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestASearchDecidesAnUnknownOutcome(t *testing.T) {
	for name, c := range map[string]struct {
		faults   searchFaults
		settings []string
	}{
		"by mark":                    {},
		"by ID":                      {settings: searchingByID},
		"in order":                   {settings: []string{"ORDERING=queue"}},
		"lags less than the timeout": {faults: searchFaults{lag: 4 * time.Second}},
		"slower than the lease":      {faults: searchFaults{delay: 8 * time.Second}},
	} {
		runSearch(t, name, func(w *world.World, app *searchApp) {
			app.set(c.faults)
			app.startWithWitness(c.settings...)
			w.Publish("done", "undone", "done", "undone")
			time.Sleep(2 * time.Minute)

			w.WantRequests("witness #1 204", "done #1 unanswered", "undone #1 unanswered", "undone #2 flagged 204")
			app.wantExact("done", "undone")
			w.WantLogged(0, "the service's search")
		})
	}
}

func TestAFaultySearchIsShownAndHoldsOnlyMessagesInDoubt(t *testing.T) {
	answers := func(reply world.Reply) searchFaults {
		return searchFaults{replace: func(string) *world.Reply { return &reply }}
	}

	for name, c := range map[string]struct {
		faults searchFaults
		shown  string
	}{
		"begins to echo":     {searchFaults{echoes: true}, "echoes the query"},
		"ignores its filter": {searchFaults{ignoresFilter: true, pageSize: 1}, "ignores its filter"},
		"hides all drafts":   {searchFaults{empty: true}, "does not find a message that has succeeded"},
		"loses its route":    {answers(stockNotFound), "does not find a message that has succeeded"},
		"is cached":          {answers(world.Reply{Header: http.Header{"Age": {"9"}}}), "comes from a cache"},
		"is cut":             {answers(world.Reply{Raw: "HTTP/1.1 200 OK\r\nContent-Length: 99\r\n\r\n<li>"}), "while the answer was read"},
		"redirects":          {answers(world.Reply{Status: 302, Header: http.Header{"Location": {"/login"}}}), "redirect to /login"},
		"hangs":              {answers(world.Reply{Hang: true}), "no complete answer in 10s"},
	} {
		runSearch(t, name, func(w *world.World, app *searchApp) {
			r := app.startWithWitness()
			app.set(c.faults)

			// The fault shows before any message depends on it. Until then, a blind search looks like a purge.
			if strings.HasPrefix(c.shown, "does not find") {
				time.Sleep(time.Hour)
				r.WantMetric("rabbitonce_search_up", 0)
				w.WantText("the page", story.StatusPageOf(r), "search cannot be tested now", c.shown)
			} else {
				w.Publish("tested")
				time.Sleep(75 * time.Second)
				app.wantFault(r, c.shown)
			}

			w.Publish("done", "undone")
			time.Sleep(time.Second)
			app.keepBusy(20)
			w.Publish("last")
			time.Sleep(100 * time.Millisecond)
			app.wantItems("last", 1)
			w.Want("requests in doubt", len(w.Requests("done", "undone")), 2)
			app.wantFault(r, c.shown)
			r.WantMetric(`rabbitonce_notice{name="search"}`, 1)

			app.set(searchFaults{})
			time.Sleep(30 * time.Second)
			app.wantExact("done", "undone")
			r.WantMetric("rabbitonce_search_up", 1)
		})
	}
}

func TestOnlyAnEchoingSearchKeepsAQueueFromStarting(t *testing.T) {
	runSearch(t, "echoes", func(w *world.World, app *searchApp) {
		app.set(searchFaults{echoes: true})
		r := app.startWithWitness()

		w.WantQueue(world.Queue, 1, 0)
		r.WantMetric("rabbitonce_search_up", 0)
		app.wantNotice(r, "would report all work as done", "that only a result has")

		r.Stop()
		r.StartAgain("FORWARD_LOOKUP_TEXT=<li>{mark}")
		w.Publish("done", "undone")
		time.Sleep(30 * time.Second)
		app.wantExact("witness", "done", "undone")
	})

	runSearch(t, "fails", func(_ *world.World, app *searchApp) {
		app.set(searchFaults{replace: func(string) *world.Reply { return &world.Reply{Status: 500} }})
		r := app.startWithWitness()

		app.wantExact("witness")
		app.wantFault(r, "status 500")
	})
}

func TestASearchWaitsForItsLogin(t *testing.T) {
	for _, successes := range []int{0, 1} {
		runSearch(t, fmt.Sprint(successes, " successes"), func(w *world.World, app *searchApp) {
			r := w.Start("first")
			app.keepBusy(successes)
			w.Publish("done", "undone")
			time.Sleep(time.Second)

			app.set(searchFaults{loggedOut: true})
			time.Sleep(time.Minute)
			w.Want("requests in doubt", len(w.Requests("done", "undone")), 2)
			r.WantMetric("rabbitonce_service_up", 0)

			app.set(searchFaults{})
			time.Sleep(30 * time.Second)
			app.wantExact("done", "undone")
			r.WantMetric("rabbitonce_search_up", 1)
		})
	}
}

func TestASearchFaultThatBeginsOrEndsAtTheMessageIsNoticed(t *testing.T) {
	echo := func(query string) *world.Reply { return &world.Reply{Body: "<li>" + query + "</li>"} }
	nothing := func(string) *world.Reply { return &world.Reply{} }

	for id, fault := range map[string]func(string) *world.Reply{"undone": echo, "done": nothing} {
		for _, begins := range []bool{true, false} {
			runSearch(t, fmt.Sprint(id, ", begins ", begins), func(w *world.World, app *searchApp) {
				app.startWithWitness(searchingByID...)

				wasSearched := false
				app.set(searchFaults{replace: func(query string) *world.Reply {
					isFirstSearch := query == id && !wasSearched
					wasSearched = wasSearched || isFirstSearch
					if isFirstSearch || wasSearched == begins {
						return fault(query)
					}
					return nil
				}})
				w.Publish(id)
				time.Sleep(20 * time.Second)

				app.set(searchFaults{})
				time.Sleep(20 * time.Second)
				app.wantExact(id)
			})
		}
	}
}

func TestASearchThatLagsIsExactUnderTraffic(t *testing.T) {
	runSearch(t, "two replicas", func(w *world.World, app *searchApp) {
		r := app.startWithWitness()
		w.Start("second")
		app.set(searchFaults{lag: 30 * time.Second})

		w.Publish("done-1", "done-2", "undone-1", "undone-2")
		app.keepBusy(60)

		app.wantExact("done-1", "done-2", "undone-1", "undone-2")
		app.wantFault(r, "reads the database")
	})
}

func TestASearchByIDTellsOrder1FromOrder10(t *testing.T) {
	runSearch(t, "on one page", func(w *world.World, app *searchApp) {
		app.startWithWitness(searchingByID...)
		w.Publish("undone-10", "done-10")
		time.Sleep(20 * time.Second)
		w.Publish("undone-1", "done-1")
		time.Sleep(20 * time.Second)

		app.wantExact("undone-1", "undone-10", "done-1", "done-10")
	})
}

// The manual lists these as limits.
func TestASearchFaultThatNoControlSeesRepeatsWorkButLosesNone(t *testing.T) {
	for name, c := range map[string]struct {
		faults   searchFaults
		settings []string
		ids      []string // the first is repeated
	}{
		"the item is on page two":              {searchFaults{pageSize: 1}, searchingByID, []string{"done-1", "done-10"}},
		"lags long, on a quiet queue":          {searchFaults{lag: 12 * time.Second}, nil, []string{"done"}},
		"hides just this item":                 {searchFaults{hides: "done"}, nil, []string{"done"}},
		"an ordered request outlasts the wait": {searchFaults{}, []string{"ORDERING=queue"}, []string{"slow"}},
	} {
		runSearch(t, name, func(w *world.World, app *searchApp) {
			app.startWithWitness(c.settings...)
			app.set(c.faults)
			for _, id := range c.ids {
				w.Publish(id)
				time.Sleep(time.Second)
			}
			time.Sleep(30 * time.Second)
			app.wantItems(c.ids[0], 2)

			w.Publish("good", "undone")
			time.Sleep(30 * time.Second)
			app.wantExact("undone")
		})
	}
}

func TestTheWitnessesOfASearch(t *testing.T) {
	runSearch(t, "an older one stands in for a deleted one, also after a crash", func(w *world.World, app *searchApp) {
		r := app.startWithWitness()
		w.Publish("deleted")
		time.Sleep(15 * time.Second)
		r.Kill()

		app.set(searchFaults{hides: "deleted"})
		w.Start("second")
		w.Publish("undone")
		time.Sleep(20 * time.Second)

		app.wantExact("undone")
		w.WantLogged(0, "the service's search")
	})

	runSearch(t, "none stands in for one that was never found", func(w *world.World, app *searchApp) {
		r := app.startWithWitness()
		app.set(searchFaults{hides: "hidden"})
		w.Publish("hidden", "undone")
		time.Sleep(30 * time.Second)
		app.wantItems("undone", 0)
		app.wantFault(r, "this ends with the next success")

		w.Publish("next")
		time.Sleep(15 * time.Second)
		app.wantExact("undone")
		r.WantMetric("rabbitonce_search_up", 1)
	})

	for setting, up := range map[string]float64{
		searchAt + "{mark}":                                          0,
		searchAt + "{mark}&state=all":                                0,
		"FORWARD_LOOKUP_TEXT=>{mark}":                                1,
		strings.Replace(searchAt, "/search", "/other", 1) + "{mark}": 1,
	} {
		runSearch(t, "belong to their settings: "+setting, func(w *world.World, app *searchApp) {
			app.startWithWitness().Kill()
			app.set(searchFaults{empty: true})
			r := w.Start("second", setting)
			time.Sleep(5 * time.Second)

			r.WantMetric("rabbitonce_search_up", up)
		})
	}
}

func TestASearchThatFailsForOneMessageStaysOnThePage(t *testing.T) {
	runSearch(t, "between retries", func(w *world.World, app *searchApp) {
		r := app.startWithWitness(slices.Concat(searchingByID, []string{"RETRY_BACKOFF=1s,5m", "RETRY_MAX_AGE=8m"})...)
		app.set(searchFaults{replace: func(query string) *world.Reply {
			if query == "done" {
				return &world.Reply{Status: 500}
			}
			return nil
		}})
		w.Publish("done")
		time.Sleep(2 * time.Minute)
		app.wantFault(r, "status 500")

		time.Sleep(15 * time.Minute)
		w.WantFinished("done unknown-outcome")

		app.set(searchFaults{})
		retryUnknownOutcomes(w)
		time.Sleep(20 * time.Second)
		app.wantExact("done")
	})
}

func TestAMessageThatCannotBeSearchedForIsLeftToAnOperator(t *testing.T) {
	runSearch(t, "after each unknown outcome", func(w *world.World, app *searchApp) {
		app.startWithWitness(searchingByID...)
		w.Script("a/1", world.Reply{Drop: true}, world.Reply{Drop: true}, world.Reply{Status: 204})
		w.Publish("a/1")

		for requests := 1; requests <= 2; requests++ {
			time.Sleep(15 * time.Second)
			w.Want("requests", len(w.Requests("a/1")), requests)
			w.WantFinished("a/1 unknown-outcome")
			w.WantText("the dead letter", fmt.Sprint(w.Broker.Messages(world.DeadLetterQueue)[0].Headers), "{id} has a character")

			retryUnknownOutcomes(w)
		}

		time.Sleep(15 * time.Second)
		w.WantDone("witness", "a/1")
		w.WantLogged(1, "some messages would be dead-lettered after an unknown outcome")
	})
}

func TestASearchFollowsACrash(t *testing.T) {
	runSearch(t, "on another replica", func(w *world.World, app *searchApp) {
		r := app.startWithWitness()
		w.Script("stored", world.Reply{Hang: true})
		w.Script("dropped", world.Reply{Hang: true}, world.Reply{Status: 204})
		w.Publish("stored", "dropped")
		app.store(w.AwaitRequest("stored", 1))
		w.AwaitRequest("dropped", 1)

		r.Kill()
		w.Start("second")
		time.Sleep(2 * time.Minute)

		w.WantRequests("witness #1 204", "stored #1 unanswered", "dropped #1 unanswered", "dropped #2 flagged 204")
		w.WantFinished()
	})
}

func TestTheTestsOfASearchAreFew(t *testing.T) {
	runSearch(t, "quiet, busy and paused", func(w *world.World, app *searchApp) {
		r := app.startWithWitness()
		getsDuring := func(period func()) int {
			before := len(w.Gets())
			period()
			return len(w.Gets()) - before
		}
		quietMinutes := func() { time.Sleep(2 * time.Minute) }

		w.Want("when quiet", getsDuring(quietMinutes), 0)
		w.Want("at most 14 when busy", getsDuring(func() { app.keepBusy(60) }) <= 14, true)

		r.SetPaused(true)
		time.Sleep(time.Second)
		w.Want("when paused", getsDuring(quietMinutes), 0)
	})
}

func TestASearchThatOverrulesAnAnswerWarns(t *testing.T) {
	const overruled = "the search finds a message whose answer was no success"

	for name, c := range map[string]struct {
		replies  []world.Reply // the last one stores an item
		warnings int
	}{
		"no done text":     {[]world.Reply{{Status: 200, Body: "declined"}}, 1},
		"a late rejection": {[]world.Reply{{Drop: true}, {Status: 422, Body: "declined"}}, 1},
		"a 500":            {[]world.Reply{{Status: 500, Body: "declined"}}, 1},
		"a gateway's 504":  {[]world.Reply{{Status: 504}}, 0},
		"no answer":        {[]world.Reply{{Drop: true}}, 0},
	} {
		runSearch(t, name, func(w *world.World, app *searchApp) {
			last := len(c.replies) - 1
			w.Handle(func(r world.Request) world.Reply {
				if r.ID == "witness" {
					app.store(r)
					return world.Reply{Body: "paid"}
				}
				if r.Earlier >= last {
					app.store(r)
				}
				return c.replies[min(r.Earlier, last)]
			})

			app.startWithWitness("FORWARD_DONE_TEXT=paid")
			w.Publish("payment")
			time.Sleep(time.Minute)

			app.wantExact("payment")
			w.WantLogged(c.warnings, overruled)
			w.WantLogged(c.warnings, overruled, "level=WARN", "id=payment", fmt.Sprint("status=", c.replies[last].Status), "response=declined")
		})
	}
}

func TestABodyMustHaveTheMarkOnlyIfTheSearchDependsOnIt(t *testing.T) {
	const notInHeader = "FORWARD_HEADERS=X-Ref: {id}"

	for name, c := range map[string]struct {
		settings    []string
		deadLetters []string
	}{
		"only in the body": {[]string{notInHeader}, []string{"without rejected"}},
		"in a header":      {},
		"in the URL":       {settings: []string{notInHeader, "FORWARD_URL=http://" + world.ServiceAddress + "/?ref={mark}"}},
		"a search by ID":   {settings: searchingByID},
	} {
		runSearch(t, name, func(w *world.World, _ *searchApp) {
			w.Start("first", append([]string{"FORWARD_BODY=jq:[if . then $mark else $mark[:20] end]"}, c.settings...)...)
			story.Deliver(w, story.MessageWithBody("with", "true"), story.MessageWithBody("without", "false"))

			w.Want("requests", len(w.Requests()), 2-len(c.deadLetters))
			w.WantDeadLetters(c.deadLetters...)
		})
	}
}
