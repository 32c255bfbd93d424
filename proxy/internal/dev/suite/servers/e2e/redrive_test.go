//go:build e2e

package e2e

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/must"
)

// summary is the last line of a redrive with --json.
type summary struct {
	MovedToEnd     int `json:"moved_to_end"`
	PutBack        int `json:"put_back"`
	OtherQueues    int `json:"other_queues"`
	UnknownOutcome int `json:"unknown_outcome"`
}

// Catches: a filter that redrives too much or too little; remaining dead letters that are reordered or lost; a dry run that redrives.
func TestRedriveSelects(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	s.Dead = s.Queue + ".shared"
	s.Must(s.Client.DeclareQuorum(s.Dead, nil))
	reason := func(r string) amqp.Table { return amqp.Table{"x-rabbitonce-reason": r} }
	s.Must(s.Client.PublishTo(s.Ctx, s.Dead,
		deadLetter("another", "x", nil), deadLetter(s.Queue, "a", nil), deadLetter(s.Queue, "b", reason("unknown-outcome")), fixture.Message("stranger"),
		deadLetter(s.Queue, "c", reason("max-age")), deadLetter(s.Queue, "d,1", nil), deadLetter(s.Queue, "e", nil)))
	run := func(flags ...string) ([]string, summary) {
		t.Helper()
		got := s.redriveWith(env{"DEADLETTER_QUEUE": "{queue}.shared"}, append([]string{s.Queue, "--json"}, flags...)...)
		if got.code != 0 {
			t.Errorf("exit code %d", got.code)
		}
		return s.parse(got)
	}
	listed, last := run("--dry-run")
	if diff := cmp.Diff([]string{"a", "b", "c", "d,1", "e"}, listed); diff != "" || last.OtherQueues != 2 || last.UnknownOutcome != 1 {
		t.Errorf("dry run: %+v, letters (-want +got):\n%s", last, diff)
	}
	listed, _ = run("--dry-run", "--reason", "rejected,max-age", "--limit", "3") // the second return of some of them
	must.Equal(t, "dry run with a limit", []string{"a", "c", "d,1"}, listed)
	s.WantReady(s.Queue, 0)
	missed := s.redriveWith(env{"DEADLETTER_QUEUE": "{queue}.shared"}, s.Queue, "--id", `d\,1,b`, "--id", "x")
	if missed.code != 1 || !strings.Contains(missed.out, "not found: x\n") {
		t.Errorf("an ID that is another queue's: exit code %d", missed.code)
	}
	s.contains(s.Queue, "b", "d,1")
	run("--reason", "max-age,conflict")
	s.contains(s.Queue, "c")
	if _, last = run("--limit", "1"); last.PutBack != 1 {
		t.Errorf("%d put back with a limit of 1", last.PutBack)
	}
	if _, last = run(); last.PutBack != 1 || last.OtherQueues != 2 {
		t.Errorf("what is left: %+v", last)
	}
	must.Equal(t, "put back at the end", []string{"a", "e"}, sortedIDs(s.Drain(s.Queue)))
	must.Equal(t, "left", []string{"stranger", "x"}, sortedIDs(s.Drain(s.Dead)))
}

// Catches: a dead letter that is deleted along with the named one, or that is also redriven.
func TestRedriveDeletes(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	s.publishLetters("a", "b", "c")
	if got := s.redriveWith(nil, s.Queue, "--delete"); got.code != 2 || !strings.Contains(got.notes, "--id") {
		t.Errorf("without an ID: %+v", got)
	}
	s.redrive("--id", "b", "--delete", "--dry-run")
	if got := s.redrive("--id", "b", "--delete"); !strings.Contains(got.out, "deleted: 1") {
		t.Errorf("%+v", got)
	}
	s.contains(s.Dead, "a", "c")
	s.WantReady(s.Queue, 0)
}
