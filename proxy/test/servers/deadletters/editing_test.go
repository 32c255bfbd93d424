//go:build e2e

package deadletters

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
)

// terminal is an operator's shell in an empty folder. $Q is the queue.
type terminal struct {
	*fixture.Deployment
	folder string
}

// newTerminal removes the default delivery limit of the dead letters where reading counts towards it, as the manual advises.
// Otherwise inspect refuses to read them.
func newTerminal(t *testing.T) terminal {
	d := fixture.NewDeployment(t, nil)
	if d.HasDefaultLimit() && d.CountsReturns() {
		d.Redeclare(d.Dead, d.Client.DeclareQuorum, amqp.Table{"x-delivery-limit": int64(-1)})
	}

	return terminal{Deployment: d, folder: t.TempDir()}
}

// enter runs a line and wants these texts in its output, which ends with "exit" and the exit code.
func (s terminal) enter(line string, want ...string) string {
	s.Helper()
	settings := fixture.Env{"ADMIN_ADDR": "none", "TMPDIR": s.folder, "Q": s.Queue}

	out := s.Paste(settings, `cd "$TMPDIR"; PATH=$PATH:/usr/bin:/bin; `+line+"; echo exit $?", "exit")
	must.Contain(s, out, want...)
	return out
}

// add publishes a dead letter with this body.
func (s terminal) add(id, contentType, body string, headers amqp.Table) {
	dead := fixture.NewDeadLetter(s.Queue, id, headers)
	dead.ContentType = contentType
	dead.Body = []byte(body)
	if id == "" {
		delete(dead.Headers, "x-rabbitonce-dead-id")
	}

	s.PlantDeadLetters(dead)
}

// edit runs the action edit with a script as its editor. In the script, $COMMAND is the process of the action.
func (s terminal) edit(script string, want ...string) string {
	s.Helper()
	s.Must(os.WriteFile(filepath.Join(s.folder, "editor"), []byte(script), 0o600))

	return s.enter(`EDITOR='sh editor' sh -c 'COMMAND=$$ exec rabbitonce dead-letters edit $Q --text BAD'`, want...)
}

// find returns the first group of a pattern in the output of a command.
func (s terminal) find(out, pattern string) string {
	s.Helper()
	found := regexp.MustCompile(pattern).FindStringSubmatch(out)
	if found == nil {
		s.Fatalf("nothing matches %s in:\n%s", pattern, out)
	}

	return found[1]
}

func (s terminal) wantSent(body string) {
	s.Helper()
	s.WantReady(s.Queue, 1)
	must.Equal(s, "the body", body, string(s.Take(s.Queue, 1)[0].Body))
}

func inTerminals(t *testing.T, cases map[string]func(terminal)) {
	for name, test := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(newTerminal(t))
		})
	}
}

func TestEditSendsOnlyWhatWasAskedFor(t *testing.T) {
	t.Parallel()
	const editFile = "rabbitonce dead-letters edit $Q --id a --file "

	keepsTheDraft := func(ending string) func(terminal) {
		return func(s terminal) {
			s.add("a", "", "BAD", nil)
			out := s.edit("echo good >$1; "+ending, "nothing was sent", "exit 1")
			s.WantReady(s.Queue, 0)

			s.enter(s.find(out, "To send it: (.*)"), "exit 0")
			s.wantSent("good")
		}
	}

	inTerminals(t, map[string]func(terminal){
		"a failed editor keeps the draft": keepsTheDraft("exit 1"),
		"an interrupt keeps the draft":    keepsTheDraft("kill -INT $COMMAND; sleep 1"),

		"an unsaved file sends nothing": func(s terminal) {
			s.add("", "", "BAD", amqp.Table{"x-rabbitonce-reason": "missing-id"})
			out := s.edit("", "nothing was sent", "exit 1")
			s.WantReady(s.Queue, 0)

			s.enter(s.find(out, "(rabbitonce .* --keep-body)"), "exit 0")
			s.wantSent("BAD")
		},
		"a caution comes before the editor": func(s terminal) {
			s.add("", "", "BAD", amqp.Table{"x-rabbitonce-attempts": int64(3)})
			s.find(s.edit("echo opened"), "(?s)(unknown outcome.*sends it under a new ID.*opened)")
		},
		"a blank body is refused": func(s terminal) {
			s.add("a", "", "BAD\n", nil)
			s.enter("echo | "+editFile+"-", "is empty", "exit 2")
			s.WantReady(s.Queue, 0)
		},
		"an added CRLF is removed": func(s terminal) {
			s.add("a", "", "a,BAD\r\nb,2", nil)
			s.edit(`printf 'a,ok\r\nb,2\r\n' >$1`, "exit 0")
			s.wantSent("a,ok\r\nb,2")
		},
		"a file's added line break is removed": func(s terminal) {
			s.add("a", "", "name=BAD&n=1", nil)
			s.enter("echo 'name=BAD&n=1' | "+editFile+"-", "unchanged", "exit 1")
			s.enter("echo 'name=ok&n=1' | "+editFile+"-", "line break", "exit 0")
			s.wantSent("name=ok&n=1")
		},
		"UTF-8 is not sent as Latin-1": func(s terminal) {
			s.add("a", "text/xml; charset=ISO-8859-1", "<a>BAD</a>", nil)
			out := s.edit("echo '<a>Müller</a>' >$1", "exit 2")

			s.enter(s.find(out, `(iconv -f \S+ -t [\w-]+)`)+" rabbitonce-* | "+editFile+"-", "exit 0")
			s.wantSent("<a>M\xfcller</a>")
		},
		"broken XML is refused": func(s terminal) {
			s.add("a", "application/xml", "<a>BAD</a>", nil)
			s.edit("echo '<a>ok' >$1", "the body was XML", "exit 2")
			s.WantReady(s.Queue, 0)
		},
		"the original is saved": func(s terminal) {
			s.add("a", "", "BAD", nil)
			before := listDeadLetters(s.Deployment)
			s.enter("echo ok | "+editFile+"- --backup missing/file", "nothing was sent", "exit 1")

			backup := s.find(s.edit("echo ok >$1", "exit 0"), `saved in (\S+)`)
			s.wantSent("ok")
			s.enter("rabbitonce dead-letters import $Q "+backup, "imported: 1")
			must.Equal(s, "the restored dead letter", before, listDeadLetters(s.Deployment))
		},
		"no place for a backup is no obstacle": func(s terminal) {
			s.add("a", "", "BAD", nil)
			s.enter("mkdir gone; cd gone; rmdir ../gone; echo ok | "+editFile+"-", "was not saved", "exit 0")
			s.wantSent("ok")
		},
		"a duplicate of the original is named": func(s terminal) {
			s.add("a", "", "BAD", nil)
			s.add("a", "", "BAD", amqp.Table{"x-rabbitonce-dead-at": "2026-01-03T00:00:00Z"})
			listed := listDeadLetters(s.Deployment)

			s.enter("echo ok | "+editFile+"- --name "+listed[1].Name, "repeat the work", listed[0].Name)
			must.Equal(s, "what stays", listed[:1], listDeadLetters(s.Deployment))
		},
	})
}

func TestDeadLetterActionsReportTruly(t *testing.T) {
	t.Parallel()
	const run = "rabbitonce dead-letters "
	unknownSince := func(at time.Time) amqp.Table {
		return amqp.Table{"x-rabbitonce-reason": "unknown-outcome", "x-rabbitonce-dead-at": at.Format(time.RFC3339)}
	}

	inTerminals(t, map[string]func(terminal){
		"done notices other settings": func(s terminal) {
			s.add("a", "", "body", unknownSince(time.Now()))
			s.enter(run+"done $Q --all --yes", "DEDUP_PREFIX", "--force", "exit 1")
			s.enter("DEDUP_ID_FROM=header:other "+run+"done $Q --all --yes --force", "DEDUP_ID_FROM=header:other", "exit 1")
			s.enter(run+"done $Q --all --yes --force", "marked as done: 1", "exit 0")
		},
		"equal messages without IDs all count": func(s terminal) {
			death := amqp.Table{"queue": s.Queue, "reason": "rejected", "time": time.Unix(1000, 0), "count": int64(1)}
			twin := amqp.Publishing{Body: []byte("twin"), Headers: amqp.Table{"x-death": []any{death}}}
			s.PlantDeadLetters(twin, twin, twin)

			s.enter(run+"$Q", "3 dead letter(s)")
			must.Omit(s, s.enter(run+"list $Q", "3 dead letter(s)"), "more")
			s.enter(run+"export $Q", "exported: 3")
			out := s.enter("echo y | "+run+"discard $Q --all --no-backup", "Discard 3 ", "discarded: 3")
			must.Equal(s, "log lines", 3, strings.Count(out, "dead letter handled"))
		},
		"missing IDs are named": func(s terminal) {
			s.PublishDeadLetters("a", "b")
			s.enter(run+"retry $Q --id a,nope --json", `"changed": 1`, `"not_found": 1`, "nope", "exit 1")
			s.enter(run+"discard $Q --id b,nope --yes", "discarded: 1", "nope", "exit 1")
		},
		"a clock that is ahead is no other reader": func(s terminal) {
			s.add("a", "", "body", unknownSince(time.Now().Add(time.Hour)))
			s.enter(run+"$Q", "1 dead letter(s) of", "exit 0")
			must.Omit(s, s.enter("rabbitonce redrive $Q", "skipped: 1", "exit 0"), "another reader")
			s.enter(run+"retry $Q --id a", "retried: 1", "exit 0")
		},
		"a failed export leaves nothing behind": func(s terminal) {
			s.enter(run+"export $Q --from nosuch --output x", "exit 1")
			s.enter(run+"export $Q --output x && test -f x", "exit 0")
			must.Equal(s, "the stream", "exit 1\n", s.enter(run+"export $Q --from nosuch --json 2>/dev/null"))
		},
		"repeated and discarded work is announced": func(s terminal) {
			s.add("a", "", "body", unknownSince(time.Now()))
			s.add("b", "", "body", unknownSince(time.Now()))

			s.find(s.enter(run+"discard $Q --all"), `(?s)(work is discarded.*\[y/N\])`)
			s.find(s.enter(run+"retry $Q --id a"), "(?s)(repeat the work.*dead letter handled)")
			s.find(s.enter("rabbitonce redrive $Q --id b"), "(unknown outcome: .*the service may have processed them)")
		},
	})
}

func TestEachAnswerLeadsToTheNextStep(t *testing.T) {
	t.Parallel()

	inTerminals(t, map[string]func(terminal){
		"a part of an ID": func(s terminal) {
			s.PublishDeadLetters("placed/4711", "paid/4711", "placed/other")

			out := s.enter("rabbitonce inspect $Q 4711", "needs the whole ID", "paid/4711", "exit 1")
			must.Omit(s, out, "as if it were new", "redrive", "placed/other")
			s.enter(s.find(out, "(rabbitonce inspect .*)"), "rejected", "exit 0")

			out = s.enter("rabbitonce dead-letters show $Q --text /4711", "exit 2")
			must.Omit(s, s.enter(s.find(out, "List them: (.*)"), "paid/4711"), "placed/other")
		},
		"failed attempts need a check only if their record may have expired": func(s terminal) {
			for id, age := range map[string]time.Duration{"recent": time.Minute, "old": 1000 * time.Hour} {
				deadAt := time.Now().Add(-age).Format(time.RFC3339)
				s.add(id, "", "x", amqp.Table{"x-rabbitonce-reason": "attempts-exhausted", "x-rabbitonce-dead-at": deadAt})
			}

			s.enter("rabbitonce inspect $Q old", "check whether the service processed")
			out := s.enter("rabbitonce inspect $Q recent", "fix the service", "lost records")
			out = s.enter(s.find(out, "`(.*)`"), "retried: 1")
			s.enter(s.find(out, "To check: (.*)"), "1 dead letter(s)", "exit 0")
		},
		"a correction is followed to its outcome": func(s terminal) {
			s.add("a", "", "{\n"+`"v": "BAD", "name": "\u0130pek \\u0130 \u202e"}`, nil)
			s.enter("rabbitonce dead-letters show $Q --id a", `İpek \\u0130 \u202e`)

			out := s.edit(`sed -i 's/"BAD"/ok/' "$1"`, "(line 2, column 6)")
			out = s.enter("sed -i s/ok/1/ rabbitonce-*.json; "+s.find(out, "Correct it, then run: (.*)"), "exit 0")
			s.Start().WaitLog("settled", "fate", "done")
			s.enter(s.find(out, "To see the outcome: (.*)"), "done", "exit 0")
		},
		"a closed output is not reported": func(s terminal) {
			s.PublishDeadLetters("a")
			must.Omit(s, s.enter("rabbitonce dead-letters list $Q | true"), "broken pipe")
		},
	})
}
