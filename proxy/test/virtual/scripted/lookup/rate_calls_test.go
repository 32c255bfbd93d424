package lookup

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/admin/retrynow"
	"rabbitonce/proxy/status"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func callCount(w *world.World) int { return len(w.Requests()) + len(w.Gets()) }

func TestWhatAQueueCostsInCalls(t *testing.T) {
	for name, c := range map[string]struct {
		settings             []string
		idle, quiet, backlog int // beside the messages: in an hour, for 10 messages, for 100
	}{
		"the safe minimum": {withFixedToken, 0, 10, 1},
		"a retry":          {slices.Concat(withFixedToken, []string{world.RetryUnknown}), 0, 0, 0},
		"a search":         {slices.Concat(withFixedToken, searchingByPost), 2, 20, 2},
	} {
		runPlainShop(t, name, c.settings, func(_ *testing.T, w *world.World, app *shop) {
			app.start("FORWARD_RATE=1")
			app.publishEach(time.Minute, "witness")

			cost := func(messages int, play func()) int {
				before := callCount(w)
				play()
				return callCount(w) - before - messages
			}

			w.Want("a quiet queue", cost(10, func() { app.publishEach(time.Minute, world.IDs("quiet", 10)...) }), c.quiet)
			w.Want("an idle queue", cost(0, func() { time.Sleep(time.Hour) }), c.idle)
			w.Want("a backlog", cost(100, func() {
				w.Publish(world.IDs("backlog", 100)...)
				time.Sleep(105 * time.Second)
			}), c.backlog)
		})
	}
}

func TestBatchesAndTheirLoginsShareTheRate(t *testing.T) {
	settings := slices.Concat(loggingInAtTheShop, []string{"FORWARD_BATCH=10", world.RetryUnknown, "FORWARD_STATUS_DONE="})

	runPlainShop(t, "sessions of a minute", settings, func(_ *testing.T, w *world.World, app *shop) {
		app.set(shopHabits{lifetime: time.Minute, replace: func(r world.Request) *world.Reply {
			if r.Path != "/messages" {
				return nil
			}
			return new(story.Listed(story.EntriesOf(r)))
		}})
		limit := app.limit(time.Second, 0, http.StatusServiceUnavailable)
		app.start("FORWARD_RATE=0.9")

		for round := range 3 {
			time.Sleep(time.Minute)
			w.Publish(world.IDs(fmt.Sprint("round", round), 20)...)
			time.Sleep(20 * time.Second)
		}

		app.wantLogins(4)
		w.Want("requests over the limit", limit.refusals(), 0)
		w.WantFinished()
	})
}

func TestASlowApplicationStartsAndAHangingOneNamesTheTimeLimit(t *testing.T) {
	setups := map[string][]string{"a token": withFixedToken, "a login": loggingInAtTheShop, "a lookup": lookingUpByStatus}

	for name, settings := range setups {
		runPlainShop(t, name, settings, func(_ *testing.T, w *world.World, app *shop) {
			slowly := func(r world.Request) world.Reply {
				reply := app.serve(r)
				reply.Delay = 9 * time.Second
				return reply
			}
			w.Handle(slowly)
			w.HandleGet(slowly)

			r := app.start()
			app.publishEach(time.Minute, "a")
			app.wantExact("a")
			r.Stop()

			w.HandleGet(world.Always(world.Reply{Hang: true}))
			r = r.StartAgain()
			time.Sleep(time.Minute)
			w.WantText("the page", story.NoticesFrom(r, status.SeverityStopped), " in 10s")
		})
	}
}

// It needs retry, because by default a quiet queue also checks its service before each request.
func TestAFailingHealthCheckAfterARejectionHoldsTheQueue(t *testing.T) {
	for _, healthStatus := range []int{http.StatusNotFound, 498} {
		for _, rate := range []string{"0", "1"} {
			options := withFixedCookie.With(world.RetryUnknown)

			world.RunCase(t, fmt.Sprint(healthStatus, " at rate ", rate), options, func(_ *testing.T, w *world.World) {
				w.Start("first", "FORWARD_RATE="+rate, "FORWARD_CONCURRENCY=1")
				time.Sleep(5 * time.Second)

				w.Handle(world.Always(world.Reply{Status: http.StatusUnprocessableEntity}))
				w.HandleGet(world.Always(world.Reply{Status: healthStatus}))
				w.Publish(world.IDs("order", 30)...)
				time.Sleep(time.Minute)

				w.Handle(world.Always(world.Reply{Status: http.StatusCreated}))
				w.HandleGet(nil)
				time.Sleep(time.Minute)
				w.WantFinished(w.Requests()[0].ID + " rejected")
			})
		}
	}
}

func TestARejectionWaitsOutAnEarlier429ForItsOwnHealthCheck(t *testing.T) {
	runPlainShop(t, "the session ends meanwhile", loggingInAtTheShop, func(_ *testing.T, w *world.World, app *shop) {
		app.start("FORWARD_RATE=1")
		app.publishEach(10*time.Second, "first")

		w.Publish("declined")
		w.AwaitRequest("declined", 1)
		app.set(answering("/me", story.LimitedFor("30")))
		time.Sleep(1500 * time.Millisecond)
		w.Want("the latest health check", w.Gets()[len(w.Gets())-1].Status, http.StatusTooManyRequests)
		refusedAt := len(w.Gets())

		app.set(shopHabits{denied: world.Always(world.Reply{Status: http.StatusBadRequest})})
		app.revoke()
		ids := world.IDs("good", 30)
		w.Publish(ids...)
		time.Sleep(5 * time.Minute)

		w.WantDuration("the pause", w.Gets()[refusedAt].At.Sub(w.Gets()[refusedAt-1].At), "30s..31s")
		w.Want("orders", app.savedIDs(), slices.Sorted(slices.Values(append(ids, "first"))))
		w.WantFinished("declined rejected")
	})
}

func TestTheRetryAfterOfAHealthCheckIsObeyedForAMinuteAtMost(t *testing.T) {
	for name, c := range map[string]struct {
		reply world.Reply
		gap   string
	}{
		"20 seconds":  {story.LimitedFor("20"), "20s"},
		"an hour":     {story.LimitedFor("3600"), "1m"},
		"maintenance": {world.Reply{Status: http.StatusServiceUnavailable, Header: http.Header{"Retry-After": {"3600"}}}, "1.5s..2.5s"},
	} {
		runPlainShop(t, name, withFixedToken, func(t *testing.T, w *world.World, app *shop) {
			app.set(answering("/me", c.reply))
			app.start("FORWARD_RATE=10")
			app.publishEach(170*time.Second, "a") // after three minutes, the checks slow down anyway

			checks := w.Gets()
			w.WantDuration("the last gap", checks[len(checks)-1].At.Sub(checks[len(checks)-2].At), c.gap)

			app.set(shopHabits{})
			_, err := w.RetryNow(t.Context(), retrynow.Options{})
			w.Want("error", err, nil)
			time.Sleep(5 * time.Second)
			app.wantExact("a")
		})
	}
}

func TestALongOutageIsCheckedLessOftenUnderARate(t *testing.T) {
	for rate, gap := range map[string]string{"1": "1m", "0": "1.5s..2.5s"} {
		runPlainShop(t, "rate "+rate, withFixedToken, func(_ *testing.T, w *world.World, app *shop) {
			app.set(answering("/me", world.Reply{Status: http.StatusForbidden}))
			app.start("FORWARD_RATE=" + rate)

			lastGap := func() time.Duration {
				checks := w.Gets()
				return checks[len(checks)-1].At.Sub(checks[len(checks)-2].At)
			}

			app.publishEach(3*time.Minute, "a")
			w.WantDuration("after three minutes", lastGap(), "1.5s..2.5s")
			time.Sleep(40 * time.Minute)
			w.WantDuration("later", lastGap(), gap)

			app.set(shopHabits{})
			time.Sleep(65 * time.Second)
			app.wantExact("a")
		})
	}
}

func TestTheChecksOfAStoppingServiceTakeNoTurn(t *testing.T) {
	runPlainShop(t, "preStop", withFixedToken, func(t *testing.T, w *world.World, app *shop) {
		r := app.start("FORWARD_RATE=0.01")
		app.publishEach(10*time.Minute, "declined-earlier") // creates the dead-letter queue
		w.Publish("declined")
		w.AwaitRequest("declined", 1)
		time.Sleep(time.Second)
		w.WantQueue(world.Queue, 0, 1)

		began := w.Elapsed()
		r.Queues[0].Pause(status.PauseDrain) // as the sidecar's hook does
		w.Want("error", r.AwaitDrain(t.Context()), nil)
		w.WantDuration("the hook", w.Elapsed()-began, "0s..2s")
		w.WantFinished("declined-earlier rejected", "declined rejected")
	})

	runPlainShop(t, "SIGTERM", withFixedToken, func(_ *testing.T, w *world.World, app *shop) {
		r := app.start("FORWARD_RATE=0.01")
		app.publishEach(10*time.Minute, "declined-earlier") // creates the dead-letter queue
		w.Publish("declined")
		w.AwaitRequest("declined", 1)
		time.Sleep(time.Second)
		w.WantQueue(world.Queue, 0, 1)

		began := w.Elapsed()
		w.WantDuration("the shutdown", r.Stop()-began, "0s..2s")
		r.StartAgain()
		time.Sleep(time.Minute)

		w.WantFinished("declined-earlier rejected", "declined rejected")
		headers := w.Broker.Messages(world.DeadLetterQueue)[1].Headers
		w.WantText("the dead letter", fmt.Sprint(headers), "422", "declined for")
	})
}

func TestAMessageAwaitsItsTurnAfterACheckWithoutAClaim(t *testing.T) {
	for name, settings := range map[string][]string{
		"a health check": withFixedToken,
		"a login":        slices.Concat(loggingInAtTheShop, []string{world.RetryUnknown}),
	} {
		runPlainShop(t, name, settings, func(_ *testing.T, w *world.World, app *shop) {
			if name == "a login" {
				app.set(shopHabits{lifetime: 2 * time.Minute})
			}
			r := app.start("FORWARD_RATE=0.1")
			time.Sleep(5 * time.Minute)

			before := callCount(w)
			w.Publish("a", "b", "c")
			time.Sleep(5 * time.Second)
			w.Want("calls", callCount(w)-before, 1)
			for _, id := range []string{"a", "b", "c"} {
				w.Want("the record of "+id, w.Record(id), dedup.Record{})
			}

			r.Kill()
			w.Start("second", "FORWARD_RATE=1")
			time.Sleep(2 * time.Minute)
			app.wantExact("a", "b", "c")
		})
	}

	runPlainShop(t, "it keeps its place", withFixedToken, func(_ *testing.T, w *world.World, app *shop) {
		app.start("FORWARD_RATE=0.1")
		time.Sleep(time.Minute)

		app.publishEach(time.Second, "a", "b", "c")
		time.Sleep(time.Minute)
		w.WantRequests("a #1 201", "b #1 201", "c #1 201")
	})
}

func TestAStartWarnsOnlyIfTheServiceStaysAway(t *testing.T) {
	settings := slices.Concat(loggingInAtTheShop, searchingByPost)

	runPlainShop(t, "it waits for its turns", settings, func(_ *testing.T, w *world.World, app *shop) {
		r := app.start("FORWARD_RATE=0.1")
		w.WantText("the page", story.NoticesFrom(r, status.SeverityInfo), "wait for FORWARD_RATE")

		for range 60 {
			w.Want("warnings on the page", story.NoticesFrom(r, status.SeverityWarning), "")
			time.Sleep(time.Second)
		}
		r.WantMetric("rabbitonce_service_up", 1)
		w.Want("warnings", story.WarningsIn(w), []string(nil))
	})

	for startsAfter, warnings := range map[time.Duration]int{4 * time.Second: 0, 25 * time.Second: 0, time.Minute: 1} {
		world.RunCase(t, fmt.Sprint("the service starts after ", startsAfter), world.Options{}, func(_ *testing.T, w *world.World) {
			w.SetDown(world.ServiceAddress, true)
			w.Start("first")
			time.Sleep(startsAfter)
			w.SetDown(world.ServiceAddress, false)
			time.Sleep(time.Minute)

			w.Want("warnings", len(story.WarningsIn(w)), warnings)
		})
	}
}

func TestARevokedKeyOfAnIdleSearchWarnsAndAnOutageDoesNot(t *testing.T) {
	const warning = "search cannot be trusted"
	everything := func(status int) shopHabits {
		return shopHabits{replace: func(world.Request) *world.Reply { return &world.Reply{Status: status} }}
	}

	answers := map[int]bool{401: true, 503: false}
	if isLongRun {
		answers[403] = true
		answers[500] = false
	}

	for name, settings := range map[string][]string{"a token": withFixedToken, "a login": loggingInAtTheShop} {
		for answer, warns := range answers {
			searching := slices.Concat(settings, searchingByPost)

			runPlainShop(t, fmt.Sprint(name, ", ", answer), searching, func(_ *testing.T, w *world.World, app *shop) {
				r := app.start()
				app.publishEach(time.Minute, "witness")

				app.set(everything(answer))
				time.Sleep(time.Hour)
				w.WantText("the page", story.NoticesFrom(r, status.SeverityInfo), "the service's search")
				w.Want("warns", strings.Contains(story.NoticesFrom(r, status.SeverityWarning), warning), warns)
			})
		}
	}
}

func TestAFailingAnswerIsShownOnlyWhereResponsesMayAppear(t *testing.T) {
	const said = "Quota exceeded at db:hunter2"

	searching := slices.Concat(withFixedToken, searchingByPost)
	for name, c := range map[string]struct {
		settings []string
		path     string
		reply    world.Reply
	}{
		"a used-up quota":      {withFixedToken, "/me", world.Reply{Status: 403, Body: said + "\x1b Bearer fixed"}},
		"a web page":           {withFixedToken, "/me", world.Reply{Status: 500, Body: "<html><body><p>" + said + "</p></body></html>"}},
		"a wrong audience":     {loggingInAtTheShop, "/me", world.Reply{Status: 401, Header: http.Header{"Www-Authenticate": {said}}}},
		"an error with 200":    {loggingInAtTheShop, "/me", world.Reply{Body: said}},
		"the fail text":        {slices.Concat(withFixedToken, searchingForHealth), "/search", world.Reply{Body: "errors: " + said}},
		"a search that denies": {searching, "/search", world.Reply{Status: 403, Body: said}},
	} {
		runPlainShop(t, name, c.settings, func(_ *testing.T, w *world.World, app *shop) {
			app.set(answering(c.path, c.reply))
			r := app.start()
			time.Sleep(time.Minute)

			checked := w.Command("check").Stdout
			w.WantText("check", strings.Join(strings.Fields(checked), " "), said)
			w.WantText("the notice", story.NoticesFrom(r, status.SeverityWarning), said)
			w.Want("check shows a secret or an escape",
				strings.Contains(checked, "Bearer fixed") || strings.Contains(checked, "\x1b"), false)

			public := map[string]string{"the log": fmt.Sprint(w.Logs()), "the status": fmt.Sprint(r.Status())}
			for place, text := range public {
				w.Want("the answer is in "+place, strings.Contains(text, "hunter2"), false)
			}
		})
	}
}

func TestALastAttemptAfterALookupIsCheckedInATurnOfItsOwn(t *testing.T) {
	world.Run(t, withTable, func(_ *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Drop: true}))
		w.Start("first", "FORWARD_RATE=1", "FORWARD_HEALTH_PATH=/me", "RETRY_MAX_ATTEMPTS=2")
		w.Publish("a")
		w.Until(10 * time.Second)

		badGateway := world.Always(world.Reply{Status: http.StatusBadGateway})
		w.Handle(badGateway)
		w.HandleGet(badGateway)
		w.Until(2 * time.Minute)

		w.Handle(nil)
		w.HandleGet(nil)
		w.Until(3 * time.Minute)
		w.WantRequests("a #1 unanswered", "a #2 flagged 200")
		w.WantFinished()
	})
}
