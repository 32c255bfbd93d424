//go:build e2e

package e2e

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/must"
)

// redriveWith runs the command to its end.
func (s *stand) redriveWith(settings env, args ...string) commanded {
	s.Helper()
	return s.run(settings, append([]string{"redrive"}, args...)...)
}

// run runs a command of the program to its end.
func (s *stand) run(settings env, args ...string) commanded {
	s.Helper()
	return s.execute(s.Settings(env{"ADMIN_ADDR": "none"}, settings), args...) // the default address may be another program's
}

// redrive runs the command for the stand's queue and wants exit code 0.
func (s *stand) redrive(flags ...string) commanded {
	s.Helper()
	got := s.redriveWith(nil, append([]string{s.Queue}, flags...)...)
	if got.code != 0 {
		s.Errorf("exit code %d", got.code)
	}
	return got
}

// parse reads what a redrive with --json printed: the IDs of its dead letters, and the summary.
func (s *stand) parse(r commanded) (ids []string, last summary) {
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

// contains wants these messages in a queue, in this order, and takes them.
func (s *stand) contains(queue string, ids ...string) {
	s.Helper()
	must.Equal(s, "in queue "+queue, ids, messageIDs(append(s.Take(queue, len(ids)), s.Drain(queue)...)))
}

func messageIDs(messages []amqp.Delivery) (ids []string) {
	for _, m := range messages {
		ids = append(ids, m.MessageId)
	}
	return ids
}

func sortedIDs(messages []amqp.Delivery) []string {
	return slices.Sorted(slices.Values(messageIDs(messages)))
}

// story checks the failure details of a dead letter.
func (s *stand) story(l amqp.Delivery, want map[string]any) {
	s.Helper()
	for name, value := range want {
		must.Equal(s, name+" in the dead letter of "+l.MessageId, value, l.Headers["x-rabbitonce-"+name])
	}
	for _, name := range []string{"first-seen", "dead-at", "dead-id"} {
		if text, _ := l.Headers["x-rabbitonce-"+name].(string); text == "" {
			s.Errorf("the letter of %s has no %s", l.MessageId, name)
		}
	}
}
