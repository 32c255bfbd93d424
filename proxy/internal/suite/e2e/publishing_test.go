package e2e

import (
	"net/http"
	"testing"

	"rabbitonce/proxy/internal/kit/testkit"
)

// suspend stops a quorum queue: it takes messages and confirms none, as one without a majority does.
func (s *stand) suspend(queue string) {
	s.t.Helper()
	s.ctl("eval", "sys:suspend('%2F_"+queue+"').")
}

func (s *stand) resume(queue string) {
	s.t.Helper()
	s.ctl("eval", "sys:resume('%2F_"+queue+"').")
}

// Catches: one dead-letter queue that does not confirm stopping the dead letters of another queue, dead letters lost or
// acked without a confirm.
func stuckDeadLetterQueue(t *testing.T, broker *testkit.Broker) {
	s := newStandOn(t, broker, shared.Redis, func(testkit.Received) testkit.Action { return testkit.Action{Status: http.StatusBadRequest} })
	other := s.queue + ".other"
	s.declare(other)
	s.must(s.client.Delete(s.dead)) // only a quorum queue can be suspended so
	s.must(s.client.DeclareQuorum(s.dead, nil))
	s.declare(other + ".dead")
	replica := s.start(env{"QUEUES": s.queue + "," + other})
	s.publish("first") // the queues are seen
	s.letter("first", "rejected")
	s.suspend(s.dead)
	stuck := ids("stuck", 10)
	s.publish(stuck...)
	s.underWay(11)
	good := ids("good", 20)
	for _, id := range good {
		s.must(s.client.PublishTo(s.ctx, other, message(id)))
	}
	_, err := s.client.Take(s.ctx, other+".dead", len(good))
	s.must(err)
	replica.waitMissing("no confirm from the broker")
	if _, unacknowledged, err := s.counts(); err != nil || unacknowledged != len(stuck) {
		t.Errorf("%d unacknowledged, %v; want %d: their letters are not confirmed", unacknowledged, err, len(stuck))
	}
	replica.term()
	s.resume(s.dead)
	s.start(env{"QUEUES": s.queue})
	s.emptied()
	seen := map[string]bool{}
	for _, l := range s.letters(len(stuck)) {
		seen[l.MessageId] = true
	}
	for _, id := range stuck {
		if s.posts(id, 1); !seen[id] {
			t.Errorf("no letter of %s", id)
		}
	}
	s.settled()
}

// messageTooLarge lowers the broker's limit for all clients. Catches: a message over it lost, or sent again in a hot loop, or holding up other dead letters.
func messageTooLarge(t *testing.T, broker *testkit.Broker) {
	s := newStandOn(t, broker, shared.Redis, func(testkit.Received) testkit.Action { return testkit.Action{Status: http.StatusBadRequest} })
	limit := func(bytes string) {
		_, err := broker.Ctl(s.ctx, "eval", "application:set_env(rabbit, max_message_size, "+bytes+"), persistent_term:put(max_message_size, "+bytes+").")
		s.must(err)
	}
	large := message("large")
	large.Body = noise("large", 20_000)
	s.must(s.client.PublishTo(s.ctx, s.queue, large))
	limit("10000")
	replica := s.start()
	replica.waitMissing("raise max_message_size")
	replica.waitMissing("20000 bytes")
	s.publish("small")
	s.letter("small", "rejected")
	limit("134217728")
	letters := s.letters(1)
	if len(letters) != 1 || len(letters[0].Body) != len(large.Body) {
		t.Errorf("%d letters", len(letters))
	}
	s.settled()
	s.posts("large", 1)
}
