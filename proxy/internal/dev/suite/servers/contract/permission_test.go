//go:build e2e

package contract

import (
	"net/http"
	"strings"
	"testing"

	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// limitedUsers each lack something of what the queue of the same name needs.
func limitedUsers() map[string]permissions {
	users := map[string]permissions{}
	for name, without := range map[string]func(p *permissions, queue string){
		"nothing":    func(*permissions, string) {},
		"depth":      func(*permissions, string) {},
		"declaring":  func(p *permissions, _ string) { p.read = ".*" },
		"consuming":  func(p *permissions, q string) { p.read = q + `\.wait\.(5|30)s$` },
		"dead":       func(p *permissions, q string) { p.configure = q + `\.wait\.(5|30)s$` },
		"waiting":    func(p *permissions, q string) { p.configure = q + `\.dead$` },
		"returning":  func(p *permissions, q string) { p.read = q + `$` },
		"publishing": func(p *permissions, _ string) { p.write = "^$" },
		"everything": func(p *permissions, _ string) { *p = permissions{"^$", "^$", "^$"} },
	} {
		q := "^limited-" + name
		p := permissions{q + `\.(dead|wait\.(5|30)s)$`, `^amq\.default$`, q + `(\.wait\.(5|30)s)?$`}
		without(&p, q)
		users["limited-"+name] = p
	}
	return users
}

// withLimitedUser begins a test as the user that lacks this. The queue is not declared.
func withLimitedUser(t *testing.T, lacking string) *queueTest {
	b := withoutQueue(t)
	b.Queue = "limited-" + lacking
	b.Dead = b.Queue + ".dead"
	b.settings["QUEUES"], b.settings["RABBITMQ_URL"] = b.Queue, urlOf(b.Queue)
	b.Service.Behave(func(r testkit.Received) testkit.Action {
		return testkit.Action{Status: map[string]int{"bad": 400, "later": 503}[r.Key], Header: http.Header{"Retry-After": {"3600"}}}
	})
	return b
}

func TestLeastPermissionsAreEnough(t *testing.T) {
	b := withLimitedUser(t, "nothing")
	b.Must(shared.client.DeclareSource(b.Queue, nil))
	b.wantCheck(nil, 0, [][]string{
		{"ok", "publishing"},
		{"ok", "queue " + b.Queue},
		{"ok", "dead letters"},
		{"ok", "wait queues"},
		{"info", "queue " + b.Queue, "configure permission", "list_queues -p / name arguments"},
	})
	b.start(nil)
	b.publish(text("good", "body"), text("bad", "body"), text("later", "body"))
	b.waitMetric("rabbitonce_deliveries_total", "parked", 1)
	b.waitMetric("rabbitonce_deliveries_total", "done", 1)
	b.deadLetters(1)
}

// TestMissingPermissionsAreNamed with their patterns, by check and by the program. Q stands for the queue.
func TestMissingPermissionsAreNamed(t *testing.T) {
	t.Parallel()
	const waits = `^(Q\.wait\.5s|Q\.wait\.30s)$`
	for lacking, c := range map[string]struct {
		lines   [][]string // of check
		id      string     // of a message that needs the permission
		missing []string
	}{
		"consuming":  {[][]string{{"FAIL", "queue Q", "grant the user Q in the vhost /: read ^Q$"}, {"ok", "publishing"}, {"ok", "dead letters"}}, "good", []string{"consumer", "read ^Q$", "grant the user Q in the vhost /"}},
		"dead":       {[][]string{{"FAIL", "dead letters Q.dead", `configure ^Q\.dead$`}, {"ok", "queue Q"}, {"ok", "wait queues"}}, "bad", []string{"dead letters", `configure ^Q\.dead$`}},
		"waiting":    {[][]string{{"FAIL", "wait queues of Q", "configure and read " + waits}, {"ok", "dead letters"}}, "later", []string{"wait queues", `configure and read ^Q\.wait\.30s$`}},
		"returning":  {[][]string{{"FAIL", "wait queues of Q", "read " + waits}, {"ok", "dead letters"}}, "later", []string{"wait queues", `read ^Q\.wait\.30s$`}},
		"publishing": {[][]string{{"FAIL", "publishing", `write ^amq\.default$`}, {"ok", "queue Q"}}, "bad", []string{"dead letters", "refused for user 'Q'", `write ^amq\.default$`}},
		"everything": {[][]string{{"FAIL", "publishing"}, {"FAIL", "queue Q"}, {"FAIL", "dead letters"}, {"FAIL", "wait queues"}, {"ok", "store"}}, "good", []string{"consumer", "access to queue 'Q'"}},
	} {
		t.Run(lacking, func(t *testing.T) {
			b := withLimitedUser(t, lacking)
			lines := append(c.lines, []string{"info", "permissions", "rabbitmqctl set_permissions -p / Q"})
			for _, words := range append(lines, c.missing) {
				for i := range words {
					words[i] = strings.ReplaceAll(words[i], "Q", b.Queue)
				}
			}
			b.Must(shared.client.DeclareSource(b.Queue, nil))
			b.wantCheck(nil, 1, lines)
			b.start(nil)
			b.publish(text(c.id, "body"))
			q := b.waitMissing(c.missing...).Queues[0]
			if why := map[string]string{"good": q.Consumer.Why, "bad": q.DeadLetters.Why}[c.id]; c.id != "later" && why != "permission" {
				t.Errorf("the reason is %q", why)
			}
			if c.id == "bad" {
				b.deadLetterWaitsForPermission()
			}
		})
	}
}

// deadLetterWaitsForPermission wants other messages to go on, and the rejected one to stay in its queue without another request.
func (b *queueTest) deadLetterWaitsForPermission() {
	b.publish(text("bad", "body"), text("good", "body"))
	b.waitMetric("rabbitonce_deliveries_total", "done", 1)
	b.stop()
	b.start(env{"RABBITMQ_URL": urlOf("sidecar")})
	for _, d := range b.deadLetters(2) {
		if d.Headers["x-rabbitonce-reason"] != "rejected" || d.Headers["x-rabbitonce-attempts"] != int64(1) {
			b.Errorf("dead letter with %v", d.Headers)
		}
	}
	b.wantPosts(2)
}

func TestDeclaringNeedsItsPermission(t *testing.T) {
	b := withLimitedUser(t, "declaring")
	b.start(env{"RABBITMQ_DECLARE": "true"})
	b.waitMissing("consumer", "declare queue", "configure ^"+b.Queue+"$")
}

func TestDepthOnThePageNeedsNoPermission(t *testing.T) {
	b := withLimitedUser(t, "depth")
	b.Must(shared.client.DeclareSource(b.Queue, nil))
	b.publish(text("1", "body"), text("2", "body"), text("3", "body"))
	b.start(env{"REDIS_URL": "redis://" + shared.closedAddr}) // so that the messages stay in RabbitMQ
	b.waitMissing("store")
	must.Omit(t, b.get("/status"), "messages_ready") // only a request for the page reads the depth
	b.Must(b.WaitFor(b.Ctx, "/", func(_ int, body []byte) bool { return strings.Contains(string(body), "<b>3</b> in RabbitMQ") }))
	must.Contain(t, b.get("/status"), `"messages_ready": 3`)
}

// TestPrintedGrantHelps runs it, word for word, for a user that had no permission at all.
func TestPrintedGrantHelps(t *testing.T) {
	b := withQueue(t)
	b.start(env{"RABBITMQ_URL": urlOf("beginner")})
	problem := b.waitMissing("consumer", "the user beginner has no permissions in the vhost /").Queues[0].Consumer.Problem
	b.ctl(arguments(t, submatch(t, problem, `(rabbitmqctl set_permissions .*)`), "rabbitmqctl")...)
	b.works()
}

// TestTheGrantKeepsTheRightsOfASharedUser follows the advice for a user that another program needs too.
func TestTheGrantKeepsTheRightsOfASharedUser(t *testing.T) {
	b := withQueue(t)
	settings := env{"RABBITMQ_URL": urlOf("shared")}
	_, output := b.check(settings)
	line := lineWith(output, []string{"info", "permissions"})
	must.Contain(t, line, "append each of its current non-empty patterns to the new one, after a |")
	words := arguments(t, line, "rabbitmqctl")
	for i, current := range []string{sharedPermissions.configure, sharedPermissions.write, sharedPermissions.read} {
		if current != "" {
			words[len(words)-3+i] += "|" + current
		}
	}
	b.ctl(words...)
	b.wantCheck(settings, 0, [][]string{{"ok", "publishing"}, {"ok", "queue"}, {"ok", "dead letters"}, {"ok", "wait queues"}})

	theirs := "billing." + b.Queue
	b.Must(shared.client.DeclareClassic(theirs, nil))
	b.Must(shared.client.Bind(theirs, theirs, "amq.topic"))
	other := b.Dial(settings["RABBITMQ_URL"])
	b.Must(other.Publish(b.Ctx, testkit.Message{Exchange: "amq.topic", RoutingKey: theirs, Publishing: text("one", "body")}))
	_, err := other.Take(b.Ctx, theirs, 1)
	b.Must(err)
	if other.Delete(theirs) == nil {
		t.Error("the user may now delete a queue that it could not configure before")
	}
}
