//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp/cmpopts"
	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/tools/deadletters"
)

// letters runs an action of dead-letters for the stand's queue, and wants exit code 0.
func (s *stand) letters(action string, args ...string) string {
	s.Helper()
	got := s.run(nil, append([]string{"dead-letters", action, s.Queue}, args...)...)
	if got.code != 0 {
		s.Fatalf("%s: exit code %d", action, got.code)
	}
	return got.out
}

func (s *stand) listLetters(args ...string) []deadletters.Summary {
	s.Helper()
	var listing deadletters.Listing
	s.Must(json.Unmarshal([]byte(s.letters("list", append(args, "--json", "--limit", "0")...)), &listing))
	return listing.DeadLetters
}

// forBothDeadLetterQueues runs a test with a classic dead-letter queue, and with a quorum queue under a delivery limit of 2.
func forBothDeadLetterQueues(t *testing.T, test func(*stand)) {
	t.Run("classic", func(t *testing.T) {
		t.Parallel()
		s := newStand(t, nil)
		s.Must(s.Client.Delete(s.Dead))
		s.Must(s.Client.DeclareClassic(s.Dead, nil))
		test(s)
	})
	t.Run("quorum", func(t *testing.T) {
		t.Parallel()
		test(newPolicyStand(t, nil))
	})
}

// Catches: a return too many; a name that changes when its dead letter is moved, also one that the broker wrote; a reader that takes
// its predecessor for another.
func TestNoLossInMendingDeadLetters(t *testing.T) {
	t.Parallel()
	forBothDeadLetterQueues(t, func(s *stand) {
		s.publishLetters(fixture.IDs("kept", 60)...)
		s.Must(s.Client.Delete(s.Queue))
		s.Must(s.Client.DeclareClassic(s.Queue, amqp.Table{"x-dead-letter-exchange": "", "x-dead-letter-routing-key": s.Dead}))
		expiring := fixture.Message("expired")
		expiring.Expiration = "0"
		s.Must(s.Client.PublishTo(s.Ctx, s.Queue, expiring))
		s.Must(s.Client.PublishTo(s.Ctx, s.Dead, deadLetter(s.Queue, "retried", nil), deadLetter(s.Queue, "discarded", nil),
			deadLetter(s.Queue, "done", amqp.Table{"x-rabbitonce-reason": "unknown-outcome"})))
		s.Until("the broker has dead-lettered it", func() (bool, error) {
			ready, _, err := s.Client.Depth(s.Dead)
			return ready == 64, err
		})
		first := s.listLetters()
		must.Contain(s, s.letters("groups"), "64 dead letter(s)", "broker-expired")
		s.letters("show", "--text", "kept-30")
		s.letters("export")
		must.Equal(s, "the list", first, s.listLetters())

		body := filepath.Join(s.TempDir(), "body")
		s.Must(os.WriteFile(body, []byte(`{"corrected":true}`), 0o600))
		s.letters("edit", first[63].Name.String(), "--file", body)
		s.letters("retry", "--id", "retried")
		s.letters("done", "--id", "done", "--yes")
		s.letters("discard", "--id", "discarded", "--yes", "--no-backup")
		s.Publish("done")
		s.start().WaitMetric(`rabbitonce_deliveries_total{outcome="duplicate",queue="{queue}"}`, 1)
		s.Answered("expired", "retried")
		s.Once("expired", "retried")
		s.lettersAreInAnyOrder(fixture.IDs("kept", 60))
	})
}

// Catches: a type or a property that the broker or the file changes; an import that routes by CC, or is refused for its user ID.
func TestNoLossInExportAndImport(t *testing.T) {
	t.Parallel()
	forBothDeadLetterQueues(t, func(s *stand) {
		sent := everyProperty("a")
		sent.Body, sent.Headers = []byte("\x00\xff\x1b"), deadLetter(s.Queue, "a", headerValues()).Headers
		s.Must(s.Client.PublishTo(s.Ctx, s.Dead, sent))
		sent.UserId, sent.Headers["x-rabbitonce-user-id"], sent.Headers["x-rabbitonce-cc"] = "", "somebody", []any{s.Queue}
		file := filepath.Join(s.TempDir(), "backup")
		s.letters("discard", "--all", "--yes", "--backup", file)
		saved, err := os.ReadFile(file)
		s.Must(err)
		other := strings.NewReplacer(`"guest"`, `"somebody"`, `"headers":[`, fmt.Sprintf(`"headers":[["CC",[%q]],`, s.Queue)).Replace(string(saved))
		s.Must(os.WriteFile(file, []byte(other), 0o600))
		must.Contain(s, s.letters("import", file), "imported: 1")
		got := fixture.PublishingOf(s.DeadLetters(1)[0])
		delete(got.Headers, "x-delivery-count")
		must.Equal(s, "the dead letter", sent, got, cmpopts.EquateEmpty())
		s.WantReady(s.Queue, 0)
	})
}

// Catches: "none" while another reader has them all; a loss when that reader is killed.
func TestNoLossWhileAnotherReaderHoldsDeadLetters(t *testing.T) {
	t.Parallel()
	forBothDeadLetterQueues(t, func(s *stand) {
		s.publishLetters("kept", "a", "b")
		slow := s.Launch(shared.Binary, s.Settings(), "redrive", s.Queue, "--id", "a,b", "--rate", "0.004")
		s.Until("it has read all", func() (bool, error) {
			ready, _, err := s.Client.Depth(s.Dead)
			return ready == 0, err
		})
		got := s.run(nil, "dead-letters", s.Queue)
		if got.code != 1 || got.out != "" || !strings.Contains(got.notes, "another reader holds") {
			s.Errorf("exit code %d", got.code)
		}
		slow.MustKill()
		s.Until("they are back", func() (bool, error) {
			ready, _, err := s.Client.Depth(s.Dead)
			return ready >= 2, err
		})
		if got := s.run(nil, "dead-letters", "retry", s.Queue, "--id", "a,b"); got.code != 0 {
			must.Contain(s, got.notes, "not found: a\n") // the killed redrive has put it back
		}
		s.start()
		s.Answered("a", "b")
		s.Settled()
		s.Once("a", "b")
		s.contains(s.Dead, "kept")
	})
}

// Follows every command that the output suggests, in a shell.
func TestDeadLettersInATerminal(t *testing.T) {
	t.Parallel()
	s, folder := newStand(t, nil), t.TempDir()
	const escapes = "\x1b]0;title\a\r\u009b2J\u202e"
	hostile := deadLetter(s.Queue, "id"+escapes, amqp.Table{"x-rabbitonce-response": escapes + "\nBody", escapes: escapes, "x-rabbitonce-reason": escapes})
	hostile.Body, hostile.Type = []byte("<script>"+escapes), escapes
	order := deadLetter(s.Queue, "order", amqp.Table{"x-rabbitonce-dead-at": time.Unix(0, 0).UTC().Format(time.RFC3339)})
	order.Body = []byte(`{"currency":"EURO"}`)
	s.Must(s.Client.PublishTo(s.Ctx, s.Dead, hostile, order))
	shell := func(line, want string) string {
		t.Helper()
		out := s.paste(env{"ADMIN_ADDR": "none", "TMPDIR": folder}, "cd "+folder+"; PATH=$PATH:/usr/bin:/bin; "+line, want)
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
	shell(suggested(shell(suggested(shell(run+s.Queue, `\u001b`), "List a group: "), "1 selected"), "Show one: "), "Properties")
	shell(run+"list "+s.Queue, `\u202e`)
	shell(run+"show "+s.Queue+" --text script", "\n  <script>\\u001b")
	shell(run+"export "+s.Queue, "exported: 2")

	edit, discard := run+"edit "+s.Queue+" --id order", run+"discard "+s.Queue+" --text script"
	shell(suggested(shell("EDITOR=true "+edit, "unchanged"), "as it is: ")+" --reason conflict", "no dead letter is selected")
	remedy := shell(edit, "needs EDITOR")
	shell(suggested(remedy, "Or run ")+"; cat body", `{"currency":"EURO"}`)
	shell(suggested(remedy, "and run "), "unchanged")
	broken := shell("EDITOR='sed -i s/EURO.}/EUR/' "+edit, "the new one is not")
	shell(`printf '"}' | tee -a rabbitonce-*.json; `+suggested(broken, "Correct it, then run: "), "with the ID order")
	must.Equal(t, "the corrected body", `{"currency":"EUR"}`, string(s.Take(s.Queue, 1)[0].Body))

	shell(run+"discard "+s.Queue+" --yes", "or give --all")
	shell(discard+" </dev/null", "add --yes")
	shell("echo n | "+discard, "nothing was changed")
	shell(discard+" --yes --backup body", "Choose another place")
	undo := suggested(shell("echo y | "+discard, "Discard 1 dead letter(s)"), "To undo: ")
	shell(run+s.Queue, "0 dead letter(s)")
	shell(undo, "imported: 1")
	shell("rabbitonce redrive "+s.Queue+" --text nowhere", "not selected 1")
	shell("rabbitonce redrive "+s.Queue+" --text SCRIPT", "put back to "+s.Queue+": 1")
}
