//go:build stacks

package services

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// longOutage outlasts all retries, which take three times timeLimit, and includes the first trial.
const longOutage = 70 * time.Second

// proxied is a proxy with a service behind it, which is the first program of its host.
type proxied struct {
	start  func(*host)
	proxy  string // as check names it; empty if only its error pages show it
	blind  bool   // the proxy answers the probe itself
	health string
	crash  string // the status after a worker was killed
}

type proxiedScenarios map[string]func(*testing.T, proxied, *host)

// TestServersBehindProxies has a host for each scenario, because most of their time is an outage.
func TestServersBehindProxies(t *testing.T) {
	one, hundreds := testOutage(1, longOutage, 30*time.Second), testOutage(300, longOutage, 30*time.Second)
	usual := proxiedScenarios{"outage-one": one, "outage-hundreds": hundreds, "killer": testKiller}
	for name, c := range map[string]struct {
		proxied
		scenarios proxiedScenarios
	}{
		"nginx-manual": {proxied{start: startManualsNginx, proxy: "nginx", crash: "502"}, proxiedScenarios{
			"outage-one": one, "outage-hundreds": hundreds, "killer": testKiller, "deploy": testDeploy,
			"short-outage": testOutage(20, 2*timeLimit, timeLimit),
		}},
		"nginx-debian":        {proxied{start: startDebiansNginx, proxy: "nginx", blind: true}, proxiedScenarios{"advice": testAdvice}},
		"nginx-debian-health": {proxied{start: startDebiansNginx, proxy: "nginx", health: "/health.php", crash: "502"}, usual},
		"apache-fpm": {proxied{start: startApacheFPM("true"), proxy: "Apache", crash: "503"}, proxiedScenarios{
			"outage-one": one, "outage-hundreds": hundreds, "killer-503": testKiller,
		}},
		"apache-files": {
			proxied{start: startApacheFPM("-f %{REQUEST_FILENAME}"), proxy: "Apache", blind: true},
			proxiedScenarios{"outage-unseen": testUnseenOutage},
		},
		"haproxy": {proxied{start: startHAProxy, crash: "502"}, usual},
		"caddy":   {proxied{start: startCaddy, proxy: "Caddy", crash: "502"}, usual},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for name, run := range c.scenarios {
				t.Run(name, func(t *testing.T) {
					t.Parallel()
					h := newHost(t)
					c.start(h)
					run(t, c.proxied, h)
					_, err := os.Stat(filepath.Join(h.dir, strayFile))
					must.Equal(t, "no probe has run the handler", true, os.IsNotExist(err))
				})
			}
		})
	}
}

// newProxiedTest has the default concurrency and brake. It wants check and the log to be right about the probe, and returns
// after a first success.
func newProxiedTest(t *testing.T, p proxied, h *host, maxAge time.Duration) *serverTest {
	t.Helper()
	s := newServerTest(t, h, retryPolicy, env{
		"FORWARD_URL": h.url + "/hook.php", "FORWARD_HEALTH_PATH": p.health, "FORWARD_TIMEOUT": timeLimit.String(),
		"RETRY_MAX_AGE": maxAge.String(), "ADMIN_ADDR": h.reserve(),
	})
	s.publish(s.batch("before", 2*workers, nil)...)
	s.finished(2 * workers)

	out := s.command("check", "--dry-request", "{}")
	if p.proxy == "" {
		must.Equal(t, "check mentions the probe", false, strings.Contains(out, "the probe"))
		return s
	}

	logged, checked := "the probe reaches the service", "the probe reaches the service through "+p.proxy
	if p.blind {
		logged, checked = "the probe gets no further", "the probe gets no further than "+p.proxy
	}
	if !strings.Contains(out, checked) || strings.Contains(out, "set FORWARD_HEALTH_PATH") != p.blind {
		t.Errorf("check does not say %q, or is wrong about a health path:\n%s", checked, out)
	}

	_, err := s.replica.Logs.Wait(s.Ctx, func(l testkit.LogLine) bool { return strings.HasPrefix(l.Message(), logged) })
	s.Must(err)
	return s
}

// command runs a command with the replica's settings, and wants it to succeed.
func (s *serverTest) command(args ...string) string {
	s.Helper()
	command := s.StartReplica(shared.Binary, s.env, args...)
	code, err := command.Wait(s.Ctx)
	s.Must(err)
	if code != 0 {
		s.Fatalf("%v exits with %d:\n%s", args, code, command.Logs.Text())
	}
	return command.Logs.Text()
}

func (s *serverTest) metric(format string) float64 {
	s.Helper()
	samples, err := s.replica.Metrics(s.Ctx)
	s.Must(err)
	return samples[fmt.Sprintf(format, s.queue)]
}

const (
	unknownOutcomes = `rabbitonce_request_seconds_count{outcome="unknown",queue=%q}`
	serviceUp       = `rabbitonce_service_up{queue=%q}`
)

// testOutage: the service is stopped for longer than the retries last. How soon work resumes is only logged; the tests in virtual
// time assert it.
func testOutage(messages int, length, maxAge time.Duration) func(*testing.T, proxied, *host) {
	return func(t *testing.T, p proxied, h *host) {
		s := newProxiedTest(t, p, h, maxAge)
		s.Must(h.keepers[0].stop())
		meanwhile := s.batch("meanwhile", messages, nil)
		s.publish(meanwhile...)
		s.Must(s.replica.WaitFor(s.Ctx, "/", func(status int, page []byte) bool {
			return status == http.StatusOK && strings.Contains(string(page), "The service is down behind its proxy")
		}))
		testkit.Sleep(s.Ctx, length)
		must.Equal(t, "service_up", 0.0, s.metric(serviceUp))
		s.Must(h.keepers[0].start())
		back := time.Now()
		s.finished(2*workers + 1)
		resumed := time.Since(back)
		s.finished(len(s.published))
		unknown := s.metric(unknownOutcomes)
		t.Logf("%v unknown outcomes; the first success came %v after the service was ready", unknown, resumed.Round(10*time.Millisecond))
		must.Equal(t, "at most ten unknown outcomes", true, unknown <= 10)
		s.doneOnce(meanwhile)
	}
}

// doneOnce wants one execution of each message and no dead letter. It ends the replica.
func (s *serverTest) doneOnce(messages []message) {
	s.Helper()
	s.emptied()
	stories, err := s.host.journal.stories()
	s.Must(err)
	for _, m := range messages {
		must.Equal(s, "executions of "+m.id, 1, len(stories[m.id].works))
	}
}

// testUnseenOutage: Apache's 503 is repeated beyond FORWARD_UNKNOWN_MAX and RETRY_MAX_ATTEMPTS, flagged.
func testUnseenOutage(t *testing.T, p proxied, h *host) {
	s := newProxiedTest(t, p, h, time.Hour)
	s.Must(h.keepers[0].stop())
	meanwhile := s.batch("meanwhile", 1, nil)
	s.publish(meanwhile...)
	s.awaitMetric(unknownOutcomes, 7)
	s.Must(h.keepers[0].start())
	s.finished(len(s.published))
	must.Equal(t, "flagged", true, s.story(meanwhile[0].id).requests[0].Unknown)
	s.doneOnce(meanwhile)
}

// testAdvice: the remedy is followed by the same server with a health path.
func testAdvice(t *testing.T, p proxied, h *host) { newProxiedTest(t, p, h, time.Hour).settled(nil) }

// testKiller: a message kills every worker that gets it.
func testKiller(t *testing.T, p proxied, h *host) {
	s := newProxiedTest(t, p, h, time.Hour)
	killer := s.batch("killer", 1, amqp.Table{"do": "die-always"})[0]
	s.publish(killer)
	s.awaitMetric(unknownOutcomes, 1)
	s.publish(s.batch("bystander", 20, nil)...)
	s.settled(map[string]fate{killer.id: {requests: 4, reason: "unknown-outcome", statuses: []string{p.crash}}})
}

// testDeploy follows the steps of docs/3-run/operations.md under load, with the test's own php-fpm in place of the unit.
func testDeploy(t *testing.T, p proxied, h *host) {
	s := newProxiedTest(t, p, h, time.Hour)
	s.publish(s.batch("running", 100, amqp.Table{"sleep": "100"})...)
	s.command("drain")
	s.Must(h.keepers[0].stop())
	s.publish(s.batch("meanwhile", workers, nil)...)
	s.Must(h.keepers[0].start())
	s.command("drain", "--undo")
	s.settled(nil)
}
