//go:build e2e

package e2e

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// Catches: a printed command that a shell splits, or whose arguments are taken for flags.
func TestPrintedCommandsCanBePasted(t *testing.T) {
	t.Parallel()
	s := newStand(t, fixture.Always(testkit.Action{Close: true}))
	settings := env{"DEDUP_PREFIX": s.Queue, "QUEUES_VERBATIM": "true", "FORWARD_ON_UNKNOWN": "deadletter"}
	s.Queue = "-a; echo it's " + s.Queue
	s.Dead = s.Queue + ".dead"
	s.Declare(s.Queue)
	r := s.start(settings)
	settings["ADMIN_ADDR"] = r.adminAddr()
	s.Publish("-Vx3")
	r.WaitLog("dead letter")
	byBroker := fixture.Message("b")
	byBroker.Headers = amqp.Table{"x-death": []any{amqp.Table{"queue": s.Queue, "reason": "rejected"}}}
	s.Must(s.Client.PublishTo(s.Ctx, s.Dead, byBroker))
	paste := func(from, pattern, want string) string {
		t.Helper()
		found := regexp.MustCompile(pattern).FindStringSubmatch(from)
		if found == nil {
			t.Fatalf("no %s in:\n%s", pattern, from)
		}
		return s.paste(settings, found[1], want)
	}
	var overview string
	s.UntilEvery(fixture.SlowPoll, "inspect has a notice", func() (bool, error) {
		overview = s.run(settings, "inspect", "--", s.Queue).out
		return strings.Contains(overview, "rabbitonce dead-letters"), nil
	})
	paste(overview, `(rabbitonce dead-letters .*?) does that`, "2 dead letter(s)")
	paste(s.run(settings, "inspect", "--", s.Queue, "b").out, `details +(.*)`, "broker-rejected")
	withoutBroker := s.Settings(settings, env{"RABBITMQ_URL": s.unreachableBroker()})
	paste(s.run(withoutBroker, "inspect", "--", s.Queue, "b").out, `search them: (.*)`, "broker-rejected")
	list := s.run(settings, "redrive", "--dry-run", "--", s.Queue).out
	paste(list, `(rabbitonce inspect .*)`, "in queue "+s.Queue+". Keys checked")
	record := paste(overview, `one message: (.*)`, "message ID -Vx3")
	paste(record, "`([^`]*--delete[^`]*)`", "deleted: 1")
}

// Catches: a response that the operator is not shown, or that shows in the log or on the open listener.
func TestResponseIsShown(t *testing.T) {
	t.Parallel()
	const line = `{"error":"customer 77 is unknown"}`
	s := newStand(t, func(r testkit.Received) testkit.Action {
		return testkit.Action{Status: map[string]int{"dead": 422, "retried": 500}[r.Key], Body: []byte(line + "\r\nsecond line")}
	})
	r := s.start()
	s.Publish("dead", "retried")
	r.WaitLog("dead letter")
	r.WaitLog("an attempt failed and will be retried")
	for _, args := range [][]string{{"redrive", s.Queue, "--dry-run"}, {"inspect", s.Queue}, {"inspect", s.Queue, "dead"}} {
		if out := r.command(s.Settings(), args...).out; !strings.Contains(out, line+"\n") || strings.Contains(out, "second line") {
			t.Errorf("%v:\n%s", args, out)
		}
	}
	if body := r.does(http.MethodGet, "/queues/"+s.Queue+"/messages"); strings.Count(body, "customer 77") != 2 {
		t.Errorf("want the response to both messages:\n%s", body)
	}
	must.Omit(t, r.publicText(), "customer 77")
}

// publicText is the log, the status and the page.
func (r *replica) publicText() string {
	text := r.Logs.Text()
	for _, path := range []string{"/", "/status"} {
		_, body, err := r.Get(r.stand.Ctx, path)
		r.stand.Must(err)
		text += string(body)
	}
	return text
}

// Catches: text of a publisher or a service that forges a line, controls the terminal or reverses what follows.
func TestForeignTextIsEscaped(t *testing.T) {
	t.Parallel()
	const odd = "x\x1b[2J\u009b\u202e\r\nforged"
	s := newStand(t, fixture.Always(testkit.Action{Status: http.StatusBadRequest, Body: []byte(odd)}))
	r := s.start()
	s.Publish(odd)
	r.WaitLog("dead letter")
	s.Must(s.Client.PublishTo(s.Ctx, s.Dead, deadLetter(s.Queue, "a", amqp.Table{"x-rabbitonce-reason": odd})))
	texts := []string{r.publicText(), r.does(http.MethodGet, "/queues/"+s.Queue+"/messages")}
	for _, args := range [][]string{{"redrive", s.Queue, "--dry-run"}, {"inspect", s.Queue}, {"inspect", s.Queue, odd}} {
		for _, format := range []string{"--json=false", "--json"} {
			got := r.command(s.Settings(), append(args, format)...)
			texts = append(texts, got.out+got.notes)
		}
	}
	for _, text := range texts {
		if strings.ContainsAny(text, "\x1b\u009b\u202e\r") || strings.Contains(text, "\nforged") || !strings.Contains(text, `\u202e`) {
			t.Errorf("not escaped: %+q", text)
		}
	}
}
