package e2e

import (
	"bytes"
	"encoding/json"
	"errors"
	"maps"
	"os/exec"
	"strings"

	"github.com/google/go-cmp/cmp"
	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/internal/kit/fixture"
	"rabbitonce/proxy/internal/kit/testkit"
)

// redriven is a redrive that has ended.
type redriven struct {
	code       int
	out, notes string
}

// redriveWith runs the command to its end.
func (s *stand) redriveWith(settings env, args ...string) redriven {
	s.Helper()
	return s.run(settings, append([]string{"redrive"}, args...)...)
}

// run runs a command of the program to its end.
func (s *stand) run(settings env, args ...string) redriven {
	s.Helper()
	c := exec.CommandContext(s.Ctx, shared.Binary.Path, args...)
	c.Env = []string{}
	for name, value := range s.Settings(env{"ADMIN_ADDR": "none"}, settings) { // the default address may be another program's
		c.Env = append(c.Env, name+"="+value)
	}
	var out, notes bytes.Buffer
	c.Stdout, c.Stderr = &out, &notes
	err := c.Run()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		s.Fatal(err)
	}
	got := redriven{code: c.ProcessState.ExitCode(), out: out.String(), notes: notes.String()}
	s.Logf("rabbitonce %s: exit code %d\n%.4000s%s", strings.Join(args, " "), got.code, got.out, got.notes)
	if strings.Contains(got.notes, "DATA RACE") || strings.Contains(got.notes, "panic:") {
		s.Error("the command has a fault")
	}
	return got
}

// redrive runs the command for the stand's queue and wants exit code 0.
func (s *stand) redrive(flags ...string) redriven {
	s.Helper()
	got := s.redriveWith(nil, append([]string{s.Queue}, flags...)...)
	if got.code != 0 {
		s.Errorf("exit code %d", got.code)
	}
	return got
}

// parse reads what a redrive with --json printed: the IDs of its dead letters, and the summary.
func (s *stand) parse(r redriven) (ids []string, last summary) {
	s.Helper()
	for line := range strings.Lines(r.out) {
		var l struct {
			Letter  *struct{ ID string }
			Summary *summary
		}
		s.Must(json.Unmarshal([]byte(line), &l))
		if l.Letter != nil {
			ids = append(ids, l.Letter.ID)
		}
		if l.Summary != nil {
			last = *l.Summary
		}
	}
	return ids, last
}

// putBack checks that a redrive republished n dead letters.
func (s *stand) putBack(n int, flags ...string) summary {
	s.Helper()
	_, last := s.parse(s.redrive(append(flags, "--json")...))
	if last.PutBack != n {
		s.Errorf("%d letters put back, want %d", last.PutBack, n)
	}
	return last
}

// startRedrive starts the command and does not wait for it.
func (s *stand) startRedrive(settings env, flags ...string) *replica {
	s.Helper()
	return &replica{s.Launch(shared.Binary, s.Settings(settings), append([]string{"redrive", s.Queue}, flags...)...), s}
}

// waitLine waits for a line of output with these words.
func (r *replica) waitLine(words string) {
	r.stand.Helper()
	_, err := r.Logs.Wait(r.stand.Ctx, func(l testkit.LogLine) bool { return strings.Contains(l.Text, words) })
	r.stand.Must(err)
}

// dead is a dead letter as the sidecar writes it.
func deadLetter(queue, id string, headers amqp.Table) amqp.Publishing {
	m := fixture.Message(id)
	m.Headers = amqp.Table{
		"x-rabbitonce-queue": queue, "x-rabbitonce-reason": "rejected", "x-rabbitonce-attempts": int64(1), "x-rabbitonce-exchange": "",
		"x-rabbitonce-routing-key": queue, "x-rabbitonce-dead-id": "00112233" + id, "x-rabbitonce-dead-at": "2026-01-02T03:04:05Z",
	}
	maps.Copy(m.Headers, headers)
	return m
}

// publishLetters publishes dead letters to the stand's dead-letter queue.
func (s *stand) publishLetters(ids ...string) {
	s.Helper()
	var letters []amqp.Publishing
	for _, id := range ids {
		letters = append(letters, deadLetter(s.Queue, id, nil))
	}
	s.Must(s.Client.PublishTo(s.Ctx, s.Dead, letters...))
}

// lettersAre checks the contents and the order of the dead-letter queue.
func (s *stand) lettersAre(ids ...string) {
	s.Helper()
	s.contains(s.Dead, ids...)
}

// contains wants these messages in a queue, in this order, and takes them.
func (s *stand) contains(queue string, ids ...string) {
	s.Helper()
	taken, err := s.Client.Take(s.Ctx, queue, len(ids))
	s.Must(err)
	more, err := s.Client.Drain(queue)
	s.Must(err)
	var got []string
	for _, m := range append(taken, more...) {
		got = append(got, m.MessageId)
	}
	if diff := cmp.Diff(ids, got); diff != "" {
		s.Errorf("in queue %s (-want +got):\n%s", queue, diff)
	}
}
