//go:build e2e

package contract

import (
	"net/http"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// fault is a mistake, and the fix that an operator can derive from the line that `check` prints.
type fault struct {
	settings env      // that it takes
	args     []string // of the check
	line     []string // the beginning, with level and subject, and words
	// follow does what the line says, and returns the settings that it says to change.
	follow func(line string) env
}

// followRemedy demands that the check finds this and nothing else that fails, and that all is well once its line was followed.
func (b *queueTest) followRemedy(a fault) {
	b.Helper()
	_, output := b.check(a.settings, a.args...)
	line := lineWith(output, a.line)
	if line == "" {
		b.Fatalf("no line with %q:\n%s", a.line, output)
	}
	for other := range strings.Lines(output) {
		if strings.HasPrefix(other, "FAIL") && !strings.HasPrefix(other, a.line[0]) {
			b.Errorf("%q fails too: %s", a.line, other)
		}
	}
	code, output := b.check(env{}.with(a.settings).with(a.follow(line)), a.args...)
	if code != 0 || lineWith(output, a.line) != "" {
		b.Errorf("exit code %d after the line was followed:\n%s\n%s", code, line, output)
	}
}

// TestRemediesOfTheConfiguration: the words name what to set, and to what.
func TestRemediesOfTheConfiguration(t *testing.T) {
	b := withQueue(t)
	set := func(name, pattern string) func(string) env {
		return func(line string) env { return env{name: submatch(t, line, pattern)} }
	}
	longer := func(line string) env {
		least, err := time.ParseDuration(submatch(t, line, `must be longer than .* = (\w+)`))
		b.Must(err)
		return env{"DEDUP_RETENTION": (least + time.Minute).String()}
	}
	port := strings.TrimPrefix(shared.closedAddr, "127.0.0.1") // check asks there for a process
	for _, a := range []fault{
		{env{"DEDUP_LEASE": "soon"}, nil, []string{"FAIL  configuration", "DEDUP_LEASE"}, set("DEDUP_LEASE", `like \w+, (\w+)`)},
		{env{"ADMIN_ADDR": "0.0.0.0" + port}, nil, []string{"FAIL  configuration", "ADMIN_ADDR"}, func(line string) env {
			return env{"ADMIN_ADDR": submatch(t, line, `such as (\S+):\d+`) + port}
		}},
		{env{"DEDUP_RETENTION": "1h"}, nil, []string{"FAIL  configuration", "DEDUP_RETENTION"}, longer},
		{env{"SHUTDOWN_GRACE": "5s"}, nil, []string{"warn  configuration", "SHUTDOWN_GRACE"}, set("SHUTDOWN_GRACE", `set SHUTDOWN_GRACE=(\w+)`)},
		{env{"DEDUP_RETENTIONS": "49h"}, nil, []string{"warn  configuration", "DEDUP_RETENTIONS"}, func(line string) env {
			return env{"DEDUP_RETENTIONS": "", submatch(t, line, `did you mean (\w+)`): "49h"}
		}},
		{env{"ADMIN_TOKEN": "short"}, nil, []string{"warn  configuration", "ADMIN_TOKEN"}, func(line string) env {
			token, err := exec.CommandContext(t.Context(), "sh", "-c", submatch(t, line, "`(.*)`")).Output()
			b.Must(err)
			return env{"ADMIN_TOKEN": strings.TrimSpace(string(token))}
		}},
	} {
		b.followRemedy(a)
	}
}

// TestRemediesOfTheService: up, healthy, and at the right path.
func TestRemediesOfTheService(t *testing.T) {
	b := withQueue(t)
	var ready, knows, calm atomic.Bool // the service answers on goroutines of its own
	b.Service.Other(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case !ready.Load():
			w.WriteHeader(http.StatusServiceUnavailable)
		case knows.Load() && strings.HasPrefix(r.URL.Path, "/done/"):
			w.WriteHeader(http.StatusNotFound)
		}
	})
	b.Service.Stop()
	b.followRemedy(fault{nil, nil, []string{"FAIL  service of ", "start the service"}, func(string) env { b.Must(b.Service.Start()); return nil }})
	b.followRemedy(fault{env{"FORWARD_HEALTH_PATH": "/healthz"}, nil, []string{"FAIL  service of ", "503"}, func(string) env { ready.Store(true); return nil }})
	b.followRemedy(fault{env{"FORWARD_ON_UNKNOWN": "lookup", "FORWARD_LOOKUP_URL": serviceURL(b.Service.Addr) + "/done/{id}"}, nil, []string{"FAIL  service of ", "FORWARD_LOOKUP_URL", "answers 404 for an unknown ID"}, func(string) env {
		knows.Store(true)
		return nil
	}})
	b.Service.Behave(func(r testkit.Received) testkit.Action {
		switch {
		case r.Path != "/messages":
			return testkit.Action{Status: http.StatusNotFound}
		case string(r.Body) == "busy" && !calm.Load():
			return testkit.Action{Status: http.StatusServiceUnavailable}
		case string(r.Body) == "busy":
			return testkit.Action{}
		case string(r.Body) == "slow":
			return testkit.Action{Delay: 2 * time.Second}
		case string(r.Body) != "{}":
			return testkit.Action{Status: http.StatusUnprocessableEntity}
		}
		return testkit.Action{}
	})
	b.followRemedy(fault{env{"FORWARD_URL": serviceURL(b.Service.Addr) + "/massages"}, []string{"--dry-request", "{}"}, []string{"FAIL  service of ", "path of FORWARD_URL"}, func(string) env {
		return env{"FORWARD_URL": serviceURL(b.Service.Addr) + "/messages"}
	}})
	b.followRemedy(fault{nil, []string{"--dry-request", "{"}, []string{"FAIL  service of ", "answered 422", "change the meaning of this status with FORWARD_STATUS_*"}, func(string) env {
		return env{"FORWARD_STATUS_DONE": "200-299,422"}
	}})
	b.followRemedy(fault{nil, []string{"--dry-request", "busy"}, []string{"warn  service of ", "answered 503", "wait until the service is ready"}, func(string) env {
		calm.Store(true)
		return nil
	}})
	b.followRemedy(fault{env{"FORWARD_TIMEOUT": "1s"}, []string{"--dry-request", "slow"}, []string{"FAIL  service of ", "within FORWARD_TIMEOUT"}, func(string) env {
		return env{"FORWARD_TIMEOUT": "50s"}
	}})
}

// TestRemediesOfTheProcess: what only the running process knows.
func TestRemediesOfTheProcess(t *testing.T) {
	b := withReplica(t, env{"FORWARD_BRAKE_AFTER": "1", "RETRY_BACKOFF": "1h"})
	running := b.admin()
	follow := func(line string) env {
		order := arguments(t, submatch(t, line, `(rabbitonce resume \S+)`), "rabbitonce")
		b.wantCommand(running, order, 0)
		b.waitState("consuming")
		return nil
	}
	b.wantCommand(running, []string{"pause", b.Queue}, 0)
	b.followRemedy(fault{running, nil, []string{"warn  process of ", "an operator paused the queue"}, follow})

	b.answer(http.StatusBadGateway) // an unknown outcome, after which the brake holds new messages too
	b.publish(text("one", "body"))
	b.waitState("waiting")
	b.answer(http.StatusOK)
	b.publish(text("two", "body"))
	b.followRemedy(fault{running, nil, []string{"warn  process of ", "the brake is on"}, follow})
}

// TestCheckLeadsToAWorkingSetup: following only the output of check leads from an almost empty setup to a processed message.
func TestCheckLeadsToAWorkingSetup(t *testing.T) {
	b := withoutQueue(t)
	const vhost = "new"
	host := b.StartFaultProxy(shared.Broker.Addr, testkit.Raw)
	host.Refuse()
	settings := env{"RABBITMQ_URL": "amqp://newcomer@" + host.Addr + "/" + vhost, "RABBITMQ_PASSWORD": "mistyped"}
	steps := []struct {
		words  []string
		follow func(line string)
	}{
		{[]string{"broker", "is the broker up"}, func(string) { b.Must(host.Reopen()) }},
		{[]string{"broker", "check RABBITMQ_URL, RABBITMQ_USERNAME and RABBITMQ_PASSWORD"}, func(string) { settings["RABBITMQ_PASSWORD"] = password }},
		{[]string{"broker", "check that the vhost in RABBITMQ_URL exists"}, func(string) {
			b.ctl("add_vhost", vhost)
			b.ctl("set_vhost_limits", "-p", vhost, `{"max-connections": 0}`)
		}},
		{[]string{"broker", "connection limit", "raise the limit on the broker"}, func(string) {
			b.ctl("clear_vhost_limits", "-p", vhost)
		}},
		{[]string{"broker", "grant them"}, nil}, // by the line about permissions
		{[]string{"queue " + b.Queue, "RABBITMQ_DECLARE=true"}, func(string) { settings["RABBITMQ_DECLARE"] = "true" }},
		{[]string{"queue " + b.Queue, "configure ^" + b.Queue + "$"}, nil},
	}
	for _, s := range steps {
		code, output := b.check(settings)
		line := lineWith(output, append([]string{"FAIL"}, s.words...))
		switch {
		case code != 1 || line == "":
			t.Fatalf("exit code %d, want a line with %q:\n%s", code, s.words, output)
		case s.follow == nil:
			b.ctl(arguments(t, lineWith(output, []string{"info", "permissions"}), "rabbitmqctl")...)
		default:
			s.follow(line)
		}
	}
	b.wantCheck(settings, 0, [][]string{{"ok", "broker"}, {"ok", "publishing"}, {"ok", "queue"}, {"ok", "dead letters"}, {"ok", "wait queues"}})
	b.start(settings)
	b.waitState("consuming")
	client := b.Dial(brokerURL("newcomer", password, shared.Broker.Addr, vhost))
	b.Must(client.PublishTo(b.Ctx, b.Queue, text("one", "body")))
	b.waitOutcomes(map[string]float64{"done": 1})

	// The output also explains how to redrive a dead letter.
	b.answer(http.StatusUnprocessableEntity)
	b.Must(client.PublishTo(b.Ctx, b.Queue, text("two", "body")))
	b.waitOutcomes(map[string]float64{"done": 1, "dead_letter": 1})
	b.answer(http.StatusOK)
	_, output := b.check(settings)
	b.ctl(arguments(t, lineWith(output, []string{"info  dead letters " + b.Queue + ".dead", "`rabbitonce redrive`", "To allow that too"}), "rabbitmqctl")...)
	output = b.inspect(settings.with(b.admin()), 0)
	id := strings.Fields(lineWith(output, []string{"two", "never", "rejected (status 422)"}))[0]
	_, output = b.execute(settings, "inspect", b.Queue, id) // the record may be deleted by now
	redrive := arguments(t, submatch(t, output, `(rabbitonce dead-letters retry \S+ --name \w+)`), "rabbitonce")
	b.wantCommand(settings, redrive, 0)
	b.waitOutcomes(map[string]float64{"done": 2, "dead_letter": 1})
}
