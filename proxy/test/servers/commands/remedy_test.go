//go:build e2e

package commands

import (
	"net/http"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// fault is a mistake, and the fix that an operator can derive from the line that `check` prints.
type fault struct {
	settings fixture.Env // that it takes
	args     []string    // of the check
	line     []string    // the beginning, with level and subject, and words
	// follow does what the line says, and returns the settings that it says to change.
	follow func(line string) fixture.Env
}

// followRemedy demands that the check finds this and nothing else that fails, and that all is well once its line was followed.
func followRemedy(d *fixture.Deployment, a fault) {
	d.Helper()
	d.Test = fixture.New(d.T) // a deadline for each remedy: some tests follow more than a dozen in turn

	_, output := d.Check(a.settings, a.args...)
	line := fixture.LineWith(output, a.line)
	if line == "" {
		d.Fatalf("no line with %q:\n%s", a.line, output)
	}
	for other := range strings.Lines(output) {
		if strings.HasPrefix(other, "FAIL") && !strings.HasPrefix(other, a.line[0]) {
			d.Errorf("%q fails too: %s", a.line, other)
		}
	}
	code, output := d.Check(fixture.Env{}.With(a.settings).With(a.follow(line)), a.args...)
	if code != 0 || fixture.LineWith(output, a.line) != "" {
		d.Errorf("exit code %d after the line was followed:\n%s\n%s", code, line, output)
	}
}

// TestRemediesOfTheConfiguration: the words name what to set, and to what.
func TestRemediesOfTheConfiguration(t *testing.T) {
	t.Parallel()
	d := fixture.NewSecuredDeployment(t)
	d.Declare(d.Queue)
	set := func(name, pattern string) func(string) fixture.Env {
		return func(line string) fixture.Env { return fixture.Env{name: fixture.Submatch(t, line, pattern)} }
	}
	longer := func(line string) fixture.Env {
		least, err := time.ParseDuration(fixture.Submatch(t, line, `must be longer than .* = (\w+)`))
		d.Must(err)
		return fixture.Env{"DEDUP_RETENTION": (least + time.Minute).String()}
	}
	port := strings.TrimPrefix(fixture.Shared.ClosedAddr, "127.0.0.1") // check asks there for a process
	for _, a := range []fault{
		{fixture.Env{"DEDUP_LEASE": "soon"}, nil, []string{"FAIL  configuration", "DEDUP_LEASE"}, set("DEDUP_LEASE", `like \w+, (\w+)`)},
		{fixture.Env{"ADMIN_ADDR": "0.0.0.0" + port}, nil, []string{"FAIL  configuration", "ADMIN_ADDR"}, func(line string) fixture.Env {
			return fixture.Env{"ADMIN_ADDR": fixture.Submatch(t, line, `such as (\S+):\d+`) + port}
		}},
		{fixture.Env{"DEDUP_RETENTION": "1h"}, nil, []string{"FAIL  configuration", "DEDUP_RETENTION"}, longer},
		{fixture.Env{"SHUTDOWN_GRACE": "5s"}, nil, []string{"warn  configuration", "SHUTDOWN_GRACE"}, set("SHUTDOWN_GRACE", `set SHUTDOWN_GRACE=(\w+)`)},
		{fixture.Env{"DEDUP_RETENTIONS": "49h"}, nil, []string{"warn  configuration", "DEDUP_RETENTIONS"}, func(line string) fixture.Env {
			return fixture.Env{"DEDUP_RETENTIONS": "", fixture.Submatch(t, line, `did you mean (\w+)`): "49h"}
		}},
		{fixture.Env{"ADMIN_TOKEN": "short"}, nil, []string{"warn  configuration", "ADMIN_TOKEN"}, func(line string) fixture.Env {
			token, err := exec.CommandContext(t.Context(), "sh", "-c", fixture.Submatch(t, line, "`(.*)`")).Output()
			d.Must(err)
			return fixture.Env{"ADMIN_TOKEN": strings.TrimSpace(string(token))}
		}},
	} {
		followRemedy(d, a)
	}
}

// TestRemediesOfTheService: up, healthy, and at the right path.
func TestRemediesOfTheService(t *testing.T) {
	t.Parallel()
	d := fixture.NewSecuredDeployment(t)
	d.Declare(d.Queue)
	var ready, knows, calm atomic.Bool // the service answers on goroutines of its own
	d.Service.Other(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case !ready.Load():
			w.WriteHeader(http.StatusServiceUnavailable)
		case knows.Load() && strings.HasPrefix(r.URL.Path, "/done/"):
			w.WriteHeader(http.StatusNotFound)
		}
	})
	d.Service.Stop()
	followRemedy(d, fault{nil, nil, []string{"FAIL  service of ", "start the service"}, func(string) fixture.Env { d.Must(d.Service.Start()); return nil }})
	followRemedy(d, fault{fixture.Env{"FORWARD_HEALTH_PATH": "/healthz"}, nil, []string{"FAIL  service of ", "503"}, func(string) fixture.Env { ready.Store(true); return nil }})
	followRemedy(d, fault{fixture.Env{"FORWARD_ON_UNKNOWN": "lookup", "FORWARD_LOOKUP_URL": fixture.ServiceURL(d.Service.Addr) + "/done/{id}"}, nil, []string{"FAIL  service of ", "FORWARD_LOOKUP_URL", "answers 404 for an unknown ID"}, func(string) fixture.Env {
		knows.Store(true)
		return nil
	}})
	d.Service.Behave(func(r testkit.Received) testkit.Action {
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
	followRemedy(d, fault{fixture.Env{"FORWARD_URL": fixture.ServiceURL(d.Service.Addr) + "/massages"}, []string{"--dry-request", "{}"}, []string{"FAIL  service of ", "path of FORWARD_URL"}, func(string) fixture.Env {
		return fixture.Env{"FORWARD_URL": fixture.ServiceURL(d.Service.Addr) + "/messages"}
	}})
	followRemedy(d, fault{nil, []string{"--dry-request", "{"}, []string{"FAIL  service of ", "answered 422", "change the meaning of this status with FORWARD_STATUS_*"}, func(string) fixture.Env {
		return fixture.Env{"FORWARD_STATUS_DONE": "200-299,422"}
	}})
	followRemedy(d, fault{nil, []string{"--dry-request", "busy"}, []string{"warn  service of ", "answered 503", "wait until the service is ready"}, func(string) fixture.Env {
		calm.Store(true)
		return nil
	}})
	followRemedy(d, fault{fixture.Env{"FORWARD_TIMEOUT": "1s"}, []string{"--dry-request", "slow"}, []string{"FAIL  service of ", "within FORWARD_TIMEOUT"}, func(string) fixture.Env {
		return fixture.Env{"FORWARD_TIMEOUT": "50s"}
	}})
}

// TestRemediesOfTheProcess: what only the running process knows.
func TestRemediesOfTheProcess(t *testing.T) {
	t.Parallel()
	d := fixture.NewSecuredDeployment(t)
	d.Declare(d.Queue)
	r := d.Start(fixture.Env{"FORWARD_BRAKE_AFTER": "1", "RETRY_BACKOFF": "1h"})
	r.WaitConsuming()
	running := r.AdminEnv()
	follow := func(line string) fixture.Env {
		order := fixture.Arguments(t, fixture.Submatch(t, line, `(rabbitonce resume \S+)`), "rabbitonce")
		wantCommand(d, running, order, 0)
		r.WaitConsuming()
		return nil
	}
	wantCommand(d, running, []string{"pause", d.Queue}, 0)
	followRemedy(d, fault{running, nil, []string{"warn  process of ", "an operator paused the queue"}, follow})

	answerAll(d, http.StatusBadGateway) // an unknown outcome, after which the brake holds new messages too
	d.PublishMessages(fixture.Text("one", "body"))
	r.WaitState("waiting")
	answerAll(d, http.StatusOK)
	d.PublishMessages(fixture.Text("two", "body"))
	followRemedy(d, fault{running, nil, []string{"warn  process of ", "the brake is on"}, follow})
}

// TestCheckLeadsToAWorkingSetup: following only the output of check leads from an almost empty setup to a processed message.
func TestCheckLeadsToAWorkingSetup(t *testing.T) {
	t.Parallel()
	d := fixture.NewSecuredDeployment(t)
	const vhost = "new"
	d.AddUser("newcomer") // may enter no vhost
	host := d.StartFaultProxy(fixture.Shared.Broker.Addr, testkit.Raw)
	host.Refuse()
	settings := fixture.Env{"RABBITMQ_URL": "amqp://newcomer@" + host.Addr + "/" + vhost, "RABBITMQ_PASSWORD": "mistyped"}
	steps := []struct {
		words  []string
		follow func(line string)
	}{
		{[]string{"broker", "is the broker up"}, func(string) { d.Must(host.Reopen()) }},
		{[]string{"broker", "check RABBITMQ_URL, RABBITMQ_USERNAME and RABBITMQ_PASSWORD"}, func(string) { settings["RABBITMQ_PASSWORD"] = fixture.Password }},
		{[]string{"broker", "check that the vhost in RABBITMQ_URL exists"}, func(string) {
			d.Ctl("add_vhost", vhost)
			d.Ctl("set_vhost_limits", "-p", vhost, `{"max-connections": 0}`)
		}},
		{[]string{"broker", "connection limit", "raise the limit on the broker"}, func(string) {
			d.Ctl("clear_vhost_limits", "-p", vhost)
		}},
		{[]string{"broker", "grant them"}, nil}, // by the line about permissions
		{[]string{"queue " + d.Queue, "RABBITMQ_DECLARE=true"}, func(string) { settings["RABBITMQ_DECLARE"] = "true" }},
	}
	for _, s := range steps {
		code, output := d.Check(settings)
		line := fixture.LineWith(output, append([]string{"FAIL"}, s.words...))
		switch {
		case code != 1 || line == "":
			t.Fatalf("exit code %d, want a line with %q:\n%s", code, s.words, output)
		case s.follow == nil:
			d.Ctl(fixture.Arguments(t, fixture.LineWith(output, []string{"info", "permissions"}), "rabbitmqctl")...)
		default:
			s.follow(line)
		}
	}
	d.WantCheck(settings, 0, [][]string{{"ok", "broker"}, {"ok", "publishing"}, {"ok", "queue"}, {"ok", "dead letters"}, {"ok", "wait queues"}})
	r := d.Start(settings)
	r.WaitConsuming()
	client := d.Dial(fixture.BrokerURL("newcomer", fixture.Password, fixture.Shared.Broker.Addr, vhost))
	d.Must(client.PublishTo(d.Ctx, d.Queue, fixture.Text("one", "body")))
	r.WaitOutcomes(map[string]float64{"done": 1})

	// The output also explains how to redrive a dead letter.
	answerAll(d, http.StatusUnprocessableEntity)
	d.Must(client.PublishTo(d.Ctx, d.Queue, fixture.Text("two", "body")))
	r.WaitOutcomes(map[string]float64{"done": 1, "dead_letter": 1})
	answerAll(d, http.StatusOK)
	_, output := d.Check(settings)
	must.Omit(t, output, "To allow that too") // the one grant has covered the commands
	output = inspect(d, settings.With(r.AdminEnv()), 0)
	id := strings.Fields(fixture.LineWith(output, []string{"two", " - ", "rejected (status 422)"}))[0]
	output = d.RunCommand(settings, "inspect", d.Queue, id).Text() // the record may be deleted by now
	redrive := fixture.Arguments(t, fixture.Submatch(t, output, `(rabbitonce dead-letters retry \S+ --name \w+)`), "rabbitonce")
	wantCommand(d, settings, redrive, 0)
	r.WaitOutcomes(map[string]float64{"done": 2, "dead_letter": 1})
}
