//go:build e2e

package e2e

import (
	"net/http"
	"slices"
	"testing"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// suspend stops a quorum queue: it takes messages and confirms none, as one without a majority does.
func (s *stand) suspend(queue string) {
	s.Helper()
	s.ctl("eval", "sys:suspend('%2F_"+queue+"').")
}

func (s *stand) resume(queue string) {
	s.Helper()
	s.ctl("eval", "sys:resume('%2F_"+queue+"').")
}

// Catches: one dead-letter queue that does not confirm stopping the dead letters of another queue, dead letters lost or
// acked without a confirm.
func stuckDeadLetterQueue(t *testing.T, broker *testkit.Broker) {
	s := newStandOn(t, broker, shared.Redis, fixture.Always(testkit.Action{Status: http.StatusBadRequest}))
	other := s.Queue + ".other"
	s.Declare(other)
	s.redeclare(s.Dead, s.Client.DeclareQuorum, nil) // only a quorum queue can be suspended so
	s.Declare(other + ".dead")
	replica := s.start(env{"QUEUES": s.Queue + "," + other})
	s.Publish("first") // the queues are seen
	s.DeadLetter("first", "rejected")
	s.suspend(s.Dead)
	stuck := fixture.IDs("stuck", 10)
	s.Publish(stuck...)
	s.PostsBegun(11)
	good := fixture.IDs("good", 20)
	for _, id := range good {
		s.Must(s.Client.PublishTo(s.Ctx, other, fixture.Message(id)))
	}
	s.Take(other+".dead", len(good))
	replica.WaitMissing("no confirm from the broker")
	if _, unacknowledged, err := s.Counts(); err != nil || unacknowledged != len(stuck) {
		t.Errorf("%d unacknowledged, %v; want %d: their letters are not confirmed", unacknowledged, err, len(stuck))
	}
	replica.Terminate()
	s.resume(s.Dead)
	s.start(env{"QUEUES": s.Queue})
	s.Emptied()
	dead := sortedIDs(s.DeadLetters(len(stuck)))
	for _, id := range stuck {
		if s.Posts(id, 1); !slices.Contains(dead, id) {
			t.Errorf("no letter of %s", id)
		}
	}
	s.Settled()
}

// messageTooLarge lowers the broker's limit for all clients. Catches: a message over it lost, or sent again in a hot loop, or holding up other dead letters.
func messageTooLarge(t *testing.T, broker *testkit.Broker) {
	s := newStandOn(t, broker, shared.Redis, fixture.Always(testkit.Action{Status: http.StatusBadRequest}))
	large := fixture.Message("large")
	large.Body = noise("large", 20_000)
	s.Must(s.Client.PublishTo(s.Ctx, s.Queue, large))
	s.largestMessage(10000)
	replica := s.start()
	replica.WaitMissing("raise max_message_size")
	replica.WaitMissing("20000 bytes")
	s.Publish("small")
	s.DeadLetter("small", "rejected")
	s.largestMessage(128 * mib)
	letters := s.DeadLetters(1)
	if len(letters) != 1 || len(letters[0].Body) != len(large.Body) {
		t.Errorf("%d letters", len(letters))
	}
	s.Settled()
	s.Posts("large", 1)
}
