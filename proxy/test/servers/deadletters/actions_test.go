//go:build e2e

package deadletters

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp/cmpopts"
	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
)

func listDeadLetters(d *fixture.Deployment, args ...string) []fixture.ListedDeadLetter {
	d.Helper()
	var listing fixture.Listing
	d.Must(json.Unmarshal([]byte(d.RunDeadLetters("list", append(args, "--json", "--limit", "0")...)), &listing))
	return listing.DeadLetters
}

// forBothDeadLetterQueues runs a test with a classic dead-letter queue, and with a quorum queue under a delivery limit of 2.
func forBothDeadLetterQueues(t *testing.T, test func(*fixture.Deployment)) {
	t.Run("classic", func(t *testing.T) {
		t.Parallel()
		d := fixture.NewDeployment(t, nil)
		d.Must(d.Client.Delete(d.Dead))
		d.Must(d.Client.DeclareClassic(d.Dead, nil))
		test(d)
	})
	t.Run("quorum", func(t *testing.T) {
		t.Parallel()
		test(newPolicyDeployment(t, nil))
	})
}

// Catches: a return too many; a name that changes when its dead letter is moved, also one that the broker wrote; a reader that takes
// its predecessor for another.
func TestActionsChangeOnlyTheirSelection(t *testing.T) {
	t.Parallel()
	forBothDeadLetterQueues(t, func(d *fixture.Deployment) {
		d.PublishDeadLetters(fixture.IDs("kept", 60)...)
		d.Must(d.Client.Delete(d.Queue))
		d.Must(d.Client.DeclareClassic(d.Queue, amqp.Table{"x-dead-letter-exchange": "", "x-dead-letter-routing-key": d.Dead}))
		expiring := fixture.Message("expired")
		expiring.Expiration = "0"
		d.Must(d.Client.PublishTo(d.Ctx, d.Queue, expiring))
		recordHasExpired := amqp.Table{"x-rabbitonce-reason": "unknown-outcome", "x-rabbitonce-dead-at": "2026-01-02T03:04:05Z"}
		d.PlantDeadLetters(fixture.NewDeadLetter(d.Queue, "retried", nil), fixture.NewDeadLetter(d.Queue, "discarded", nil),
			fixture.NewDeadLetter(d.Queue, "done", recordHasExpired))
		d.Until("the broker has dead-lettered it", func() (bool, error) {
			ready, _, err := d.Client.Depth(d.Dead)
			return ready == 64, err
		})
		first := listDeadLetters(d)
		must.Contain(d, d.RunDeadLetters("groups"), "64 dead letter(s)", "broker-expired")
		d.RunDeadLetters("show", "--text", "kept-30")
		d.RunDeadLetters("export")
		must.Equal(d, "the list", first, listDeadLetters(d))

		body := filepath.Join(d.TempDir(), "body")
		d.Must(os.WriteFile(body, []byte(`{"corrected":true}`), 0o600))
		expired := slices.IndexFunc(first, func(l fixture.ListedDeadLetter) bool { return l.ID == "expired" })
		d.RunDeadLetters("edit", first[expired].Name, "--file", body)
		d.RunDeadLetters("retry", "--id", "retried")
		d.RunDeadLetters("done", "--id", "done", "--yes")
		d.RunDeadLetters("discard", "--id", "discarded", "--yes", "--no-backup")
		d.Publish("done")
		d.Start().WaitMetric(`rabbitonce_deliveries_total{outcome="duplicate",queue="{queue}"}`, 1)
		d.Answered("expired", "retried")
		d.Once("expired", "retried")
		wantDeadLetters(d, fixture.IDs("kept", 60))
	})
}

// Catches: a type or a property that the broker or the file changes; an import that routes by CC, or is refused for its user ID.
func TestExportAndImportChangeNothing(t *testing.T) {
	t.Parallel()
	forBothDeadLetterQueues(t, func(d *fixture.Deployment) {
		sent := fixture.EveryProperty("a")
		sent.Body, sent.Headers = []byte("\x00\xff\x1b"), fixture.NewDeadLetter(d.Queue, "a", fixture.HeaderValues()).Headers
		d.PlantDeadLetters(sent)
		sent.UserId, sent.Headers["x-rabbitonce-user-id"], sent.Headers["x-rabbitonce-cc"] = "", "somebody", []any{d.Queue}
		file := filepath.Join(d.TempDir(), "backup")
		d.RunDeadLetters("discard", "--all", "--yes", "--backup", file)
		saved, err := os.ReadFile(file)
		d.Must(err)
		other := strings.NewReplacer(`"guest"`, `"somebody"`, `"headers":[`, fmt.Sprintf(`"headers":[["CC",[%q]],`, d.Queue)).Replace(string(saved))
		d.Must(os.WriteFile(file, []byte(other), 0o600))
		must.Contain(d, d.RunDeadLetters("import", file), "imported: 1")
		got := fixture.PublishingOf(d.DeadLetters(1)[0])
		delete(got.Headers, "x-delivery-count")
		must.Equal(d, "the dead letter", sent, got, cmpopts.EquateEmpty())
		d.WantReady(d.Queue, 0)
	})
}

// Catches: "none" while another reader has them all; a loss when that reader is killed.
func TestAnotherReaderIsNamedAndLosesNothing(t *testing.T) {
	t.Parallel()
	forBothDeadLetterQueues(t, func(d *fixture.Deployment) {
		d.PublishDeadLetters("kept", "a", "b")
		slow := d.Launch(fixture.Shared.Binary, d.Settings(), "redrive", d.Queue, "--id", "a,b", "--rate", "0.004")

		// A redrive by ID first surveys the queue, and lets go of it again. Only its second pass puts anything back.
		d.WaitDepth(d.Queue, 1)
		d.Until("it has read all", func() (bool, error) {
			ready, _, err := d.Client.Depth(d.Dead)
			return ready == 0, err
		})
		got := d.RunCommand(nil, "dead-letters", d.Queue)
		if got.Code != 1 || got.Out != "" || !strings.Contains(got.Notes, "another reader holds") {
			d.Errorf("exit code %d", got.Code)
		}
		slow.MustKill()
		d.Until("they are back", func() (bool, error) {
			ready, _, err := d.Client.Depth(d.Dead)
			return ready >= 2, err
		})
		if got := d.RunCommand(nil, "dead-letters", "retry", d.Queue, "--id", "a,b"); got.Code != 0 {
			must.Contain(d, got.Notes, "not found: a\n") // the killed redrive has put it back
		}
		d.Start()
		d.Answered("a", "b")
		d.Settled()
		d.Once("a", "b")
		wantQueueHolds(d, d.Dead, "kept")
	})
}

// Follows every command that the output suggests, in a shell.
func TestDeadLettersInATerminal(t *testing.T) {
	t.Parallel()
	d, folder := fixture.NewDeployment(t, nil), t.TempDir()
	const escapes = "\x1b]0;title\a\r\u009b2J\u202e"
	hostile := fixture.NewDeadLetter(d.Queue, "id"+escapes, amqp.Table{"x-rabbitonce-response": escapes + "\nBody", escapes: escapes, "x-rabbitonce-reason": escapes})
	hostile.Body, hostile.Type = []byte("<script>"+escapes), escapes
	order := fixture.NewDeadLetter(d.Queue, "order", amqp.Table{"x-rabbitonce-dead-at": time.Unix(0, 0).UTC().Format(time.RFC3339)})
	order.Body = []byte(`{"currency":"EURO"}`)
	d.PlantDeadLetters(hostile, order)
	shell := func(line, want string) string {
		t.Helper()
		out := d.Paste(fixture.Env{"ADMIN_ADDR": "none", "TMPDIR": folder}, "cd "+folder+"; PATH=$PATH:/usr/bin:/bin; "+line, want)
		if strings.ContainsAny(out, "\x1b\a\r\u009b\u202e") {
			t.Errorf("%s prints %q", line, out)
		}
		return out
	}
	suggested := func(out, after string) string {
		t.Helper()
		found := regexp.MustCompile(after + `(rabbitonce [^,\n]*)`).FindStringSubmatch(out)
		if found == nil {
			t.Fatalf("no command after %q in %s", after, out)
		}
		return found[1]
	}
	run := "rabbitonce dead-letters "
	shell(suggested(shell(suggested(shell(run+d.Queue, `\u001b`), "List a group: "), "1 selected"), "Show one: "), "Properties")
	shell(run+"list "+d.Queue, `\u202e`)
	shell(run+"show "+d.Queue+" --text script", "\n  <script>\\u001b")
	shell(run+"export "+d.Queue, "exported: 2")

	edit, discard := run+"edit "+d.Queue+" --id order", run+"discard "+d.Queue+" --text script"
	shell(suggested(shell("EDITOR=true "+edit, "unchanged"), "as it is: ")+" --reason conflict", "no dead letter is selected")
	remedy := shell(edit, "needs EDITOR")
	shell(suggested(remedy, "Or run ")+"; cat body", `{"currency":"EURO"}`)
	shell(suggested(remedy, "and run "), "unchanged")
	broken := shell("EDITOR='sed -i s/EURO.}/EUR/' "+edit, "the new one is not")
	shell(`printf '"}' | tee -a rabbitonce-*.json; `+suggested(broken, "Correct it, then run: "), "with the ID order")
	must.Equal(t, "the corrected body", `{"currency":"EUR"}`, string(d.Take(d.Queue, 1)[0].Body))

	shell(run+"discard "+d.Queue+" --yes", "or give --all")
	shell(discard+" </dev/null", "add --yes")
	shell("echo n | "+discard, "nothing was changed")
	shell(discard+" --yes --backup body", "Choose another place")
	undo := suggested(shell("echo y | "+discard, "Discard 1 dead letter(s)"), "To undo: ")
	shell(run+d.Queue, "0 dead letter(s)")
	shell(undo, "imported: 1")
	shell("rabbitonce redrive "+d.Queue+" --text nowhere", "not selected: 1")
	shell("rabbitonce redrive "+d.Queue+" --text SCRIPT", "put back to "+d.Queue+": 1")
}
