//go:build e2e

package e2e

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/internal/dev/kit/doctest"
	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// newPolicyStand has dead letters in a queue that is declared as rabbitonce declares it, under a policy that drops a message at its
// third return.
func newPolicyStand(t *testing.T, letters []string) *stand {
	s := newStand(t, nil)
	arguments := amqp.Table{}
	if s.hasDefaultLimit() {
		arguments["x-delivery-limit"] = int64(-1)
	}
	s.Must(s.Client.Delete(s.Dead))
	s.setPolicy(s.Dead, map[string]any{"delivery-limit": 2})
	s.Must(s.Client.DeclareQuorum(s.Dead, arguments))
	s.publishLetters(letters...)
	return s
}

// lettersAreInAnyOrder wants exactly these dead letters, and takes them.
func (s *stand) lettersAreInAnyOrder(all []string) {
	s.Helper()
	var ready, consumers int
	s.Until("no reader is left", func() (_ bool, err error) {
		ready, consumers, err = s.Client.Depth(s.Dead)
		return consumers == 0 && ready > 0, err
	})
	if ready != len(all) {
		s.Fatalf("%d dead letters, want %d", ready, len(all))
	}
	must.Equal(s, "dead letters", slices.Sorted(slices.Values(all)), sortedIDs(s.Take(s.Dead, ready)))
}

// Catches: acks of moved dead letters that the closing channel drops. A delivery limit of 2 would hide that, by dropping the originals.
func TestNoLossOrCopyInListings(t *testing.T) {
	t.Parallel()
	s, all := newStand(t, nil), fixture.IDs("a", 200)
	s.publishLetters(all...)
	for range 9 {
		s.redrive("--dry-run")
	}
	for range 3 {
		s.redrive("--dry-run", "--limit", "120")
	}
	s.lettersAreInAnyOrder(all)
}

// Catches: a return too many; an order that a listing changes.
func TestNoLossInListings(t *testing.T) {
	t.Parallel()
	all := fixture.IDs("a", 200)
	s := newPolicyStand(t, all)
	for run := range 7 {
		listed, last := s.parse(s.redrive("--dry-run", "--json"))
		if diff := cmp.Diff(all, listed); diff != "" {
			t.Fatalf("listing %d has %d dead letters (-want +got):\n%.500s", run+1, len(listed), diff)
		}
		if last.MovedToEnd > 0 && !s.countsReturns() {
			t.Errorf("listing %d moved %d dead letters, which a nack returns for free", run+1, last.MovedToEnd)
		}
		all = append(all, fmt.Sprint("later-", run)) // returned less often than the others
		s.publishLetters(all[len(all)-1])
	}
	s.contains(s.Dead, all...)
}

// Catches: listings that return each other's dead letters unseen, or both move the same.
func TestNoLossInListingsAtOnce(t *testing.T) {
	t.Parallel()
	all := fixture.IDs("a", 2000)
	s := newPolicyStand(t, all)
	var both sync.WaitGroup
	for _, flags := range [][]string{{"--dry-run"}, {"--reason", "conflict"}} {
		both.Go(func() {
			for range 3 {
				got := s.redriveWith(nil, append([]string{s.Queue}, flags...)...)
				if got.code != 0 {
					must.Equal(t, "exit code", 1, got.code)
					must.Contain(t, got.notes, "another reader holds")
				}
			}
		})
	}
	both.Wait()
	s.lettersAreInAnyOrder(all)
}

// Catches: advice that deletes a message which the service never saw, because it has the ID of one that it did see.
func TestNoLossInAdvisedDeletion(t *testing.T) {
	t.Parallel()
	s := newPolicyStand(t, nil)
	s.Service.Behave(fixture.Always(testkit.Action{Close: true}))
	settings := env{"FORWARD_ON_UNKNOWN": "deadletter"}
	r := s.start(settings)
	s.Publish("x")
	r.WaitMetric(`rabbitonce_dead_letters_total{queue="{queue}",reason="unknown-outcome"}`, 1)
	for _, body := range []string{"second", "third"} {
		other := fixture.Message("x")
		other.Body = []byte(body)
		s.Must(s.Client.PublishTo(s.Ctx, s.Queue, other))
	}
	r.WaitMetric(`rabbitonce_dead_letters_total{queue="{queue}",reason="conflict"}`, 2)
	r.Terminate()

	refused := s.redriveWith(nil, s.Queue, "--id", "x", "--delete")
	if refused.code != 2 || !strings.Contains(refused.out, "deleted: 0") || !strings.Contains(refused.notes, "different bodies") {
		t.Fatalf("without a choice: exit code %d", refused.code)
	}
	advised := regexp.MustCompile("`([^`]*--delete[^`]*)`").FindStringSubmatch(s.run(settings, "inspect", s.Queue, "x").out)
	if advised == nil {
		t.Fatal("inspect advises no deletion")
	}
	must.Contain(t, doctest.Read(t, "docs/dead-letters.md"), strings.NewReplacer(s.Queue, "QUEUE", "--id x", "--id ID").Replace(advised[0]))
	for _, want := range []string{"deleted: 1 (unknown-outcome 1)", "not found: x"} { // the second time it must find nothing else
		s.paste(nil, advised[1], want)
	}
	const second = "--body 16367aacb67a" // the beginning of its SHA-256
	if got := s.redriveWith(nil, s.Queue, "--id", "x", "--reason", "conflict", "--delete"); got.code != 2 || !strings.Contains(got.notes, second) {
		t.Fatalf("two conflicts: exit code %d", got.code)
	}
	s.redrive(append(strings.Fields(second), "--id", "x", "--delete")...)
	if left := s.DeadLetters(1)[0]; string(left.Body) != "third" {
		t.Errorf("%q is left", left.Body)
	}
	s.NoDeadLetters()
}
