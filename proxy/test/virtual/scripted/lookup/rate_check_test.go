package lookup

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"rabbitonce/proxy/status"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func checkWithSample(w *world.World, settings ...string) world.Result {
	return w.StartCommand(world.Call{Args: []string{"check", "--dry-request", "{}"}, Environ: settings}).Wait()
}

func TestCheckKeepsTheRate(t *testing.T) {
	for name, c := range map[string]struct {
		settings       []string
		burst, refused int
	}{
		"health path":             {settings: withFixedToken},
		"login":                   {settings: loggingInAtTheShop},
		"lookup by status":        {settings: lookingUpByStatus},
		"search":                  {settings: slices.Concat(loggingInAtTheShop, searchingByPost), burst: 1},
		"search, without a burst": {settings: slices.Concat(withFixedToken, searchingByPost), refused: 1}, // the test of its lag
	} {
		for _, interval := range []time.Duration{time.Second, time.Minute} {
			runPlainShop(t, fmt.Sprint(name, ", one in ", interval), c.settings, func(t *testing.T, w *world.World, app *shop) {
				limit := app.limit(interval, c.burst, http.StatusServiceUnavailable)

				result := checkWithSample(w, fmt.Sprint("FORWARD_RATE=", 0.9/interval.Seconds()))

				w.Want("requests over the limit", limit.refusals(), c.refused)
				must.Contain(t, result.Stdout, "a message would succeed")
				must.Omit(t, result.Stdout, "FAIL")
			})
		}
	}
}

func TestCheckWaitsForNoTurnWithoutARate(t *testing.T) {
	runPlainShop(t, "search", slices.Concat(loggingInAtTheShop, searchingByPost), func(t *testing.T, w *world.World, _ *shop) {
		began := time.Now()
		must.Contain(t, checkWithSample(w).Stdout, "work at once")

		w.Want("ends within a second", time.Since(began) < time.Second, true)
	})
}

func TestCheckCountsAsOneMoreReplica(t *testing.T) {
	const rate = "FORWARD_RATE=0.45"

	runPlainShop(t, "in a backlog", withFixedToken, func(_ *testing.T, w *world.World, app *shop) {
		limit := app.limit(time.Second, 2, http.StatusServiceUnavailable)
		app.start(rate)
		w.Publish(world.IDs("good", 25)...)

		for range 2 {
			time.Sleep(7 * time.Second)
			checkWithSample(w, rate)
		}
		time.Sleep(time.Minute)

		w.Want("requests over the limit", limit.refusals(), 0)
		w.WantFinished()
	})
}

func TestCheckNamesARateLimitAsTheCauseOfA503(t *testing.T) {
	searching := slices.Concat(withFixedToken, searchingByPost)

	for name, c := range map[string]struct {
		settings []string
		path     string
		admitted int
	}{
		"the health check": {withFixedToken, "/me", 0},
		"the probe":        {withFixedToken, "/me", 1},
		"the dry request":  {withFixedToken, "/messages", 0},
		"the first search": {searching, "/search", 0},
		"a later search":   {searching, "/search", 1},
	} {
		runPlainShop(t, name, c.settings, func(t *testing.T, w *world.World, app *shop) {
			seen := 0
			app.set(shopHabits{replace: func(r world.Request) *world.Reply {
				if r.Path != c.path {
					return nil
				}

				seen++
				if seen <= c.admitted {
					return nil
				}
				return &world.Reply{Status: http.StatusServiceUnavailable}
			}})

			report := checkWithSample(w).Stdout
			must.Contain(t, report, "rate limit", "FORWARD_RATE")
			must.Omit(t, report, "/health.php")
		})
	}
}

func TestCheckSaysWhenItHadNoTimeToSendTheDryRequest(t *testing.T) {
	for name, settings := range map[string][]string{"no search": nil, "a search": searchingByPost} {
		runPlainShop(t, name, slices.Concat(withFixedToken, settings), func(t *testing.T, w *world.World, app *shop) {
			w.HandleGet(func(r world.Request) world.Reply {
				reply := app.serve(r)
				reply.Delay = 4 * time.Second
				return reply
			})

			report := checkWithSample(w).Stdout
			must.Contain(t, report, "the dry request was not sent", "--timeout 2m")
			must.Omit(t, report, "may be done")
			w.Want("orders", app.savedIDs(), []string(nil))
		})
	}
}

func TestARestartDoesNotWarnOfAMinuteThatItHasNotSeen(t *testing.T) {
	const notice = "no message succeeded in the last minute"

	world.RunCase(t, "killed in a request", world.Options{Environ: []string{"FORWARD_TIMEOUT=5m"}}, func(t *testing.T, w *world.World) {
		w.Script("a", world.Reply{Delay: time.Minute})
		r := w.Start("first")
		w.Publish("a")
		time.Sleep(5 * time.Second)
		r.Kill()

		r = r.StartAgain()
		time.Sleep(15 * time.Second)
		must.Omit(t, story.NoticesFrom(r, status.SeverityWarning), notice)

		time.Sleep(time.Minute)
		must.Contain(t, story.NoticesFrom(r, status.SeverityWarning), notice)
	})
}
