//go:build e2e

package deadletters

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
)

// Catches: a filter that redrives too much or too little; remaining dead letters that are reordered or lost; a dry run that redrives.
func TestRedriveSelects(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, nil)
	d.Dead = d.Queue + ".shared"
	d.Must(d.Client.DeclareQuorum(d.Dead, nil))
	reason := func(r string) amqp.Table { return amqp.Table{"x-rabbitonce-reason": r} }
	d.PlantDeadLetters(
		fixture.NewDeadLetter("another", "x", nil), fixture.NewDeadLetter(d.Queue, "a", nil), fixture.NewDeadLetter(d.Queue, "b", reason("unknown-outcome")), fixture.Message("stranger"),
		fixture.NewDeadLetter(d.Queue, "c", reason("max-age")), fixture.NewDeadLetter(d.Queue, "d,1", nil),
		fixture.NewDeadLetter(d.Queue, "e", nil))
	run := func(flags ...string) ([]string, fixture.RedriveSummary) {
		t.Helper()
		got := d.RedriveWith(fixture.Env{"DEADLETTER_QUEUE": "{queue}.shared"}, append([]string{d.Queue, "--json"}, flags...)...)
		if got.Code != 0 {
			t.Errorf("exit code %d", got.Code)
		}
		return d.ParseRedrive(got)
	}
	listed, last := run("--dry-run")
	allButUnknown := []string{"a", "c", "d,1", "e"}
	if diff := cmp.Diff(allButUnknown, listed); diff != "" || last.OtherQueues != 2 || last.UnknownOutcome != 0 {
		t.Errorf("dry run: %+v, letters (-want +got):\n%s", last, diff)
	}
	listed, _ = run("--dry-run", "--reason", "rejected,max-age", "--limit", "3") // the second return of some of them
	must.Equal(t, "dry run with a limit", []string{"a", "c", "d,1"}, listed)
	d.WantReady(d.Queue, 0)
	missed := d.RedriveWith(fixture.Env{"DEADLETTER_QUEUE": "{queue}.shared"}, d.Queue, "--id", `d\,1,b`, "--id", "x")
	if missed.Code != 1 || !strings.Contains(missed.Out, "not found: x\n") {
		t.Errorf("an ID that is another queue's: exit code %d", missed.Code)
	}
	must.Contain(t, missed.Out, "unknown outcome: 1;")
	wantQueueHolds(d, d.Queue, "b", "d,1")
	run("--reason", "max-age,conflict")
	wantQueueHolds(d, d.Queue, "c")
	if _, last = run("--limit", "1"); last.PutBack != 1 {
		t.Errorf("%d put back with a limit of 1", last.PutBack)
	}
	if _, last = run(); last.PutBack != 1 || last.OtherQueues != 2 {
		t.Errorf("what is left: %+v", last)
	}
	must.Equal(t, "put back at the end", []string{"a", "e"}, fixture.SortedIDs(d.Drain(d.Queue)))
	must.Equal(t, "left", []string{"stranger", "x"}, fixture.SortedIDs(d.Drain(d.Dead)))
}

// Catches: a dead letter that is deleted along with the named one, or that is also redriven.
func TestRedriveDeletes(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, nil)
	d.PublishDeadLetters("a", "b", "c")
	if got := d.RedriveWith(nil, d.Queue, "--delete"); got.Code != 2 || !strings.Contains(got.Notes, "--id") {
		t.Errorf("without an ID: %+v", got)
	}
	d.Redrive("--id", "b", "--delete", "--dry-run")
	if got := d.Redrive("--id", "b", "--delete"); !strings.Contains(got.Out, "deleted: 1") {
		t.Errorf("%+v", got)
	}
	wantQueueHolds(d, d.Dead, "a", "c")
	d.WantReady(d.Queue, 0)
}
