package commands

import (
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rabbitonce/proxy/output"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/world"
)

var update = flag.Bool("update", false, "rewrite the transcripts in testdata")

// terminal runs commands in a world, and records what they print.
type terminal struct {
	*world.World
	t *testing.T

	transcript strings.Builder
	masks      []mask
	replicas   int

	columns int      // of the terminal on which check runs; 0 for none
	checks  []string // the output of each check
}

// mask replaces a random part of the transcript.
type mask struct {
	pattern     *regexp.Regexp
	replacement string
}

// record runs a story in a world with these settings, and compares its transcript with testdata/NAME.txt.
func record(t *testing.T, name string, options world.Options, story func(*terminal)) {
	t.Helper()
	options.Environ = append([]string{world.SharedStore}, options.Environ...)

	var term *terminal
	world.Run(t, options, func(t *testing.T, w *world.World) {
		term = &terminal{World: w, t: t}
		term.mask(`/\S+/(orders-[a-z]+-\S+\.jsonl)`, "${1}") // a backup goes to the current folder
		story(term)
		compare(t, filepath.Join("testdata", name+".txt"), term.masked())
	})

	if len(term.checks) > 0 {
		replayOnTerminals(t, options, story, term.checks)
	}
}

func compare(t *testing.T, path, got string) {
	t.Helper()
	if *update {
		must.Succeed(t, os.WriteFile(path, []byte(got), 0o644))
		return
	}

	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatalf("%v: run the test with -update to write it", err)
	}
	if diff := cmp.Diff(strings.Split(string(want), "\n"), strings.Split(got, "\n")); diff != "" {
		t.Errorf("the output differs from %s (-file +output). If that is intended, run the test with -update:\n%s", path, diff)
	}
}

func (term *terminal) masked() string {
	text := strings.TrimSuffix(term.transcript.String(), "\n")
	text = strings.ReplaceAll(text, output.ManualAddress, "") // forks share the transcripts
	for _, m := range term.masks {
		text = m.pattern.ReplaceAllString(text, m.replacement)
	}
	return text
}

// mask replaces each match in the whole transcript. The replacement may refer to groups, as ${1}.
func (term *terminal) mask(pattern, replacement string) {
	term.masks = append(term.masks, mask{regexp.MustCompile(pattern), replacement})
}

// tempDir returns a folder for files, which the transcript calls <folder>.
func (term *terminal) tempDir() string {
	dir := term.t.TempDir()
	term.mask(regexp.QuoteMeta(dir), "<folder>")
	return dir
}

// start starts a replica and lets it connect. The placeholder for its ID is as wide as an ID, so tables stay aligned.
func (term *terminal) start(name string, settings ...string) *world.Replica {
	term.Until(term.Elapsed().Truncate(time.Second) + time.Second)
	r := term.Start(name, settings...)
	term.replicas++
	term.mask(r.Holder.String(), fmt.Sprintf("<repl-%d>", term.replicas))

	term.wait(time.Second)
	return r
}

// wait lets about this time pass, to a third past a whole second. Later times then do not depend on how many round trips the
// earlier commands took. Replicas start on whole seconds, so no command begins in the same instant as their periodic work.
func (term *terminal) wait(d time.Duration) {
	const phase = 333 * time.Millisecond
	term.Until(term.Elapsed().Truncate(time.Second) + d + phase)
}

// note tells the reader what has happened in the world.
func (term *terminal) note(text string) { fmt.Fprintf(&term.transcript, "# %s\n\n", text) }

// run runs a command line, whose arguments are separated by blanks. Leading NAME=VALUE words are settings.
func (term *terminal) run(line string) world.Result { return term.runBeside(nil, line) }

// runBeside is run on the machine of a replica.
func (term *terminal) runBeside(r *world.Replica, line string) world.Result {
	call, shown := parseLine(line)
	call.Beside = r

	if r != nil {
		shown += "  # beside " + r.Name
	}

	isCheck := len(call.Args) > 0 && call.Args[0] == "check"
	if isCheck {
		call.Columns = term.columns
	}

	result := term.StartCommand(call).Wait()
	if isCheck {
		term.checks = append(term.checks, result.Stdout)
	}
	return term.print(shown, result)
}

// answer is run with a line on standard input.
func (term *terminal) answer(input, line string) world.Result {
	call, shown := parseLine(line)
	call.Stdin = strings.NewReader(input + "\n")

	return term.print("echo "+input+" | "+shown, term.StartCommand(call).Wait())
}

// interrupt is run with Ctrl-C after some time. Nothing is typed before that.
func (term *terminal) interrupt(after time.Duration, line string) {
	call, shown := parseLine(line)
	keyboard, typed := io.Pipe()
	defer typed.Close()
	call.Stdin = keyboard

	running := term.StartCommand(call)
	time.Sleep(after)
	before := running.Printed()
	running.Interrupt()
	result := running.Wait()

	pressed := world.Write{Text: "^C\n"}
	result.Writes = slices.Insert(result.Writes, len(before), pressed)
	term.print(shown, result)
}

// follow runs the command line that an earlier command has suggested after a text.
func (term *terminal) follow(earlier world.Result, text string) world.Result {
	term.t.Helper()
	return term.run(term.suggestion(earlier, text))
}

// suggestion returns the command line that an earlier command has printed after a text, without the program's name.
func (term *terminal) suggestion(earlier world.Result, text string) string {
	term.t.Helper()
	suggestion := regexp.MustCompile(regexp.QuoteMeta(text) + " *`?rabbitonce ([^`\n]+)")

	match := suggestion.FindStringSubmatch(earlier.Stdout + earlier.Stderr)
	if match == nil {
		term.t.Fatalf("no command is suggested after %q in:\n%s", text, term.masked())
	}
	return match[1]
}

// parseLine returns the call for a command line, and the line as an operator types it.
func parseLine(line string) (call world.Call, shown string) {
	words := strings.Fields(line)
	for len(words) > 0 && strings.Contains(words[0], "=") {
		call.Environ = append(call.Environ, words[0])
		words = words[1:]
	}
	call.Args = words

	return call, strings.Join(slices.Concat(call.Environ, []string{"rabbitonce"}, call.Args), " ")
}

// print adds a command line and its result to the transcript.
func (term *terminal) print(line string, result world.Result) world.Result {
	fmt.Fprintf(&term.transcript, "$ %s\n", line)
	for _, write := range joinWrites(result.Writes) {
		for text := range strings.Lines(write.Text) {
			term.transcript.WriteString(formatLine(text, write.Stderr))
		}
	}
	fmt.Fprintf(&term.transcript, "[exit %d]\n\n", result.Code)

	return result
}

// joinWrites joins the neighbours that went to the same stream.
func joinWrites(writes []world.Write) (joined []world.Write) {
	for _, write := range writes {
		last := len(joined) - 1
		if last >= 0 && joined[last].Stderr == write.Stderr {
			joined[last].Text += write.Text
		} else if write.Text != "" {
			joined = append(joined, write)
		}
	}
	return joined
}

func formatLine(text string, stderr bool) string {
	if !strings.HasSuffix(text, "\n") {
		text += "\\\n"
	}

	switch {
	case !stderr:
		return text
	case text == "\n":
		return "2>\n"
	default:
		return "2> " + text
	}
}
