//go:build e2e

package commands

import (
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// Catches: a printed command that a shell splits, or whose arguments are taken for flags.
func TestPrintedCommandsCanBePasted(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, fixture.Always(testkit.Action{Close: true}))
	settings := fixture.Env{"DEDUP_PREFIX": d.Queue, "QUEUES_VERBATIM": "true"}
	d.Queue = "-a; echo it's " + d.Queue
	d.Dead = d.Queue + ".dead"
	d.Declare(d.Queue)
	r := d.Start(settings)
	settings["ADMIN_ADDR"] = r.AdminAddr()
	d.Publish("-Vx3")
	r.WaitLog("dead letter")
	byBroker := fixture.Message("b")
	byBroker.Headers = amqp.Table{"x-death": []any{amqp.Table{"queue": d.Queue, "reason": "rejected", "time": time.Now()}}}
	d.Must(d.Client.PublishTo(d.Ctx, d.Dead, byBroker))
	paste := func(from, pattern, want string) string {
		t.Helper()
		found := regexp.MustCompile(pattern).FindStringSubmatch(from)
		if found == nil {
			t.Fatalf("no %s in:\n%s", pattern, from)
		}
		return d.Paste(settings, found[1], want)
	}
	var overview string
	d.UntilEvery(fixture.SlowPoll, "inspect has a notice", func() (bool, error) {
		overview = d.RunCommand(settings, "inspect", "--", d.Queue).Out
		return strings.Contains(overview, "rabbitonce dead-letters"), nil
	})
	paste(overview, `(rabbitonce dead-letters .*?) shows them`, "2 dead letter(s)")
	paste(d.RunCommand(settings, "inspect", "--", d.Queue, "b").Out, `details +(.*)`, "broker-rejected")
	withoutBroker := d.Settings(settings, fixture.Env{"RABBITMQ_URL": d.UnreachableBroker()})
	paste(d.RunCommand(withoutBroker, "inspect", "--", d.Queue, "b").Out, `search them: (.*)`, "broker-rejected")
	list := d.RunCommand(settings, "redrive", "--dry-run", "--", d.Queue).Out
	paste(list, `(rabbitonce inspect .*)`, "in queue "+d.Queue+". Keys checked")
	record := paste(overview, `one message: (.*)`, "message ID -Vx3")
	paste(strings.ReplaceAll(record, "`rabbitonce", "`echo y | rabbitonce"), "`([^`]*dead-letters done[^`]*)`", "marked as done: 1")
}

// Catches: a response that the operator is not shown, or that shows in the log or on the open listener.
func TestResponseIsShown(t *testing.T) {
	t.Parallel()
	const line = `{"error":"customer 77 is unknown"}`
	d := fixture.NewDeployment(t, fixture.AfterWarmUp(func(r testkit.Received) testkit.Action {
		return testkit.Action{Status: map[string]int{"dead": 422, "retried": 500}[r.Key], Body: []byte(line + "\r\nsecond line")}
	}))
	r := d.Start(fixture.Retry500)
	r.WarmUp() // the brake would show the response on the page, to a local reader
	d.Publish("dead", "retried")
	r.WaitLog("dead letter")
	r.WaitLog("an attempt failed and will be retried")
	for _, args := range [][]string{{"redrive", d.Queue, "--dry-run"}, {"inspect", d.Queue}, {"inspect", d.Queue, "dead"}} {
		if out := r.RunCommand(d.Settings(), args...).Out; !strings.Contains(out, line+"\n") || strings.Contains(out, "second line") {
			t.Errorf("%v:\n%s", args, out)
		}
	}
	if body := r.CallAdmin(http.MethodGet, "/queues/"+d.Queue+"/messages"); strings.Count(body, "customer 77") != 2 {
		t.Errorf("want the response to both messages:\n%s", body)
	}
	must.Omit(t, r.PublicText(), "customer 77")
}

// Catches: text of a publisher or a service that forges a line, controls the terminal or reverses what follows.
func TestForeignTextIsEscaped(t *testing.T) {
	t.Parallel()
	const odd = "x\x1b[2J\u009b\u202e\r\nforged"
	d := fixture.NewDeployment(t, fixture.Always(testkit.Action{Status: http.StatusBadRequest, Body: []byte(odd)}))
	r := d.Start()
	d.Publish(odd)
	r.WaitLog("dead letter")
	d.Must(d.Client.PublishTo(d.Ctx, d.Dead, fixture.NewDeadLetter(d.Queue, "a", amqp.Table{"x-rabbitonce-reason": odd})))
	texts := []string{r.PublicText(), r.CallAdmin(http.MethodGet, "/queues/"+d.Queue+"/messages")}
	for _, args := range [][]string{{"redrive", d.Queue, "--dry-run"}, {"inspect", d.Queue}, {"inspect", d.Queue, odd}} {
		for _, format := range []string{"--json=false", "--json"} {
			got := r.RunCommand(d.Settings(), append(args, format)...)
			texts = append(texts, got.Text())
		}
	}
	for _, text := range texts {
		if strings.ContainsAny(text, "\x1b\u009b\u202e\r") || strings.Contains(text, "\nforged") || !strings.Contains(text, `\u202e`) {
			t.Errorf("not escaped: %+q", text)
		}
	}
}
