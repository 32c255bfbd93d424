package e2e

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"rabbitonce/proxy/internal/kit/testkit"
)

// Catches: a drain that answers while a request is in flight, that ends the process, that keeps consuming, or that leaves the process ready.
func TestDrainOfAllQueues(t *testing.T) {
	t.Parallel()
	finish := make(chan struct{})
	s := newStand(t, func(testkit.Received) testkit.Action { return testkit.Action{Wait: finish} })
	other := s.queue + ".eu/orders"
	s.declare(other)
	replica := s.start(env{"QUEUES": s.queue + "," + other, "FORWARD_CONCURRENCY": "1"})
	s.publish("a")
	s.must(s.client.PublishTo(s.ctx, other, message("b")))
	s.begun("a", 1)
	s.begun("b", 1)
	first := replica.drained(http.MethodPost, "http://"+replica.adminAddr()+"/drain")
	second := replica.drained(http.MethodPost, "http://"+replica.adminAddr()+"/drain")
	replica.waitMetric(`rabbitonce_queue_paused{queue="{queue}",why="drain"}`, 1)
	s.publish("c")
	s.must(replica.WaitFor(s.ctx, "/readyz", func(status int, _ []byte) bool { return status == http.StatusServiceUnavailable }))
	s.unanswered(first)
	close(finish)
	s.answeredWith(first, "200")
	s.answeredWith(second, "200")
	s.stillness(1)
	if n := s.service.Journal.Count(); n != 2 {
		t.Errorf("%d POSTs, want the two that were under way", n)
	}
	replica.resume()
	s.answered("c")
	s.must(replica.WaitReady(s.ctx)) // one queue is consumed
	s.must(s.client.PublishTo(s.ctx, other, message("d")))
	replica.does(http.MethodDelete, "/drain")
	s.answered("d")
	s.settled()
	s.once("a", "b", "c", "d")
}

// Catches: a shutdown blocked by a client that waits for a drain, or a drain that never answers because the process ends.
func TestTermDuringADrain(t *testing.T) {
	t.Parallel()
	finish := make(chan struct{})
	s := newStand(t, func(testkit.Received) testkit.Action { return testkit.Action{Wait: finish} })
	replica := s.start()
	s.publish("a")
	s.begun("a", 1)
	waiting := replica.drained(http.MethodPost, "http://"+replica.adminAddr()+"/drain")
	replica.waitMetric(`rabbitonce_queue_paused{queue="{queue}",why="drain"}`, 1)
	s.must(replica.Term())
	replica.waitLog("draining")
	close(finish)
	s.answeredWith(waiting, "200")
	code, err := replica.Wait(s.ctx)
	s.must(err)
	if code != 0 {
		t.Errorf("exit code %d", code)
	}
	s.settled()
	s.once("a")
}

// Catches: a hook that is answered while requests run, consumption that resumes before the service was restarted, or never.
func TestHealthDrain(t *testing.T) {
	t.Parallel()
	finish := make(chan struct{})
	s := newStand(t, func(r testkit.Received) testkit.Action {
		if r.Key == "a" {
			return testkit.Action{Wait: finish}
		}
		return testkit.Action{}
	})
	replica := s.start(env{"HEALTH_DRAIN": "true", "RETRY_MAX_ATTEMPTS": "1"})
	s.publish("a")
	s.begun("a", 1)
	hook := replica.drained(http.MethodGet, replica.HealthURL+"/drain")
	replica.waitMetric(`rabbitonce_queue_paused{queue="{queue}",why="pre-stop"}`, 1)
	s.publish("b")
	s.unanswered(hook)
	close(finish)
	s.answeredWith(hook, "200 drained")
	s.service.Stop()
	replica.waitStatus("without the service", func(s status) bool {
		return s.State == "paused" && strings.Contains(strings.Join(s.Missing, "\n"), "service of queue")
	})
	s.stillness(1)
	s.must(s.service.Start())
	s.answered("b")
	replica.waitLog("resumed", "why", "pre-stop")
	s.must(replica.WaitReady(s.ctx))
	// Once more, and this time the whole pod ends.
	s.answeredWith(replica.drained(http.MethodGet, replica.HealthURL+"/drain"), "200 drained")
	s.publish("c")
	s.service.Stop()
	replica.term()
	s.must(s.service.Start())
	s.start()
	s.answered("c")
	s.settled()
	s.once("a", "b", "c")
	s.noLetters()
}

// Catches: a hook that is open to all clients although it was not enabled, or that accepts another method.
func TestHealthDrainIsOff(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	replica := s.start()
	replica.waitConsuming()
	s.answeredWith(replica.drained(http.MethodGet, replica.HealthURL+"/drain"), "404")
	on := s.start(env{"HEALTH_DRAIN": "true"})
	on.waitConsuming()
	s.answeredWith(on.drained(http.MethodPost, on.HealthURL+"/drain"), "405")
	s.publish("a")
	s.answered("a")
}

// Catches: two processes on one address, of which the second goes without, and an error that does not say what to do.
func TestAdminAddressInUse(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	replica := s.start()
	second := s.start(env{"ADMIN_ADDR": replica.adminAddr()})
	second.exits(1)
	if text := second.Logs.Text(); !strings.Contains(text, "ADMIN_ADDR") || !strings.Contains(text, "in use") || !strings.Contains(text, "or none") {
		t.Errorf("it says:\n%s", text)
	}
	none := s.start(env{"ADMIN_ADDR": "none"})
	none.waitConsuming()
	if addr := none.adminAddr(); addr != "" {
		t.Errorf("with ADMIN_ADDR=none it listens on %s", addr)
	}
}

// Catches: commands that speak past the process, with the wrong exit code, or that print no JSON.
func TestCommandsOfARunningProcess(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	odd := s.queue + " a/b%2F"
	s.declare(odd)
	const token = "a-token-of-twenty-six-chars"
	replica := s.start(env{"QUEUES": s.queue + "," + odd, "QUEUES_VERBATIM": "true", "ADMIN_TOKEN": token, "LOG_LEVEL": "info"})
	with := env{"ADMIN_TOKEN": token}
	replica.wants(nil, 0, "ready after", "wait", "--timeout=2m")
	replica.wants(nil, 0, `"ready": true`, "wait", "--json")
	replica.wants(nil, 0, `"alive": true`, "healthcheck", "--json")
	replica.wants(nil, 0, `"version": "dev"`, "version", "--json")
	replica.wants(nil, 1, "requires its ADMIN_TOKEN, and this command has none", "pause", s.queue)
	replica.wants(env{"ADMIN_TOKEN": token + "x"}, 1, "requires its ADMIN_TOKEN, and this command has another one", "drain", "--json")
	for _, queue := range []string{s.queue, odd} {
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
	s.publish("a")
	s.answered("a")
	replica.waitLog("posted", "id", "a") // at debug
	replica.wants(with, 0, "set to *** by ADMIN_TOKEN", "config", "--set")
	replica.wants(with, 0, `"name": "FORWARD_TIMEOUT"`, "config", "--json")
	s.settled()
	replica.wants(with, 1, "is rabbitonce running", "pause", s.queue)
}

// Catches: admin routes for messages and dead letters that differ from the commands of the same name, and a requested shutdown that is not graceful.
func TestAdminOfMessages(t *testing.T) {
	t.Parallel()
	s := newStand(t, func(r testkit.Received) testkit.Action {
		if strings.HasPrefix(r.Key, "bad") {
			return testkit.Action{Status: http.StatusBadRequest}
		}
		return testkit.Action{}
	})
	replica := s.start()
	const good = "good/1 %2F"
	s.publish(good, "bad-1", "bad-2")
	s.answered("good/1 %252F") // as the header has it
	replica.waitMetric(`rabbitonce_dead_letters_total{queue="{queue}",reason="rejected"}`, 2)
	s.emptied()
	path := "/queues/" + s.queue + "/messages/good%2F1%20%252F"
	var records struct {
		ID      string
		Records []struct{ State string }
	}
	s.must(json.Unmarshal([]byte(replica.does(http.MethodGet, path)), &records))
	if records.ID != good || len(records.Records) != 1 || records.Records[0].State != "done" {
		t.Errorf("records %+v", records)
	}
	if status, body := replica.order(http.MethodDelete, path); status != http.StatusConflict || !strings.Contains(body, "?done=true") {
		t.Errorf("forget: %d %s", status, body)
	}
	replica.does(http.MethodDelete, path+"?done=true")
	if status, body := replica.order(http.MethodGet, path); status != http.StatusNotFound {
		t.Errorf("after it was forgotten: %d %s", status, body)
	}
	redrive := "/queues/" + s.queue + "/redrive"
	if body := replica.does(http.MethodPost, redrive+"?dry_run=true&id=bad-1"); strings.Count(body, `{"letter"`) != 1 || !strings.Contains(body, `"put_back":1`) {
		t.Errorf("dry run:\n%s", body)
	}
	if status, body := replica.order(http.MethodPost, redrive+"?id=other"); status != http.StatusNotFound || !strings.Contains(body, `"error":"1 of the IDs were not found`) {
		t.Errorf("redrive of an ID that is not there: %d %s", status, body)
	}
	if status, body := replica.order(http.MethodPost, redrive+"?from=nowhere"); status != http.StatusBadGateway || !strings.Contains(body, "does not exist") {
		t.Errorf("redrive from a queue that is not there: %d %s", status, body)
	}
	s.service.Behave(nil)
	if body := replica.does(http.MethodPost, redrive); !strings.Contains(body, `"put_back":2`) {
		t.Errorf("redrive:\n%s", body)
	}
	s.answered("bad-1", "bad-2")
	s.emptied()
	replica.does(http.MethodPost, "/quit")
	replica.exits(0)
	replica.waitLog("stopped")
}
