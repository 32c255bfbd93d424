package manual

import (
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/test/kit/doctest"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

const deadLettersPage = "docs/3-run/dead-letters.md"

// runAdvisedCommand runs the manual's command with this action on the dead letter of an ID.
func runAdvisedCommand(t *testing.T, w *world.World, action, id string, options ...string) {
	command := regexp.MustCompile(`(?m)^ +rabbitonce (dead-letters ` + action + ` .*order-4711.*)`)
	match := command.FindStringSubmatch(doctest.Read(t, deadLettersPage))
	if match == nil {
		t.Fatalf("the manual has no command %s", action)
	}

	line := strings.NewReplacer("order-4711", id, "orders", world.Queue).Replace(match[1])
	w.Want("exit code of "+line, w.Command(append(strings.Fields(line), options...)...).Code, 0)
}

// startWithBrokenSearch leaves the dead letters "saved" and "missing", whose outcomes a broken search could not clear up.
func startWithBrokenSearch(t *testing.T, w *world.World) *world.Replica {
	w.HandleGet(func(r world.Request) world.Reply {
		if strings.HasPrefix(r.Path, "/search") {
			return world.Reply{Status: http.StatusInternalServerError}
		}
		return world.Reply{Status: http.StatusNoContent}
	})
	w.Script("saved", world.Reply{Drop: true})
	w.Script("missing", world.Reply{Drop: true}, world.Reply{Status: http.StatusNoContent})

	r := w.Start("first")
	w.Publish("good", "saved", "missing")
	time.Sleep(10 * time.Minute)
	must.Contain(t, story.ShownNotice(r, "search").Page, "RabbitonceSearchUntrusted.md")

	time.Sleep(time.Hour)
	w.WantFinished("missing unknown-outcome", "saved unknown-outcome")
	return r
}

func TestTheStepsForAnUnknownOutcomeWorkWhileTheSearchIsBroken(t *testing.T) {
	options := world.Options{Environ: []string{
		"FORWARD_ON_UNKNOWN=lookup", "FORWARD_LOOKUP_URL=http://" + world.ServiceAddress + "/search?q={mark}",
		"FORWARD_LOOKUP_TEXT={mark}", "FORWARD_HEADERS=X-Ref: {mark}", "FORWARD_HEALTH_PATH=/health",
		"RETRY_MAX_AGE=30m",
	}}
	searchOff := regexp.MustCompile(`FORWARD_ON_UNKNOWN=\w+`).FindString(doctest.Section(t, deadLettersPage, "### If the search is broken"))

	world.RunCase(t, "done needs no search, and a retry waits for it", options, func(t *testing.T, w *world.World) {
		startWithBrokenSearch(t, w)

		runAdvisedCommand(t, w, "show", "saved")
		runAdvisedCommand(t, w, "done", "saved", "--yes")
		runAdvisedCommand(t, w, "retry", "missing")
		w.Publish("saved")
		time.Sleep(10 * time.Minute)
		w.WantDeadLetters()

		time.Sleep(time.Hour)
		w.WantFinished("missing unknown-outcome")
		w.WantRecord("saved", dedup.StateDone)
		w.Want("requests", len(w.Requests("saved", "missing")), 2)
	})

	world.RunCase(t, "with the search off, a retry is sent", options, func(t *testing.T, w *world.World) {
		startWithBrokenSearch(t, w).Stop()
		w.Start("second", searchOff)

		runAdvisedCommand(t, w, "retry", "missing")
		time.Sleep(time.Minute)

		w.WantFinished("saved unknown-outcome")
		w.WantRecord("missing", dedup.StateDone)
		w.Want("requests", len(w.Requests("missing")), 2)
	})

	world.RunCase(t, "a retry that waits is sent once the search is off", options, func(t *testing.T, w *world.World) {
		first := startWithBrokenSearch(t, w)
		runAdvisedCommand(t, w, "retry", "missing")
		time.Sleep(time.Minute)
		w.Want("requests before", len(w.Requests("missing")), 1)

		first.Stop()
		w.Start("second", searchOff)
		time.Sleep(15 * time.Minute)

		w.WantFinished("saved unknown-outcome")
		w.Want("requests after", len(w.Requests("missing")), 2)
	})
}
