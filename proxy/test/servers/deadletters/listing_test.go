//go:build e2e

package deadletters

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/doctest"
	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// newPolicyDeployment has dead letters in a queue that is declared as rabbitonce declares it, under a policy that drops a message at its
// third return.
func newPolicyDeployment(t *testing.T, letters []string) *fixture.Deployment {
	d := fixture.NewDeployment(t, nil)
	arguments := amqp.Table{}
	if d.HasDefaultLimit() {
		arguments["x-delivery-limit"] = int64(-1)
	}
	d.Must(d.Client.Delete(d.Dead))
	d.SetPolicy(d.Dead, map[string]any{"delivery-limit": 2})
	d.Must(d.Client.DeclareQuorum(d.Dead, arguments))
	d.PublishDeadLetters(letters...)
	return d
}

// wantDeadLetters wants exactly these dead letters, and takes them.
func wantDeadLetters(d *fixture.Deployment, all []string) {
	d.Helper()
	var ready, consumers int
	d.Until("no reader is left", func() (_ bool, err error) {
		ready, consumers, err = d.Client.Depth(d.Dead)
		return consumers == 0 && ready > 0, err
	})
	if ready != len(all) {
		d.Fatalf("%d dead letters, want %d", ready, len(all))
	}
	must.Equal(d, "dead letters", slices.Sorted(slices.Values(all)), fixture.SortedIDs(d.Take(d.Dead, ready)))
}

// Catches: acks of moved dead letters that the closing channel drops. A delivery limit of 2 would hide that, by dropping the originals.
func TestListingsLeaveNoCopies(t *testing.T) {
	t.Parallel()
	d, all := fixture.NewDeployment(t, nil), fixture.IDs("a", 200)
	d.PublishDeadLetters(all...)
	for range 9 {
		d.Redrive("--dry-run")
	}
	for range 3 {
		d.Redrive("--dry-run", "--limit", "120")
	}
	wantDeadLetters(d, all)
}

// Catches: a return too many; an order that a listing changes.
func TestListingsKeepAllInOrder(t *testing.T) {
	t.Parallel()
	all := fixture.IDs("a", 200)
	d := newPolicyDeployment(t, all)
	for run := range 7 {
		listed, last := d.ParseRedrive(d.Redrive("--dry-run", "--json"))
		if diff := cmp.Diff(all, listed); diff != "" {
			t.Fatalf("listing %d has %d dead letters (-want +got):\n%.500s", run+1, len(listed), diff)
		}
		if last.MovedToEnd > 0 && !d.CountsReturns() {
			t.Errorf("listing %d moved %d dead letters, which a nack returns for free", run+1, last.MovedToEnd)
		}
		all = append(all, fmt.Sprint("later-", run)) // returned less often than the others
		d.PublishDeadLetters(all[len(all)-1])
	}
	wantQueueHolds(d, d.Dead, all...)
}

// Catches: listings that return each other's dead letters unseen, or both move the same.
func TestListingsAtOnceLoseNothing(t *testing.T) {
	t.Parallel()
	all := fixture.IDs("a", 2000)
	d := newPolicyDeployment(t, all)
	var both sync.WaitGroup
	for _, flags := range [][]string{{"--dry-run"}, {"--reason", "conflict"}} {
		both.Go(func() {
			for range 3 {
				got := d.RedriveWith(nil, append([]string{d.Queue}, flags...)...)
				if got.Code != 0 {
					must.Equal(t, "exit code", 1, got.Code)
					must.Contain(t, got.Notes, "another reader holds")
				}
			}
		})
	}
	both.Wait()
	wantDeadLetters(d, all)
}

// Catches: advice that deletes a message which the service never saw, because it has the ID of one that it did see.
func TestAdvisedDeletionSparesOtherBodies(t *testing.T) {
	t.Parallel()
	d := newPolicyDeployment(t, nil)
	d.Service.Behave(fixture.Always(testkit.Action{Close: true}))
	r := d.Start()
	d.Publish("x")
	r.WaitMetric(`rabbitonce_dead_letters_total{queue="{queue}",reason="unknown-outcome"}`, 1)
	for _, body := range []string{"second", "third"} {
		other := fixture.Message("x")
		other.Body = []byte(body)
		d.Must(d.Client.PublishTo(d.Ctx, d.Queue, other))
	}
	r.WaitMetric(`rabbitonce_dead_letters_total{queue="{queue}",reason="conflict"}`, 2)
	r.Terminate()

	refused := d.RedriveWith(nil, d.Queue, "--id", "x", "--delete")
	if refused.Code != 2 || !strings.Contains(refused.Out, "deleted: 0") || !strings.Contains(refused.Notes, "different events") {
		t.Fatalf("without a choice: exit code %d", refused.Code)
	}
	advised := regexp.MustCompile("`([^`]*dead-letters done[^`]*)`").FindStringSubmatch(d.RunCommand(nil, "inspect", d.Queue, "x").Out)
	if advised == nil {
		t.Fatal("inspect does not say how to finish it")
	}
	must.Contain(t, doctest.Read(t, "docs/3-run/dead-letters.md"), strings.NewReplacer(d.Queue, "QUEUE", "--id x", "--id ID").Replace(advised[0]))
	for _, want := range []string{"marked as done: 1", "no dead letter is selected"} { // the second time it must find nothing else
		d.Paste(nil, "echo y | "+advised[1], want)
	}
	const second = "body 16367aacb67a" // the beginning of its SHA-256
	if got := d.RedriveWith(nil, d.Queue, "--id", "x", "--reason", "conflict", "--delete"); got.Code != 2 || !strings.Contains(got.Notes, second) {
		t.Fatalf("two conflicts: exit code %d", got.Code)
	}
	d.Redrive(append(strings.Fields("--"+second), "--id", "x", "--delete")...)
	if left := d.DeadLetters(1)[0]; string(left.Body) != "third" {
		t.Errorf("%q is left", left.Body)
	}
	d.NoDeadLetters()
}
