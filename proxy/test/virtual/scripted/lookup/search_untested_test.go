package lookup

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/status"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

const (
	untestedSearch = "the search has not been tested yet"
	foundBefore    = "the search finds messages before they are sent"
)

var madeUpID = regexp.MustCompile(`[0-9]{10}$`)

// olderItems shows an item for each real ID, as a table of orders does to the messages that pay them.
var olderItems = searchFaults{replace: func(query string) *world.Reply {
	if madeUpID.MatchString(query) {
		return &world.Reply{}
	}
	return &world.Reply{Body: "<li>" + query + "</li>"}
}}

func wantGreen(w *world.World, r *world.Replica) {
	w.Want("the warnings", story.NoticesFrom(r, status.SeverityWarning), "")
}

func TestAnItemThatIsOlderThanItsMessageAcknowledgesNothing(t *testing.T) {
	runSearch(t, "the page says so, and the remedy ends the wait", func(w *world.World, app *searchApp) {
		app.set(olderItems)
		r := app.startWithWitness(searchingByID...)
		app.wantNotice(r, foundBefore, "No message waits")

		w.Publish("undone", "good")
		time.Sleep(10 * time.Minute)
		app.wantItems("good", 1)
		app.wantNotice(r, foundBefore, "such as its mark")
		r.WantMetric(`rabbitonce_notice{name="search"}`, 1)

		r.Stop()
		r.StartAgain(append([]string{searchOff}, searchingByID...)...)
		time.Sleep(time.Minute)
		w.WantFinished("undone unknown-outcome")

		retryOnlyDeadLetter(w)
		app.wantExact("undone")
	})

	for name, settings := range map[string][]string{"in order": {"ORDERING=queue"}, "after a day": {"RETRY_MAX_AGE=1m"}} {
		runSearch(t, name+", it becomes a dead letter, also after a restart and a retry", func(w *world.World, app *searchApp) {
			settings = slices.Concat(searchingByID, settings)
			app.set(olderItems)
			app.startWithWitness(settings...).Stop()
			w.Start("second", settings...)
			w.Start("third", settings...)

			w.Publish("undone", "good")
			time.Sleep(2 * time.Minute)
			w.WantFinished("undone unknown-outcome")

			retryOnlyDeadLetter(w)
			w.WantFinished("undone unknown-outcome")
			app.wantSentOnce("undone", "good")

			shown := w.Command("dead-letters", "show", world.Queue, story.DeadLetterNames(w)[0]).Stdout
			w.WantText("the dead letter", shown, "look in the service before you retry it")
		})
	}

	runSearch(t, "a success that the search never shows proves nothing", func(w *world.World, app *searchApp) {
		app.set(searchFaults{empty: true})
		app.startWithWitness(searchingByID...)

		app.set(searchFaults{replace: func(query string) *world.Reply {
			if query == "witness" {
				return &world.Reply{}
			}
			return olderItems.replace(query)
		}})
		w.Publish("good", "undone")
		time.Sleep(time.Minute)
		w.WantQueue(world.Queue, 0, 1)
	})

	runSearch(t, "nor does an outage that hides the item and fails the request", func(w *world.World, app *searchApp) {
		app.set(olderItems)
		r := app.startWithWitness(searchingByID...)

		noDatabase := world.Reply{Body: "Connection failed"}
		app.set(searchFaults{replace: func(string) *world.Reply { return &noDatabase }})
		w.Script("paid", noDatabase)
		w.Publish("paid")
		time.Sleep(time.Second)

		app.set(olderItems)
		time.Sleep(time.Minute)
		w.WantQueue(world.Queue, 0, 1)
		app.wantNotice(r, untestedSearch)
	})

	runSearch(t, "nor does one empty answer before a request", func(w *world.World, app *searchApp) {
		hasBlinked := false
		app.set(searchFaults{replace: func(query string) *world.Reply {
			if query == "witness" && !hasBlinked {
				hasBlinked = true
				return &stockNotFound
			}
			return olderItems.replace(query)
		}})
		app.startWithWitness(searchingByID...)

		w.Publish("undone")
		time.Sleep(time.Minute)
		w.WantQueue(world.Queue, 0, 1)
	})
}

func TestASoundSearchByIDProvesItself(t *testing.T) {
	runSearch(t, "after a message that had been processed before", func(w *world.World, app *searchApp) {
		app.store(world.Request{ID: "witness", Header: http.Header{"X-Ref": {"witness"}}})
		r := app.startWithWitness(searchingByID...)
		app.wantNotice(r, foundBefore, "the next new one ends this")

		w.Publish("good", "done", "undone")
		time.Sleep(30 * time.Second)
		app.wantExact("good", "done", "undone")
		wantGreen(w, r)
	})

	runSearch(t, "under a rate limit", func(w *world.World, app *searchApp) {
		app.limit(twoASecond())
		w.Start("first", append([]string{"FORWARD_RATE=2"}, searchingByID...)...)
		w.Publish("witness", "good", "done", "undone")
		time.Sleep(time.Minute)

		app.wantExact("witness", "good", "done", "undone")
		app.wantNeverSuspected()
	})

	runSearch(t, "and then searches no more than one by the mark, on any replica", func(w *world.World, app *searchApp) {
		app.startWithWitness(searchingByID...).Stop()
		w.Start("second", searchingByID...)
		w.Start("third", searchingByID...)

		ids := world.IDs("good", 200)
		w.Publish(ids...)
		time.Sleep(time.Minute)

		app.wantExact(ids...)
		for _, search := range w.Gets() {
			_, id, _ := strings.Cut(search.Path, "?q=")
			isEarly := slices.Contains(ids, id) && search.At.Before(w.Requests(id)[0].At)
			w.Want(id+" is searched for before its request", isEarly, false)
		}

		before := len(w.Gets())
		app.keepBusy(60)
		w.Want("at most 14 for each replica in a busy minute", len(w.Gets())-before <= 2*14, true)
	})
}

func TestTheSearchBeforeARequestKeepsGoodMessagesWaitingBriefly(t *testing.T) {
	const slowRate = "FORWARD_RATE=0.5"

	for name, c := range map[string]struct {
		faults   searchFaults
		settings []string
		atMost   time.Duration
	}{
		"a sound search":            {searchFaults{}, nil, 100 * time.Millisecond},
		"older items":               {olderItems, nil, 100 * time.Millisecond},
		"a hanging search":          {searchFaults{delay: time.Minute}, nil, 11 * time.Second},
		"a hanging search in order": {searchFaults{delay: time.Minute}, []string{"ORDERING=queue"}, 40 * time.Second},
		"a sound search at a rate":  {searchFaults{}, []string{slowRate}, 10 * time.Second},
		"older items at a rate":     {olderItems, []string{slowRate}, 6 * time.Second},
		"a blind search at a rate":  {searchFaults{empty: true}, []string{slowRate}, 40 * time.Second},
	} {
		runSearch(t, name, func(w *world.World, app *searchApp) {
			w.Start("first", slices.Concat(searchingByID, c.settings)...)
			time.Sleep(15 * time.Second)
			app.set(c.faults)

			longest := app.longestWait(60, 7300*time.Millisecond)
			t.Logf("%s: %v", name, longest)
			w.Want(fmt.Sprint(longest, " is at most ", c.atMost), longest <= c.atMost, true)
		})
	}

	runSearch(t, "a backlog in order waits for a hanging search only once", func(w *world.World, app *searchApp) {
		w.Start("first", slices.Concat(searchingByID, []string{"ORDERING=queue"})...)
		time.Sleep(15 * time.Second)
		app.set(searchFaults{delay: time.Minute})

		backlog := world.IDs("good", 20)
		w.Publish(backlog...)
		time.Sleep(11 * time.Second)
		app.wantSentOnce(backlog...)
	})
}

func TestOneFailedSearchDoesNotKeepTheNextSuccessFromTestingIt(t *testing.T) {
	for _, ordering := range []string{"ORDERING=none", "ORDERING=queue"} {
		runSearch(t, ordering, func(w *world.World, app *searchApp) {
			w.Start("first", slices.Concat(searchingByID, []string{ordering})...)
			time.Sleep(15 * time.Second)

			app.set(searchFaults{replace: func(string) *world.Reply { return &world.Reply{Status: http.StatusInternalServerError} }})
			w.Publish("early")
			time.Sleep(time.Second)

			app.set(searchFaults{})
			w.Publish("good")
			time.Sleep(time.Second)

			w.Publish("undone")
			time.Sleep(10 * time.Minute)
			app.wantItems("undone", 1)
			w.WantDeadLetters()
		})
	}
}

func TestNothingIsResentBeforeTheSearchHasFoundASuccess(t *testing.T) {
	runSearch(t, "a wrong search on a new queue repeats nothing", func(w *world.World, app *searchApp) {
		app.set(searchFaults{empty: true})
		r := w.Start("first")
		w.Publish("done")
		time.Sleep(time.Minute)
		app.wantNotice(r, untestedSearch, "publish one")

		w.Publish("good")
		time.Sleep(2 * time.Minute)
		app.wantFault(r, "does not find a message that has succeeded")

		app.set(searchFaults{})
		time.Sleep(time.Minute)
		app.wantExact("done", "good")
	})

	for name, c := range map[string]struct {
		settings []string
		waiting  string
	}{
		"by the mark":          {nil, "undone"},
		"by ID":                {searchingByID, "undone"},
		"by ID, of saved work": {searchingByID, "done"},
	} {
		runSearch(t, "the first success ends the wait, "+name, func(w *world.World, app *searchApp) {
			r := w.Start("first", c.settings...)
			w.Start("second", c.settings...)
			w.Script("slow", world.Reply{Hang: true})
			w.Publish(c.waiting, "slow")
			time.Sleep(2 * time.Minute)
			app.wantSentOnce(c.waiting, "slow")
			w.WantDeadLetters()

			w.Publish("good")
			time.Sleep(time.Minute)
			app.wantItems(c.waiting, 1)
			w.WantFinished("slow unknown-outcome")
			r.WantMetric("rabbitonce_search_up", 1)
		})
	}

	runSearch(t, "messages that wait under the brake do not hold a good one", func(w *world.World, app *searchApp) {
		w.Start("first", atDefaultTimes...)
		ids := world.IDs("undone", 4)
		w.Publish(ids...)
		time.Sleep(time.Hour)

		w.WantDuration("the wait of a good message", app.longestWait(1, 0), "0s..1s")
		time.Sleep(11 * time.Minute)
		app.wantExact(ids...)
	})

	runSearch(t, "in order it becomes a dead letter, whose retry is sent once", func(w *world.World, app *searchApp) {
		w.Script("a", world.Reply{Drop: true})
		w.Start("first", "ORDERING=queue")
		w.Publish("a")

		for requests := 1; requests <= 2; requests++ {
			time.Sleep(15 * time.Second)
			w.Want("requests", len(w.Requests("a")), requests)
			w.WantFinished("a unknown-outcome")

			shown := w.Command("dead-letters", "show", world.Queue, story.DeadLetterNames(w)[0]).Stdout
			w.WantText("the dead letter", shown, "look in the service before you retry it", "no success has tested the search yet")
			retryUnknownOutcomes(w)
		}
	})

	runSearch(t, "in order it holds the next message only until its deadline", func(w *world.World, app *searchApp) {
		w.Start("first", append([]string{"ORDERING=queue"}, atDefaultTimes...)...)
		w.Publish("undone")

		w.WantDuration("the wait of a good message", app.longestWait(1, 0), "61s..65s")
	})

	runSearch(t, "pages do not use up the attempts of a message that waits", func(w *world.World, app *searchApp) {
		w.Handle(func(r world.Request) world.Reply {
			if r.ID != "a" || r.Earlier >= 4 {
				return app.post(r)
			}

			app.set(searchFaults{loggedOut: true})
			time.AfterFunc(3*time.Second, func() { app.set(searchFaults{}) })
			return world.Reply{Status: http.StatusOK, Body: "Log in"}
		})

		w.Start("first", "FORWARD_STATUS_DONE=204", "RETRY_MAX_ATTEMPTS=2")
		w.Publish("a")
		time.Sleep(2 * time.Minute)
		app.wantSentOnce("a")

		w.Publish("witness")
		time.Sleep(2 * time.Minute)
		app.wantExact("a")
	})
}

func TestTheSearchBeforeARequestCountsOnlyWithASession(t *testing.T) {
	byID := slices.Concat(searchingByPost, []string{
		`FORWARD_BODY=json:{"ref":"{id}"}`, `FORWARD_LOOKUP_BODY=jq:{ref:$id}`, `FORWARD_LOOKUP_TEXT="ref":"{id}"`,
	})
	seesNothing := shopHabits{denied: func(r world.Request) world.Reply {
		if r.Path == "/search" {
			return world.Reply{}
		}
		return world.Reply{Status: http.StatusUnauthorized}
	}}

	runShop(t, "a sound search proves itself with the next session", byID, func(_ *testing.T, _ *world.World, app *shop) {
		app.set(seesNothing)
		app.start()
		time.Sleep(5 * time.Second)

		app.revoke()
		app.publishEach(time.Minute, "good", "done", "undone")
		app.wantExact("good", "done", "undone")
	})

	runShop(t, "an ended session hides no older item", byID, func(_ *testing.T, w *world.World, app *shop) {
		app.orders = []world.Request{{Body: `{"ref":"good"}`}, {Body: `{"ref":"undone"}`}}
		app.set(seesNothing)
		app.start()
		time.Sleep(5 * time.Second)

		app.revoke()
		app.publishEach(time.Minute, "good", "undone")
		w.WantQueue(world.Queue, 0, 1)
	})
}

// oneSearchIn refuses each search that follows another within the interval.
func oneSearchIn(interval time.Duration) searchFaults {
	var latest time.Time

	return searchFaults{replace: func(string) *world.Reply {
		if time.Since(latest) < interval {
			return &world.Reply{Status: http.StatusTooManyRequests, Header: http.Header{"Retry-After": {fmt.Sprint(interval.Seconds())}}}
		}
		latest = time.Now()
		return nil
	}}
}

func TestASearchByIDProvesItselfBehindARateLimit(t *testing.T) {
	play := func(w *world.World, app *searchApp, interval time.Duration) *world.Replica {
		app.set(oneSearchIn(interval))
		r := w.Start("first", searchingByID...)

		for _, id := range []string{"good-1", "good-2", "good-3", "done", "undone"} {
			time.Sleep(time.Minute)
			w.Publish(id)
		}
		time.Sleep(30 * time.Minute)
		return r
	}

	runSearch(t, "a short pause is sat out", func(w *world.World, app *searchApp) {
		wantGreen(w, play(w, app, time.Second))
		app.wantExact("done", "undone")
	})

	runSearch(t, "a long one is named, with a remedy that works", func(w *world.World, app *searchApp) {
		r := play(w, app, 5*time.Second)
		app.wantNotice(r, "rate limit keeps refusing the search", "set FORWARD_RATE")

		r.Stop()
		r.StartAgain(append([]string{"FORWARD_RATE=0.18"}, searchingByID...)...)
		w.Publish("good-4")
		time.Sleep(time.Hour)
		app.wantExact("done", "undone")
	})
}

func TestTheDeadLetterOfAnUnsearchableMessageAsksForALook(t *testing.T) {
	runSearch(t, "a slash in the ID", func(w *world.World, app *searchApp) {
		app.startWithWitness(searchingByID...)
		w.Publish("done/17")
		time.Sleep(time.Minute)

		shown := w.Command("dead-letters", "show", world.Queue, "--id", "done/17").Stdout
		oneLine := strings.Join(strings.Fields(shown), " ")
		w.Want("asks for a look: "+shown, strings.Contains(oneLine, "look in the service before you retry it"), true)
	})
}

// Catches: one group, and so one retry, for an order that is missing and one that is saved but cannot be searched for.
func TestAListShowsWhatTheSearchHasMissedBehindAProxy(t *testing.T) {
	runSearch(t, "both get the proxy's page", func(w *world.World, app *searchApp) {
		app.startWithWitness(slices.Concat(atDefaultTimes, searchingByID)...)
		w.Handle(world.Always(world.Reply{Status: http.StatusGatewayTimeout, Delay: 30 * time.Second, Body: "Gateway Time-out"}))
		w.Publish("2027/17", "2027-18")
		time.Sleep(8 * time.Minute)

		for id, want := range map[string]bool{"2027/17": false, "2027-18": true} {
			for _, action := range []string{"list", "groups"} {
				listed := w.Command("dead-letters", action, world.Queue, "--id", id).Stdout
				w.WantText("the cause", listed, "Gateway Time-out")
				w.Want("marked as missing: "+listed, strings.Contains(listed, "the search has not found its work"), want)
			}

			warning := w.Command("dead-letters", "retry", world.Queue, "--id", id, "--reason", "unknown-outcome").Stderr
			w.Want("promises a search: "+warning, strings.Contains(warning, "the retry searches first"), want)
		}
	})
}
