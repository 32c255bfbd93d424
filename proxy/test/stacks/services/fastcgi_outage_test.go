//go:build stacks

package services

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// breakableApp is a front controller that fails while the file "broken" exists. It also fails if a probe has made
// its worker overlook .user.ini.
const breakableApp = `<?php
if (function_exists('opcache_invalidate')) {
    opcache_invalidate(__FILE__, true); // a cached script would outlast its file
}
if (file_exists(__DIR__ . '/broken') || ini_get('memory_limit') !== '77M') {
    http_response_code(500);
} elseif ($_SERVER['REQUEST_METHOD'] === 'POST') {
    require __DIR__ . '/service.php';
}
`

// beyondAllAttempts is more than the default attempts take with the tests' backoff.
const beyondAllAttempts = 3 * time.Second

func TestServersHoldTheQueueOverFastCGI(t *testing.T) {
	t.Parallel()
	t.Run("fastcgi", func(t *testing.T) {
		for name, test := range map[string]func(*testing.T){
			"hazard-everything-fails":         testBrokenApp("/health", failEverything),
			"hazard-code-away":                testBrokenApp("/health", removeApp),
			"hazard-code-away-without-health": testBrokenApp("", removeApp),
			"hazard-wrong-target":             testWrongFastCGITarget,
		} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				test(t)
			})
		}
	})
}

func startBreakableApp(t *testing.T, health string) *serverTest {
	h := newHost(t)
	runPHPFPM(h)
	app := h.write("app.php", breakableApp)
	h.write(".user.ini", "memory_limit = 77M\n")

	return newServerTest(t, h, retryPolicy, env{
		"FORWARD_URL":         "fastcgi+unix:" + filepath.Join(h.dir, "fpm.sock") + ":" + app + "/work",
		"FORWARD_HEALTH_PATH": health,
	})
}

func failEverything(s *serverTest) (repair func()) {
	marker := s.host.write("broken", "")
	return func() { s.Must(os.Remove(marker)) }
}

func removeApp(s *serverTest) (repair func()) {
	app := filepath.Join(s.host.dir, "app.php")
	s.Must(os.Rename(app, app+".away"))
	return func() { s.Must(os.Rename(app+".away", app)) }
}

func testBrokenApp(health string, damage func(*serverTest) (repair func())) func(*testing.T) {
	return func(t *testing.T) {
		s := startBreakableApp(t, health)
		s.awaitMetric(serviceUp, 1) // or the first probe would find the damage

		// As in production, every worker has run the script, and has its path in the realpath cache.
		earlier := s.batch("earlier", 2*workers, amqp.Table{"sleep": "200"})
		s.publish(earlier...)
		s.finished(len(earlier))
		for _, m := range earlier {
			must.Equal(t, "attempt of "+m.id, "1", s.story(m.id).requests[0].Attempt)
		}

		repair := damage(s)
		orders := s.batch("meanwhile", 3, nil)
		s.publish(orders...)

		s.awaitMetric(pausedForService, 1) // at the start, the broker and the store are "missing" too
		s.awaitServiceProblem(s.replica, `"missing"`)
		testkit.Sleep(s.Ctx, beyondAllAttempts)
		must.Equal(t, "service_up", 0.0, s.metric(serviceUp))

		repair()
		s.finished(len(earlier) + len(orders))
		s.doneOnce(orders)
	}
}

// testWrongFastCGITarget starts misdirected replicas beside a sound one, which must get every message.
func testWrongFastCGITarget(t *testing.T) {
	s := startBreakableApp(t, "")

	runNginx(s.host)

	closed := newHost(t)
	socket := filepath.Join(closed.dir, "fpm.sock")
	pool := closed.write("closed.conf", fmt.Sprintf(closedPool, closed.addr, socket))
	programs, _ := filepath.Glob("/usr/sbin/php-fpm*")
	closed.runLeader("php-fpm", programs[0], socket, "--nodaemonize", "--fpm-config", pool)

	for url, remedy := range map[string]string{
		strings.Replace(s.env["FORWARD_URL"], "app.php", "typo.php", 1): "write its full path",
		"fastcgi://" + s.host.addr + "/app.php":                         "use http:// for a web server",
		"fastcgi://" + closed.addr + "/app.php":                         "listen.allowed_clients",
	} {
		settings := maps.Clone(s.env)
		settings["FORWARD_URL"] = url
		s.awaitServiceProblem(s.StartReplica(shared.Binary, settings), remedy)
	}

	orders := s.batch("order", 20, nil)
	s.publish(orders...)
	s.finished(len(orders))
	s.doneOnce(orders)
}

// closedPool refuses the tests. Its second pool only shows that php-fpm has started.
const closedPool = `[global]
error_log = /proc/self/fd/2
[closed]
user = 65534
group = 65534
listen = %s
listen.allowed_clients = 127.0.0.2
pm = static
pm.max_children = 1
[started]
user = 65534
group = 65534
listen = %s
pm = static
pm.max_children = 1
`

func (s *serverTest) awaitServiceProblem(r *testkit.Replica, text string) {
	s.Helper()
	s.Must(r.WaitFor(s.Ctx, "/status", func(_ int, body []byte) bool { return strings.Contains(string(body), text) }))
}
