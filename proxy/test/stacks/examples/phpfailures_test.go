//go:build stacks

package examples

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"rabbitonce/proxy/test/kit/doctest"
	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
)

// failingWork takes the steps that the message's ID names.
const failingWork = `
foreach (explode('-', $_SERVER['HTTP_IDEMPOTENCY_KEY'] ?? 'exit') as $step) {
    switch ($step) {
        case 'output': echo str_repeat('x', 20000); break;
        case 'flush': flush(); break;
        case 'throw': throw new Exception('out of stock');
        case 'exit': exit('no database');
        case 'memory': ini_set('memory_limit', '4M'); $large = str_repeat('x', 1 << 24); break;
        case 'spin': set_time_limit(1); while (true);
        case 'hang': sleep(600);
    }
}
`

// phpSetup is a way to keep a failed script from counting as a success.
type phpSetup struct {
	script   string
	pool     string
	settings fixture.Env
	good     []string // the messages that succeed
}

func TestAFailedPHPScriptIsNeverASuccess(t *testing.T) {
	t.Parallel()
	orders := doctest.Read(t, "docs/examples/php-fpm/orders.php")
	orders = replaced(t, orders, "/tmp/orders.log", "orders.log")
	setups := map[string]phpSetup{
		"only-204": {
			script:   "<?php" + failingWork + "http_response_code(204);",
			pool:     "php_admin_flag[display_errors] = off\n",
			settings: fixture.Env{"FORWARD_STATUS_DONE": "204"},
			good:     []string{"quiet"},
		},
		"shipped": {
			script: replaced(t, orders, "// Replace this with your work.", failingWork),
			pool:   doctest.Read(t, "docs/examples/php-fpm/pool.conf"),
			good:   []string{"quiet", "output"},
		},
	}

	for name, setup := range setups {
		for _, display := range []string{"on", "off"} {
			for _, transport := range phpTransports {
				t.Run(name+"/display-"+display+"/"+transport, func(t *testing.T) {
					t.Parallel()
					setup := setup
					setup.pool = replaced(t, setup.pool, "[display_errors] = off", "[display_errors] = "+display)
					failing := []string{"throw", "output-throw", "output-flush-throw", "exit", "memory", "output-memory", "spin", "output-spin"}
					setup.deliver(t, transport, failing, setup.good)

					setup.pool += "request_terminate_timeout = 1s\n"
					setup.deliver(t, transport, []string{"hang", "output-flush-hang"}, nil)
				})
			}
		}
	}
}

// deliver gives each message one request. It wants the failing ones dead-lettered, and only the good ones done.
func (s phpSetup) deliver(t *testing.T, transport string, failing, good []string) {
	t.Helper()
	d := deploy(t)
	php := startPHP(t, transport, s.pool, s.script)

	d.Publish(slices.Concat(failing, good)...)
	replica := d.Start(singleAttempt(php), s.settings)

	done, dead := awaitOutcomes(d, replica, len(failing)+len(good))
	must.Equal(t, "successes", len(good), done)
	must.Equal(t, "dead letters", slices.Sorted(slices.Values(failing)), dead)
}

// singleAttempt returns settings that dead-letter a message unless its first request succeeds.
func singleAttempt(s *service) fixture.Env {
	_, url := s.urls(s.addr)
	return fixture.Env{
		"FORWARD_URL":         url,
		"RETRY_MAX_ATTEMPTS":  "1",
		"FORWARD_BRAKE_AFTER": "0",
	}
}

// awaitOutcomes waits until n messages are done or dead. It returns the number of successes and the sorted IDs of the dead letters.
func awaitOutcomes(d *fixture.Deployment, replica *fixture.Replica, n int) (done int, dead []string) {
	d.Helper()
	ids := map[string]bool{}
	d.UntilEvery(fixture.SlowPoll, "every message is done or dead", func() (bool, error) {
		for _, letter := range d.Drain(d.Dead) {
			ids[letter.MessageId] = true
		}

		metrics, err := replica.Metrics(d.Ctx)
		done = int(metrics[fmt.Sprintf(`rabbitonce_deliveries_total{outcome="done",queue=%q}`, d.Queue)])
		return err == nil && done+len(ids) >= n, err
	})
	return done, slices.Sorted(maps.Keys(ids))
}

func TestAPHPJobStartsOnlyIfItCanBeAccepted(t *testing.T) {
	t.Parallel()
	script := doctest.Read(t, "docs/examples/long-work/php/index.php")
	script = "\n" + replaced(t, script, "declare(strict_types=1);", "") // which would not compile after the blank line
	script = replaced(t, script, "try {\n", "try {\ntouch(getenv('HOME') . '/started'); throw new Exception('out of paper');\n")

	for _, transport := range phpTransports {
		for buffering, reason := range map[string]string{"Off": "unknown-outcome", "On": "attempts-exhausted"} {
			t.Run(transport+"/buffering-"+buffering, func(t *testing.T) {
				t.Parallel()
				d := deploy(t)
				home := t.TempDir()
				php := startPHP(t, transport, fmt.Sprintf("env[HOME] = %q\nphp_admin_value[output_buffering] = %s\n", home, buffering), script)

				d.Publish("job")
				d.Start(singleAttempt(php), fixture.Env{
					"FORWARD_STATUS_DONE": "204",
					"FORWARD_WORK_MAX":    "1h",
					"FORWARD_SILENCE":     map[string]string{"Off": "4s", "On": "5m"}[buffering],
					"SIDECAR_ADDR":        reserveAddr(t),
				})

				d.DeadLettersAre(d.Take(d.Dead, 1), "job", reason)
				_, err := os.Stat(filepath.Join(home, "started"))
				must.Equal(t, "the job started", buffering == "On", err == nil)
			})
		}
	}
}

// replaced changes an example as a user would. The example must have the old text.
func replaced(t *testing.T, text, old, replacement string) string {
	t.Helper()
	if !strings.Contains(text, old) {
		t.Fatalf("the example lacks %q", old)
	}
	return strings.Replace(text, old, replacement, 1)
}
