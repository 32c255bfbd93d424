package manual

import (
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/test/kit/doctest"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/world"
)

const safeMinimumPage = "docs/2-adopt/unchanged-application.md"

// safeMinimum returns those settings of the page's first example that judge an answer.
func safeMinimum(t *testing.T) []string {
	example := strings.Split(doctest.Read(t, safeMinimumPage), "```")[1]
	return regexp.MustCompile(`(?m)^FORWARD_(HEALTH|STATUS|ON)_.*`).FindAllString(example, -1)
}

// statusesIn returns the statuses and ranges that a text names, one by one and in order.
func statusesIn(t *testing.T, text string) (statuses []string) {
	for _, named := range regexp.MustCompile(`\d{3}(-\d{3})?`).FindAllString(text, -1) {
		first, err := strconv.Atoi(named[:3])
		must.Succeed(t, err)
		last, err := strconv.Atoi(named[len(named)-3:])
		must.Succeed(t, err)

		for status := first; status <= last; status++ {
			statuses = append(statuses, strconv.Itoa(status))
		}
	}

	slices.Sort(statuses)
	return statuses
}

func TestTheSafeMinimumRepeatsSavedWorkOnlyAfterTheStatusesThatTheManualNames(t *testing.T) {
	const (
		nginx   = "<center><h1>Error</h1></center>\r\n<hr><center>nginx</center>"
		haproxy = "<html><body><h1>503 Service Unavailable</h1>\nNo server is available to handle this request."
		varnish = "<h1>Error 503 Backend fetch failed</h1><h3>Guru Meditation:</h3>"
		envoy   = "upstream connect error or disconnect/reset before headers. reset reason: connection failure"
	)

	_, table, _ := strings.Cut(doctest.Section(t, safeMinimumPage, "### Statuses that are still retried"), "\n|")
	withoutHeader, _, _ := strings.Cut(table, "Retry-After")
	retryAfter := http.Header{"Retry-After": {"1"}}

	// The brake would spread hundreds of failures in a row over hours.
	options := world.Options{Environ: append(safeMinimum(t), "FORWARD_BRAKE_AFTER=0")}

	for name, c := range map[string]struct {
		reply          world.Reply
		sent, repeated string
	}{
		"a bare status":  {world.Reply{}, "200-599", withoutHeader},
		"Retry-After":    {world.Reply{Header: retryAfter}, "200-599", table},
		"a slow answer":  {world.Reply{Delay: 10 * time.Second}, "400-429, 503", ""},
		"nginx's page":   {world.Reply{Body: nginx}, "499-599", "503"},
		"HAProxy's page": {world.Reply{Body: haproxy}, "499-504", "503"},
		"Varnish's page": {world.Reply{Body: varnish, Header: retryAfter}, "499-504", ""},
		"Envoy's page":   {world.Reply{Body: envoy}, "499-504", "503"},
	} {
		world.RunCase(t, name, options, func(t *testing.T, w *world.World) {
			ids := statusesIn(t, c.sent)
			for _, id := range ids {
				status, err := strconv.Atoi(id)
				must.Succeed(t, err)

				c.reply.Status = status
				w.Script(id, c.reply, world.Reply{Status: http.StatusCreated})
			}

			w.Start("first")
			w.Publish(ids...)
			time.Sleep(10 * time.Minute)
			w.WantSettled()

			var repeated []string
			for _, id := range ids {
				if len(w.Requests(id)) != 1 {
					repeated = append(repeated, id)
				}
			}
			w.Want("repeated", repeated, statusesIn(t, c.repeated))
		})
	}
}

func TestMaintenanceCostsTheSafeMinimumNoDeadLetter(t *testing.T) {
	world.Run(t, world.Options{Environ: safeMinimum(t)}, func(t *testing.T, w *world.World) {
		maintenance := world.Reply{Status: http.StatusServiceUnavailable, Header: http.Header{"Retry-After": {"30"}}}
		w.Handle(func(world.Request) world.Reply {
			w.HandleGet(world.Always(maintenance))
			return maintenance
		})
		w.Start("first")

		ids := world.IDs("m", 40)
		for _, id := range ids {
			w.Publish(id)
			time.Sleep(time.Second)
		}

		w.Handle(world.Always(world.Reply{Status: http.StatusCreated}))
		w.HandleGet(world.Always(world.Reply{}))
		time.Sleep(2 * time.Minute)

		for _, id := range ids {
			w.WantRecord(id, dedup.StateDone)
		}
		w.WantFinished()
	})
}

func TestEachKindOfSuccessNeedsTheSettingsThatTheManualNames(t *testing.T) {
	data := world.Reply{Status: http.StatusOK, Body: `{"id":17}`}
	stray := world.Reply{Status: http.StatusOK, Body: "Back at noon"}
	page := world.Reply{Status: http.StatusOK, Body: "<!DOCTYPE html><html><body>Order saved</body></html>"}
	redirect := world.Reply{Status: http.StatusSeeOther, Header: http.Header{"Location": {"/orders/17"}}}

	for name, c := range map[string]struct {
		success     world.Reply
		settings    []string
		requests    int
		deadLetters []string
	}{
		"data":                     {data, nil, 1, nil},
		"data with its text":       {data, []string{`FORWARD_DONE_TEXT="id":`}, 1, nil},
		"a stray 200 in its place": {stray, []string{`FORWARD_DONE_TEXT="id":`}, 1, []string{"order unknown-outcome"}},
		"a page with its text":     {page, []string{"FORWARD_DONE_TEXT=Order saved"}, 1, nil},
		"a page without it":        {page, nil, 1, []string{"order unknown-outcome"}},
		"a redirect with its text": {redirect, []string{"FORWARD_STATUS_DONE=303", "FORWARD_DONE_TEXT=/orders/"}, 1, nil},
		"a redirect without it":    {redirect, nil, 1, []string{"order unknown-outcome"}},
		"an unlisted redirect":     {redirect, []string{"FORWARD_STATUS_DONE=204"}, 1, []string{"order unknown-outcome"}},
	} {
		world.RunCase(t, name, world.Options{Environ: append(safeMinimum(t), c.settings...)}, func(_ *testing.T, w *world.World) {
			w.Handle(world.Always(c.success))
			w.Start("first")
			w.Publish("order")
			time.Sleep(time.Hour)

			w.Want("requests", len(w.Requests()), c.requests)
			w.WantFinished(c.deadLetters...)
		})
	}
}

func TestAHealthPathWithoutTheDatabaseCostsWhatTheManualSays(t *testing.T) {
	world.Run(t, world.Options{Environ: safeMinimum(t)}, func(t *testing.T, w *world.World) {
		w.Start("first")
		w.Publish("before")
		time.Sleep(time.Second)

		w.Handle(world.Always(world.Reply{Status: http.StatusInternalServerError}))
		w.Publish(world.IDs("m", 200)...)
		time.Sleep(time.Minute)

		if failed := len(w.Requests()) - 1; failed < 20 || failed > 30 {
			t.Errorf("a minute without the database has cost %d dead letters, and the manual says about 20", failed)
		}
	})
}
