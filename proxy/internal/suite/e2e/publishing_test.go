package e2e

import (
	"net/http"
	"testing"

	"rabbitonce/proxy/internal/kit/fixture"
	"rabbitonce/proxy/internal/kit/testkit"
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
	s := newStandOn(t, broker, shared.Redis, func(testkit.Received) testkit.Action { return testkit.Action{Status: http.StatusBadRequest} })
	other := s.Queue + ".other"
	s.Declare(other)
	s.Must(s.Client.Delete(s.Dead)) // only a quorum queue can be suspended so
	s.Must(s.Client.DeclareQuorum(s.Dead, nil))
	s.Declare(other + ".dead")
	replica := s.start(env{"QUEUES": s.Queue + "," + other})
	s.Publish("first") // the queues are seen
	s.DeadLetter("first", "rejected")
	s.suspend(s.Dead)
	stuck := fixture.IDs("stuck", 10)
	s.Publish(stuck...)
	s.InFlight(11)
	good := fixture.IDs("good", 20)
	for _, id := range good {
		s.Must(s.Client.PublishTo(s.Ctx, other, fixture.Message(id)))
	}
	_, err := s.Client.Take(s.Ctx, other+".dead", len(good))
	s.Must(err)
	replica.WaitMissing("no confirm from the broker")
	if _, unacknowledged, err := s.Counts(); err != nil || unacknowledged != len(stuck) {
		t.Errorf("%d unacknowledged, %v; want %d: their letters are not confirmed", unacknowledged, err, len(stuck))
	}
	replica.Terminate()
	s.resume(s.Dead)
	s.start(env{"QUEUES": s.Queue})
	s.Emptied()
	seen := map[string]bool{}
	for _, l := range s.DeadLetters(len(stuck)) {
		seen[l.MessageId] = true
	}
	for _, id := range stuck {
		if s.Posts(id, 1); !seen[id] {
			t.Errorf("no letter of %s", id)
		}
	}
	s.Settled()
}

// messageTooLarge lowers the broker's limit for all clients. Catches: a message over it lost, or sent again in a hot loop, or holding up other dead letters.
func messageTooLarge(t *testing.T, broker *testkit.Broker) {
	s := newStandOn(t, broker, shared.Redis, func(testkit.Received) testkit.Action { return testkit.Action{Status: http.StatusBadRequest} })
	limit := func(bytes string) {
		_, err := broker.Ctl(s.Ctx, "eval", "application:set_env(rabbit, max_message_size, "+bytes+"), persistent_term:put(max_message_size, "+bytes+").")
		s.Must(err)
	}
	large := fixture.Message("large")
	large.Body = noise("large", 20_000)
	s.Must(s.Client.PublishTo(s.Ctx, s.Queue, large))
	limit("10000")
	replica := s.start()
	replica.WaitMissing("raise max_message_size")
	replica.WaitMissing("20000 bytes")
	s.Publish("small")
	s.DeadLetter("small", "rejected")
	limit("134217728")
	letters := s.DeadLetters(1)
	if len(letters) != 1 || len(letters[0].Body) != len(large.Body) {
		t.Errorf("%d letters", len(letters))
	}
	s.Settled()
	s.Posts("large", 1)
}
