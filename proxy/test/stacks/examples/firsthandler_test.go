//go:build stacks

package examples

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"rabbitonce/proxy/test/kit/doctest"
	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
)

// firstHandlerBlock returns the block in this language that the manual shows for its first handler.
func firstHandlerBlock(t *testing.T, language string) string {
	t.Helper()
	section := doctest.Section(t, "docs/2-adopt/handler.md", "## A first handler")

	return fixture.Submatch(t, section, "(?s)\n\n```"+language+"\n(.*?)```")
}

func TestTheManualsFirstHandler(t *testing.T) {
	const charge = "<?php function charge(object $order): void { echo 'charging'; intdiv(1, $order->amount); }\n"
	php := startPHP(t, "nginx", "", charge+firstHandlerBlock(t, "php"))

	wantOnlyPOST(t, php)
	for body, want := range map[string]int{`{"amount":1}`: 204, `{"amount":0}`: 500, `{}`: 422} {
		must.Equal(t, "status for "+body, want, php.ask(t, http.MethodPost, "/orders", nil, body).status)
	}
}

// chargeAndFail books the charge in a file, and then takes the steps that the message's ID names.
const chargeAndFail = `<?php function charge(object $order): void {
file_put_contents(getenv('HOME') . '/charges', $_SERVER['HTTP_IDEMPOTENCY_KEY'] . "\n", FILE_APPEND | LOCK_EX);
if ($_SERVER['HTTP_IDEMPOTENCY_KEY'] === 'killed') exec('kill -9 ' . getmypid());
` + failingWork + "}\n"

func TestTheManualsFirstHandlerNeverChargesTwice(t *testing.T) {
	t.Parallel()
	failing := []string{"exit", "killed", "memory", "output-flush-throw", "throw"}
	all := slices.Concat([]string{"approved"}, failing)

	for _, transport := range phpTransports {
		for _, display := range []string{"on", "off"} {
			t.Run(transport+"/display-"+display, func(t *testing.T) {
				t.Parallel()
				d := deploy(t)
				home := t.TempDir()
				pool := fmt.Sprintf("env[HOME] = %q\nphp_admin_flag[display_errors] = %s\n", home, display)
				php := startPHP(t, transport, pool, chargeAndFail+firstHandlerBlock(t, "php"))

				for _, id := range all {
					d.PublishMessages(fixture.Text(id, `{"amount":1}`))
				}

				// The environment overrides only the file's addresses and queue.
				_, url := php.urls(php.addr)
				addresses := d.Settings(fixture.Env{"FORWARD_URL": url})
				file := fixture.TempFile(t, firstHandlerBlock(t, ""))
				replica := d.Launch(d.Binary, addresses, "--env-file", file)
				replica.WaitConsuming()

				done, dead := awaitOutcomes(d, replica, len(all))
				must.Equal(t, "successes", 1, done)
				must.Equal(t, "dead letters", failing, dead)

				charges, err := os.ReadFile(filepath.Join(home, "charges"))
				must.Succeed(t, err)
				must.Equal(t, "charges", all, slices.Sorted(strings.FieldsSeq(string(charges))))
			})
		}
	}
}
