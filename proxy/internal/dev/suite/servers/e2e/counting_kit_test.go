//go:build e2e

package e2e

import (
	"encoding/json"
	"net/http"
	"strconv"

	amqp "github.com/rabbitmq/amqp091-go"
)

// The tests of this file give the queue a delivery limit that is far below what happens to its messages, and a dead-letter exchange to a queue that
// is watched: what the broker drops would be seen there.

// byArgument and byPolicy are the two ways to set a limit, on a queue that the stand takes from now on. A client cannot see the second.
func (s *stand) byArgument(limit int) {
	s.Helper()
	s.move()
	s.Must(s.Client.DeclareQuorum(s.Queue, amqp.Table{
		"x-delivery-limit": int32(limit), "x-dead-letter-exchange": "", "x-dead-letter-routing-key": s.watch(),
	}))
}

// move gives the stand another queue, not declared yet, with its dead letters.
func (s *stand) move() {
	s.Helper()
	s.Queue += ".limited"
	s.Dead = s.Queue + ".dead"
	s.Declare(s.Dead)
}

// watch declares the queue that gets what the broker drops, and makes the way through a wait queue short.
func (s *stand) watch() string {
	s.Helper()
	watched := s.Queue + ".dropped"
	s.Declare(watched)
	s.setPolicy(s.Queue+".wait.30s", map[string]any{"message-ttl": 1000}) // of argument and policy the lower holds
	return watched
}

// nothingDropped wants no message in the watched queue, and no dead letter of ours.
func (s *stand) nothingDropped() {
	s.Helper()
	for _, d := range s.Drain(s.Queue + ".dropped") {
		s.Errorf("the broker dropped %s: %v", d.MessageId, d.Headers["x-death"])
	}
	s.NoDeadLetters()
}

// setPolicy sets a policy on one queue of the stand, for as long as the test runs.
func (s *stand) setPolicy(queue string, definition map[string]any) {
	s.Helper()
	text, err := json.Marshal(definition)
	s.Must(err)
	s.ctl("set_policy", queue, "^"+queue+"$", string(text), "--apply-to", "queues")
}

// numbered wants the attempts of each ID to be numbered from 1 without a gap, none of unknown outcome, and the last one alone to have succeeded.
func (s *stand) numbered(ids ...string) {
	s.Helper()
	for _, id := range ids {
		entries := s.Service.Journal.ByKey(id)
		for i, e := range entries {
			if e.Attempt != strconv.Itoa(i+1) || e.Unknown || (e.Status == http.StatusOK) != (i == len(entries)-1) {
				s.Errorf("POST %d of %d of %s says attempt %s, unknown %t, and was answered %d", i+1, len(entries), id, e.Attempt, e.Unknown, e.Status)
			}
		}
		if len(entries) == 0 {
			s.Errorf("no POST of %s", id)
		}
	}
}

// countsReturns reports whether a quorum queue of the broker counts explicitly requeued messages: up to 4.2.
func (s *stand) countsReturns() bool { return brokerVersion(s.T) < 403 }
