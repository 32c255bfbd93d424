package scripted

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/world"
)

const suspiciousAnswers = "suspicious answers"

func TestSuspiciousAnswersAreReportedAndChangeNoOutcome(t *testing.T) {
	const (
		page  = "\n<!DOCTYPE html>\n<title>Private</title>"
		fatal = "<br />\n<b>Fatal error</b>:  Uncaught Private in /a.php:3\n  thrown in <b>/a.php</b> on line <b>3</b><br />\n"
	)
	with := func(status int, name, value, body string) world.Reply {
		return world.Reply{Status: status, Header: http.Header{name: {value}}, Body: body}
	}
	twenty := func(r world.Reply) []world.Reply { return slices.Repeat([]world.Reply{r}, 20) }
	var (
		ok        = with(200, "Content-Type", "text/html; charset=UTF-8", "OK")
		noContent = world.Reply{Status: 204}
		webPage   = world.Reply{Body: page}
		viaCaddy  = with(200, "Via", "1.1 Caddy", "")
		fromCaddy = with(200, "Server", "Caddy", "")
	)

	for name, c := range map[string]struct {
		settings string
		before   []world.Reply
		then     world.Reply
		kind     string // empty for a sound service
	}{
		"successes become pages": {before: twenty(ok), then: webPage, kind: "web-page"},
		"a login from the start": {then: world.Reply{Body: page + `<input type="password">`}, kind: "web-page"},
		"a file from the start":  {before: []world.Reply{ok}, then: with(200, "Etag", `"29cd-5f1a"`, page), kind: "web-page"},
		"200 instead of 204":     {before: twenty(noContent), then: ok, kind: "status-changed"},
		"Caddy's own answer":     {before: twenty(viaCaddy), then: fromCaddy, kind: "proxy-answer"},
		"a redirect to a login": {
			settings: "FORWARD_STATUS_DONE=302", then: with(302, "Location", "/wp-login.php", ""), kind: "login-redirect",
		},
		"source code":             {then: world.Reply{Body: "\ufeff<?php // Private"}, kind: "source-code"},
		"a late fatal error":      {then: world.Reply{Body: strings.Repeat("x", 5000) + fatal}, kind: "fatal-error"},
		"an unknown action":       {then: with(200, "Delivery-Action", "retry", ""), kind: "unknown-action"},
		"done on a 500":           {then: with(500, "Delivery-Action", "done", ""), kind: "done-despite-error"},
		"done on a redirect":      {then: with(302, "Delivery-Action", "done", ""), kind: "done-despite-error"},
		"done with the fail text": {settings: "FORWARD_FAIL_TEXT=Oops", then: with(200, "Delivery-Action", "done", "Oops"), kind: "done-despite-error"},

		"PHP's content type":      {before: twenty(world.Reply{}), then: ok},
		"a redirect to the work":  {settings: "FORWARD_STATUS_DONE=302", then: with(302, "Location", "/authors/7?from=login", "")},
		"a page with the text":    {settings: "FORWARD_DONE_TEXT=Saved", then: world.Reply{Body: page + `Saved <input type="password">`}},
		"always a page":           {before: twenty(webPage), then: webPage},
		"both statuses":           {before: append([]world.Reply{ok}, twenty(noContent)...), then: ok},
		"both statuses, listed":   {settings: "FORWARD_STATUS_DONE=200,204", before: twenty(noContent), then: ok},
		"204 instead of 200":      {before: twenty(ok), then: noContent},
		"always empty from Caddy": {before: twenty(fromCaddy), then: fromCaddy},
		"empty through Caddy":     {before: twenty(ok), then: viaCaddy},
		"empty through nginx":     {before: twenty(ok), then: with(200, "Server", "nginx", "")},
		"XML":                     {before: twenty(ok), then: world.Reply{Body: `<?xml version="1.0"?><header/>`}},
		"JSON that quotes":        {before: twenty(ok), then: world.Reply{Body: `["<html><?php <b>Fatal error</b>:  x in y on line 3"]`}},
		"a blank line":            {then: world.Reply{Body: "\n"}},
		"done on a 409":           {then: with(409, "Delivery-Action", "done", "")},
	} {
		world.RunCase(t, name, world.Options{Environ: strings.Fields(c.settings)}, func(t *testing.T, w *world.World) {
			r := w.Start("first")
			for i, id := range world.IDs("m", len(c.before)) {
				w.Script(id, c.before[i])
				w.Publish(id)
				time.Sleep(time.Second)
			}

			w.Script("order-17", c.then)
			w.Publish("order-17")
			time.Sleep(time.Second)
			w.WantRecord("order-17", dedup.StateDone)

			status := r.Admin("GET /queues").Body
			if c.kind == "" {
				w.WantLogged(0, suspiciousAnswers)
				must.Omit(t, status, "suspicious")
				return
			}
			w.WantLogged(1, suspiciousAnswers, "kind="+c.kind, "ids=[order-17]")
			must.Contain(t, status, c.kind)
			must.Omit(t, status, "order-17", "Private")
		})
	}
}

func TestSuspiciousAnswersAreLoggedOnceAMinuteWithTheirIDs(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Body: "<?php"}))
		r := w.Start("first")
		publish := func(ids ...string) {
			for _, id := range ids {
				w.Publish(id)
				time.Sleep(time.Second)
			}
		}

		publish("a", "b", "c")
		w.WantLogged(1, suspiciousAnswers)

		time.Sleep(time.Minute)
		publish("d")
		w.WantLogged(2, suspiciousAnswers)
		w.WantLogged(1, suspiciousAnswers, "count=2", "ids=[b c]")

		time.Sleep(61 * time.Minute)
		w.WantLogged(3, suspiciousAnswers)
		must.Omit(t, r.Admin("GET /queues").Body, "suspicious")

		publish("e", "f")
		r.Stop()
		w.WantLogged(1, suspiciousAnswers, "ids=[f]")
	})
}
