//go:build e2e

package commands

import (
	"html"
	"io"
	"net/http"
	"net/http/cookiejar"
	"regexp"
	"strings"
	"testing"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// Catches: a name that is split at its comma, or cut at its blank, in a setting, a URL or a printed command.
func TestAQueueWithACommaInItsName(t *testing.T) {
	t.Parallel()

	d := fixture.NewDeployment(t, fixture.AfterWarmUp(func(r testkit.Received) testkit.Action {
		return testkit.Action{Status: map[string]int{"failing": http.StatusInternalServerError}[r.Key]}
	}))
	d.Queue = "Shop.OrderPlaced, Shop_billing"
	d.Dead = d.Queue + ".dead"
	d.Declare(d.Queue)
	d.DeleteQueuesAtEnd()

	// The name as it is typed first leads to neither of its halves being declared.
	d.Defaults = d.WithPolicies().With(fixture.Retry500).With(fixture.Env{
		"RETRY_BACKOFF": "5s", "RETRY_HOLD": "1s", "RABBITMQ_DECLARE": "true",
	})
	split := d.Start()
	split.WaitMissing(`QUEUES='["Shop.OrderPlaced, Shop_billing"]'`)
	split.Stop()
	d.WantNoQueue("Shop.OrderPlaced", "Shop_billing")

	advice := fixture.LineWith(d.WantCheck(nil, 1, nil), []string{"FAIL", "queue Shop.OrderPlaced"})
	must.Omit(t, advice, "RABBITMQ_DECLARE")
	d.Defaults["QUEUES"] = d.Paste(nil, fixture.Submatch(t, advice, `write (QUEUES=.*)`)+`; printf %s "$QUEUES"`, "Shop")
	d.Defaults["QUEUE_SHOP_ORDERPLACED__SHOP_BILLING_RETRY_MAX_ATTEMPTS"] = "2"
	d.WantCheck(nil, 0, [][]string{{"ok", "configuration", `1 queue(s): ["Shop.OrderPlaced, Shop_billing"]`}})

	r := d.Start()
	r.WarmUp()
	d.Publish("good", "good", "failing")
	r.WaitCount("rabbitonce_deliveries_total", "parked", 1)
	r.WaitLog("dead letter")
	d.Posts("failing", 2)
	d.Posts("good", 1)

	settings := fixture.Env{"ADMIN_ADDR": r.AdminAddr()}
	browse := openConsole(d, settings)
	queues := browse("/", d.Queue+"</a>")
	list := browse("/"+html.UnescapeString(fixture.Submatch(t, queues, `href="(queue\?[^"]+)"`)), ">failing</a>")
	browse("/"+html.UnescapeString(fixture.Submatch(t, list, `href="(letter\?[^"]+)"`)), "attempts-exhausted")

	d.Service.Behave(fixture.Always(testkit.Action{}))
	dryRun := d.RunCommand(settings, "redrive", d.Queue, "--dry-run").Out
	must.Contain(t, dryRun, "failing")
	d.Paste(settings, `rabbitonce inspect 'Shop.OrderPlaced, Shop_billing' good`, "done")
	d.WantPutBack(1)
	r.WaitCount("rabbitonce_deliveries_total", "done", 3) // with the warm-up
	d.Posts("failing", 3)
	d.Emptied()
	d.WantReady(d.Dead, 0)

	// An earlier version has declared the halves.
	for _, half := range []string{"Shop.OrderPlaced", "Shop_billing"} {
		d.Must(d.Client.DeclareClassic(half, nil))
		defer func() { d.Must(d.Client.Delete(half)) }()
	}
	d.WantCheck(fixture.Env{"QUEUES": d.Queue}, 0, [][]string{
		{"warn", "queue Shop.OrderPlaced", "write QUEUES="},
		{"warn", "queue Shop_billing", "as advised for queue Shop.OrderPlaced"},
	})
}

var consoleURL = regexp.MustCompile(`(http://127\.0\.0\.1:\d+/\w+)(/\?token=\w+)`)

var progressURL = regexp.MustCompile(`data-next="\./([^"]+)"`)

// openConsole starts a console. browse loads one of its pages until that has the wanted text.
func openConsole(d *fixture.Deployment, settings fixture.Env) (browse func(path, want string) string) {
	console := d.StartReplica(fixture.Shared.Binary, d.Settings(settings), "console", "--port", "0")

	var printed []string
	d.Until("the console prints its URL", func() (bool, error) {
		printed = consoleURL.FindStringSubmatch(console.Logs.Text())
		return printed != nil, nil
	})

	jar, err := cookiejar.New(nil)
	d.Must(err)
	browser := &http.Client{Jar: jar, Transport: &http.Transport{DisableKeepAlives: true}}

	get := func(path string) string {
		response, err := browser.Get(printed[1] + path)
		d.Must(err)
		defer response.Body.Close()

		page, err := io.ReadAll(response.Body)
		d.Must(err)
		return string(page)
	}
	get(printed[2])

	return func(path, want string) (page string) {
		d.UntilEvery(fixture.SlowPoll, path+" shows "+want, func() (bool, error) {
			page = get(path)
			if next := progressURL.FindStringSubmatch(page); next != nil {
				path = "/" + html.UnescapeString(next[1])
			}
			return strings.Contains(page, want), nil
		})
		return page
	}
}
