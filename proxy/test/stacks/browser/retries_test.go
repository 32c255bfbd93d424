//go:build stacks

package browser

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
)

var (
	wide   = look{name: "wide", width: 1280, height: 900}
	tablet = look{name: "tablet", width: 760, height: 900}
)

// rowsScript returns how many of the selected elements stand in each row.
const rowsScript = `Object.values(Object.groupBy(document.querySelectorAll(%q), e => Math.round(e.getBoundingClientRect().top))).map(row => row.length)`

// The process reads a settings file and publishes too, so the page has a fourth dependency.
func TestPageAndConsoleWhileRetriesWait(t *testing.T) {
	t.Parallel()
	d := fixture.Deploy(t, shared, work)
	d.Defaults = fixture.Retry500
	file := filepath.Join(t.TempDir(), "shop.env")
	d.Must(os.WriteFile(file, []byte("RETRY_BACKOFF=10m\nFORWARD_BRAKE_AFTER=0\n"), 0o600))
	publishing := fixture.Env{"PUBLISH_TO": "amq.topic/#", "SIDECAR_ADDR": "127.0.0.1:0"}
	r := d.Launch(shared.Binary, d.Settings(publishing), "--env-file", file)

	d.PublishMessages(order("order-placed/A-801", "work"), order("order-placed/A-803", "reject"))
	for i := range 11 {
		d.PublishMessages(order(fmt.Sprint("order-placed/A-802-", i), "fail"))
	}
	for _, text := range []string{"<b>11</b> in wait queues", "<b>1</b> dead"} {
		d.Must(r.WaitFor(d.Ctx, "/", func(_ int, body []byte) bool { return strings.Contains(string(body), text) }))
	}

	browser := startChromium(t)
	rows := func(selector string) (counts []int) {
		browser.ask(t, fmt.Sprintf(rowsScript, selector), &counts)
		return counts
	}

	browser.see(t, r.HealthURL, "retries", phone)
	browser.see(t, r.HealthURL, "retries", tablet)
	must.Equal(t, "rows of dependencies", []int{2, 2}, rows(".dependencies > div"))

	page := browser.see(t, r.HealthURL, "retries", wide)
	must.Equal(t, "rows of dependencies", []int{4}, rows(".dependencies > div"))

	// A slow run lasts until the page adds this figure.
	const hideLateness = `[...document.querySelectorAll(".now > span")].filter(e => e.textContent.includes(" late")).map(e => e.remove())`
	browser.ask(t, hideLateness, new([]any))
	must.Equal(t, "rows of figures", 1, len(rows(".now > span")))
	must.Contain(t, page.Text, "0 in the queue", "rabbitonce --env-file "+file+" dead-letters "+d.Queue, "127.0.0.1:8088")

	health := strings.TrimPrefix(r.HealthURL, "http://")
	o := startConsole(t, browser, d.Settings(r.AdminEnv(), fixture.Env{"HEALTH_ADDR": health, "RETRY_BACKOFF": "10m"}))
	o.see("retries", "1 dead letter is waiting", "11 messages in wait queues", "order-placed/A-802-", "and 1 more", "http://"+health+"/")
	o.search("a-802-7")
	o.see("retry-found", "No dead letter contains “a-802-7”", "Waiting for a retry", "order-placed/A-802-7", "retry in ")
	o.search("A-999")
	o.see("nothing-found", "No dead letter contains “A-999”", "may be waiting for a retry")
}
