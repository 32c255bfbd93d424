package contract

import (
	"net/http"
	"os/exec"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rabbitonce/proxy/internal/kit/testkit"
)

// ailment is one fault, and the fix that an operator can derive from the line that `check` prints.
type ailment struct {
	settings env      // that it takes
	args     []string // of the check
	line     []string // the beginning, with level and subject, and words
	// follow does what the line says, and returns the settings that it says to change.
	follow func(line string) env
}

// heal demands that the check finds this and nothing else that fails, and that all is well once its line was followed.
func (b *bench) heal(a ailment) {
	b.t.Helper()
	_, output := b.check(a.settings, a.args...)
	line := lineWith(output, a.line)
	if line == "" {
		b.t.Fatalf("no line with %q:\n%s", a.line, output)
	}
	for other := range strings.Lines(output) {
		if strings.HasPrefix(other, "FAIL") && !strings.HasPrefix(other, a.line[0]) {
			b.t.Errorf("%q fails too: %s", a.line, other)
		}
	}
	code, output := b.check(env{}.with(a.settings).with(a.follow(line)), a.args...)
	if code != 0 || lineWith(output, a.line) != "" {
		b.t.Errorf("exit code %d after the line was followed:\n%s\n%s", code, line, output)
	}
}

// lineWith is the first line that begins with the first word and has all the others; "" when there is none.
func lineWith(output string, words []string) string {
	for line := range strings.Lines(output) {
		if hasLine(line, words) {
			return strings.TrimSpace(line)
		}
	}
	return ""
}

// toldTo finds what a line says to set: the setting is the first group of the pattern.
func toldTo(t *testing.T, line, pattern string) string {
	t.Helper()
	m := regexp.MustCompile(pattern).FindStringSubmatch(line)
	if m == nil {
		t.Fatalf("the line does not say %q: %s", pattern, line)
	}
	return m[1]
}

// command returns the arguments of a program as a shell reads them from the rest of the line.
func command(t *testing.T, line, program string) []string {
	t.Helper()
	_, rest, ok := strings.Cut(line, program+" ")
	if !ok {
		t.Fatalf("the line has no command %s: %s", program, line)
	}
	words, err := exec.CommandContext(t.Context(), "sh", "-c", `printf '%s\n' `+rest).Output()
	must(t, err)
	return strings.Split(strings.TrimSuffix(string(words), "\n"), "\n")
}

// runCtl runs the command for rabbitmqctl that a line ends with.
func runCtl(t *testing.T, line string) {
	t.Helper()
	_, err := shared.Broker.Ctl(within(t), command(t, line, "rabbitmqctl")...)
	must(t, err)
}

// TestRemediesOfTheConfiguration: the words name what to set, and to what.
func TestRemediesOfTheConfiguration(t *testing.T) {
	t.Parallel()
	b := idleBench(t)
	set := func(name, pattern string) func(string) env {
		return func(line string) env { return env{name: toldTo(t, line, pattern)} }
	}
	longer := func(line string) env {
		least, err := time.ParseDuration(toldTo(t, line, `must be longer than .* = (\w+)`))
		must(t, err)
		return env{"DEDUP_RETENTION": (least + time.Minute).String()}
	}
	for _, a := range []ailment{
		{env{"DEDUP_LEASE": "soon"}, nil, []string{"FAIL  configuration", "DEDUP_LEASE"}, set("DEDUP_LEASE", `like \w+, (\w+)`)},
		{env{"ADMIN_ADDR": "0.0.0.0:8086"}, nil, []string{"FAIL  configuration", "ADMIN_ADDR"}, set("ADMIN_ADDR", `such as (\S+)`)},
		{env{"DEDUP_RETENTION": "1h"}, nil, []string{"FAIL  configuration", "DEDUP_RETENTION"}, longer},
		{env{"SHUTDOWN_GRACE": "5s"}, nil, []string{"warn  configuration", "SHUTDOWN_GRACE"}, set("SHUTDOWN_GRACE", `set SHUTDOWN_GRACE=(\w+)`)},
		{env{"DEDUP_RETENTIONS": "49h"}, nil, []string{"warn  configuration", "DEDUP_RETENTIONS"}, func(line string) env {
			return env{"DEDUP_RETENTIONS": "", toldTo(t, line, `did you mean (\w+)`): "49h"}
		}},
		{env{"ADMIN_TOKEN": "short"}, nil, []string{"warn  configuration", "ADMIN_TOKEN"}, func(line string) env {
			token, err := exec.CommandContext(t.Context(), "sh", "-c", toldTo(t, line, "`(.*)`")).Output()
			must(t, err)
			return env{"ADMIN_TOKEN": strings.TrimSpace(string(token))}
		}},
	} {
		b.heal(a)
	}
}

// TestRemediesOfTheService: up, healthy, and at the right path.
func TestRemediesOfTheService(t *testing.T) {
	t.Parallel()
	b := idleBench(t)
	var ready, knows, calm atomic.Bool // the service answers on goroutines of its own
	b.service.Other(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case !ready.Load():
			w.WriteHeader(http.StatusServiceUnavailable)
		case knows.Load() && strings.HasPrefix(r.URL.Path, "/done/"):
			w.WriteHeader(http.StatusNotFound)
		}
	})
	b.service.Stop()
	b.heal(ailment{nil, nil, []string{"FAIL  service of ", "start the service"}, func(string) env { must(t, b.service.Start()); return nil }})
	b.heal(ailment{env{"FORWARD_HEALTH_PATH": "/healthz"}, nil, []string{"FAIL  service of ", "503"}, func(string) env { ready.Store(true); return nil }})
	b.heal(ailment{env{"FORWARD_ON_UNKNOWN": "lookup", "FORWARD_LOOKUP_URL": serviceURL(b.service) + "/done/{id}"}, nil, []string{"FAIL  service of ", "FORWARD_LOOKUP_URL", "answers 404 for an unknown ID"}, func(string) env {
		knows.Store(true)
		return nil
	}})
	b.service.Behave(func(r testkit.Received) testkit.Action {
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
	b.heal(ailment{env{"FORWARD_URL": serviceURL(b.service) + "/massages"}, []string{"--dry-request", "{}"}, []string{"FAIL  service of ", "path of FORWARD_URL"}, func(string) env {
		return env{"FORWARD_URL": serviceURL(b.service) + "/messages"}
	}})
	b.heal(ailment{nil, []string{"--dry-request", "{"}, []string{"FAIL  service of ", "answered 422", "change the meaning of this status with FORWARD_STATUS_*"}, func(string) env {
		return env{"FORWARD_STATUS_DONE": "200-299,422"}
	}})
	b.heal(ailment{nil, []string{"--dry-request", "busy"}, []string{"warn  service of ", "answered 503", "wait until the service is ready"}, func(string) env {
		calm.Store(true)
		return nil
	}})
	b.heal(ailment{env{"FORWARD_TIMEOUT": "1s"}, []string{"--dry-request", "slow"}, []string{"FAIL  service of ", "within FORWARD_TIMEOUT"}, func(string) env {
		return env{"FORWARD_TIMEOUT": "10s"}
	}})
}

// TestRemediesOfTheProcess: what only the running process knows.
func TestRemediesOfTheProcess(t *testing.T) {
	t.Parallel()
	b := newBench(t, env{"FORWARD_BRAKE_AFTER": "1", "RETRY_BACKOFF": "1h"})
	running := env{"ADMIN_ADDR": b.adminAddr()}
	follow := func(line string) env {
		order := command(t, toldTo(t, line, `(rabbitonce resume \S+)`), "rabbitonce")
		if code, output := execute(t, b.env().with(running), order...); code != 0 {
			t.Errorf("exit code %d:\n%s", code, output)
		}
		b.waitState("consuming")
		return nil
	}
	if code, output := execute(t, b.env().with(running), "pause", b.queue); code != 0 {
		t.Fatalf("exit code %d:\n%s", code, output)
	}
	b.heal(ailment{running, nil, []string{"warn  process of ", "an operator paused the queue"}, follow})

	b.answer(http.StatusNotFound, "")
	b.publish(text("one", "body"))
	b.waitStatus(func(s status) bool { return s.State == "waiting" })
	b.answer(http.StatusOK, "")
	b.publish(text("two", "body"))
	b.heal(ailment{running, nil, []string{"warn  process of ", "the brake is on"}, follow})
}

// TestCheckLeadsToAWorkingSetup: following only the output of check leads from an almost empty setup to a processed message.
func TestCheckLeadsToAWorkingSetup(t *testing.T) {
	t.Parallel()
	b := &bench{t: t, queue: nameOf(t), service: startService(t)}
	const vhost = "led"
	host, err := testkit.NewFaultProxy(shared.Broker.Addr, testkit.Raw)
	must(t, err)
	defer func() { must(t, host.Close()) }()
	host.Refuse()
	settings := env{"RABBITMQ_URL": "amqp://" + ledUser + "@" + host.Addr + "/" + vhost, "RABBITMQ_PASSWORD": "mistyped"}
	steps := []struct {
		words  []string
		follow func(line string)
	}{
		{[]string{"broker", "is the broker up"}, func(string) { must(t, host.Reopen()) }},
		{[]string{"broker", "check RABBITMQ_URL, RABBITMQ_USERNAME and RABBITMQ_PASSWORD"}, func(string) { settings["RABBITMQ_PASSWORD"] = sidecarPassword }},
		{[]string{"broker", "check that the vhost in RABBITMQ_URL exists"}, func(string) {
			_, err := shared.Broker.Ctl(within(t), "add_vhost", vhost)
			must(t, err)
			_, err = shared.Broker.Ctl(within(t), "set_vhost_limits", "-p", vhost, `{"max-connections": 0}`)
			must(t, err)
		}},
		{[]string{"broker", "connection limit", "raise the limit on the broker"}, func(string) {
			_, err := shared.Broker.Ctl(within(t), "clear_vhost_limits", "-p", vhost)
			must(t, err)
		}},
		{[]string{"broker", "grant them"}, nil}, // by the line about permissions
		{[]string{"queue " + b.queue, "RABBITMQ_DECLARE=true"}, func(string) { settings["RABBITMQ_DECLARE"] = "true" }},
		{[]string{"queue " + b.queue, "configure ^" + b.queue + "$"}, nil},
	}
	for _, s := range steps {
		code, output := b.check(settings)
		line := lineWith(output, append([]string{"FAIL"}, s.words...))
		switch {
		case code != 1 || line == "":
			t.Fatalf("exit code %d, want a line with %q:\n%s", code, s.words, output)
		case s.follow == nil:
			runCtl(t, lineWith(output, []string{"info", "permissions"}))
		default:
			s.follow(line)
		}
	}
	b.lines(settings, 0, [][]string{{"ok", "broker"}, {"ok", "publishing"}, {"ok", "queue"}, {"ok", "dead letters"}, {"ok", "wait queues"}})
	b.replica = launch(t, b.env().with(settings))
	b.waitState("consuming")
	client, err := testkit.Dial(brokerURL(ledUser, sidecarPassword, shared.Broker.Addr, vhost))
	must(t, err)
	defer client.Close()
	must(t, client.PublishTo(within(t), b.queue, text("one", "body")))
	b.waitOutcomes(map[string]float64{"done": 1})

	// The output also explains how to redrive a dead letter.
	b.answer(http.StatusUnprocessableEntity, "")
	must(t, client.PublishTo(within(t), b.queue, text("two", "body")))
	b.waitOutcomes(map[string]float64{"done": 1, "dead_letter": 1})
	b.answer(http.StatusOK, "")
	_, output := b.check(settings)
	runCtl(t, lineWith(output, []string{"info  dead letters " + b.queue + ".dead", "`rabbitonce redrive`", "To allow that too"}))
	_, output = b.inspect(settings.with(env{"ADMIN_ADDR": b.adminAddr()}))
	id := strings.Fields(lineWith(output, []string{"two", "never", "rejected (status 422)"}))[0]
	_, output = b.inspect(settings, id)
	redrive := command(t, toldTo(t, output, `(rabbitonce redrive \S+ --id \w+)`), "rabbitonce")
	if code, output := execute(t, b.env().with(settings), redrive...); code != 0 {
		t.Errorf("exit code %d:\n%s", code, output)
	}
	b.waitOutcomes(map[string]float64{"done": 2, "dead_letter": 1})
	b.stop()
}
