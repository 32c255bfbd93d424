//go:build e2e

package e2e

import (
	"net/http"
	"testing"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// Catches: a shutdown blocked by a client that waits for a drain, or a drain that never answers because the process ends.
func TestTermDuringADrain(t *testing.T) {
	t.Parallel()
	finish := make(chan struct{})
	s := newStand(t, fixture.Always(testkit.Action{Wait: finish}))
	replica := s.start()
	s.Publish("a")
	s.Begun("a", 1)
	waiting := replica.drained(http.MethodPost, "http://"+replica.adminAddr()+"/drain")
	replica.WaitMetric(`rabbitonce_queue_paused{queue="{queue}",why="drain"}`, 1)
	s.Must(replica.Term())
	replica.WaitLog("draining")
	close(finish)
	s.answeredWith(waiting, "200")
	replica.Exits(0)
	s.Settled()
	s.Once("a")
}

// Catches: a hook that is open although it was not enabled, accepts another method, or is answered while a request runs; a drained
// process that is ready; a requested shutdown that is not graceful.
func TestDrainAndQuitOverTheListeners(t *testing.T) {
	t.Parallel()
	finish := make(chan struct{})
	s := newStand(t, fixture.Always(testkit.Action{Wait: finish}))
	off := s.start()
	off.WaitConsuming()
	s.answeredWith(off.drained(http.MethodGet, off.HealthURL+"/drain"), "404")
	off.does(http.MethodPost, "/quit")
	off.Exits(0)

	on := s.start(env{"HEALTH_DRAIN": "true"})
	on.WaitConsuming()
	s.answeredWith(on.drained(http.MethodPost, on.HealthURL+"/drain"), "405")
	s.Publish("a")
	s.Begun("a", 1)
	hook := on.drained(http.MethodGet, on.HealthURL+"/drain")
	on.WaitMetric(`rabbitonce_queue_paused{queue="{queue}",why="pre-stop"}`, 1)
	s.answeredWith(on.drained(http.MethodGet, on.HealthURL+"/readyz"), "503")
	s.unanswered(hook)
	close(finish)
	s.answeredWith(hook, "200 drained")
	on.Terminate()
	s.Settled()
	s.Once("a")
}

// Catches: two processes on one address, of which the second goes without, and an error that does not say what to do.
func TestAdminAddressInUse(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	replica := s.start()
	second := s.start(env{"ADMIN_ADDR": replica.adminAddr()})
	second.Exits(1)
	must.Contain(t, second.Logs.Text(), "ADMIN_ADDR", "in use", "or none")
	none := s.start(env{"ADMIN_ADDR": "none"})
	none.WaitConsuming()
	if addr := none.adminAddr(); addr != "" {
		t.Errorf("with ADMIN_ADDR=none it listens on %s", addr)
	}
}

// Catches: commands that speak past the process, with the wrong exit code, or that print no JSON.
func TestCommandsOfARunningProcess(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	odd := s.Queue + " a/b%2F"
	s.Declare(odd)
	const token = "a-token-of-twenty-six-chars"
	replica := s.start(env{"QUEUES": s.Queue + "," + odd, "QUEUES_VERBATIM": "true", "ADMIN_TOKEN": token, "LOG_LEVEL": "info"})
	with := env{"ADMIN_TOKEN": token}
	replica.wants(nil, 0, "ready after", "wait", "--timeout=2m")
	replica.wants(nil, 0, `"ready": true`, "wait", "--json")
	replica.wants(nil, 0, `"alive": true`, "healthcheck", "--json")
	replica.wants(nil, 0, `"version": "dev"`, "version", "--json")
	replica.wants(nil, 1, "requires its ADMIN_TOKEN, and this command has none", "pause", s.Queue)
	replica.wants(env{"ADMIN_TOKEN": token + "x"}, 1, "requires its ADMIN_TOKEN, and this command has another one", "drain", "--json")
	for _, queue := range []string{s.Queue, odd} {
		replica.wants(with, 0, "queue "+queue+": paused (admin since", "pause", queue)
		replica.wants(with, 0, `"why": "admin"`, "pause", "--json", "--wait", queue)
		replica.wants(nil, 1, "paused (admin)", "wait", "--timeout=1s")
		replica.wants(nil, 1, `"ready": false`, "wait", "--timeout=1s", "--json")
		replica.wants(nil, 0, "ready", "wait", "--process")
		replica.wants(with, 0, "queue "+queue+": not paused", "resume", queue)
		replica.wants(with, 0, `"name": "`+queue, "resume", queue, "--json")
	}
	replica.wants(with, 2, "not in QUEUES", "pause", "nothing")
	replica.wants(with, 2, `"error"`, "resume", "nothing", "--json")
	replica.wants(with, 0, "paused (drain since", "drain")
	replica.wants(nil, 1, "/readyz answers 503", "wait", "--process", "--timeout=500ms")
	replica.wants(with, 0, `"state": "paused"`, "drain", "--json")
	replica.wants(with, 0, "not paused", "drain", "--undo")
	replica.wants(with, 0, "info\n", "log-level")
	replica.wants(with, 0, "debug\n", "log-level", "debug")
	replica.wants(with, 0, `"level": "debug"`, "log-level", "--json")
	replica.wants(with, 2, `"loud" is not a log level`, "log-level", "loud")
	s.Publish("a")
	s.Answered("a")
	replica.WaitLog("posted", "id", "a") // at debug
	replica.wants(with, 0, "set to *** by ADMIN_TOKEN", "config", "--set")
	replica.wants(with, 0, `"name": "FORWARD_TIMEOUT"`, "config", "--json")
	s.Settled()
	replica.wants(with, 1, "is rabbitonce running", "pause", s.Queue)
}
