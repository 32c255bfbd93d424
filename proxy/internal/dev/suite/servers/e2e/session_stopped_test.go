//go:build e2e

package e2e

import (
	"testing"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// Catches: a process that was stopped past the heartbeat and continues as if its session still lived: its ack would be lost, and its result too; a
// second POST while the claim of the stopped one lives.
func TestStoppedPastTheHeartbeat(t *testing.T) {
	t.Parallel()
	answer := make(chan struct{})
	s := newStand(t, fixture.Always(testkit.Action{Wait: answer}))
	single := env{"PREFETCH": "1", "FORWARD_CONCURRENCY": "1", "DEDUP_LEASE": "5m", "FORWARD_TIMEOUT": "3m", "RETRY_HOLD": "5m"}
	stopped := s.start(single, s.disguised(tuning(defaultFrameMax, 60), tuning(defaultFrameMax, 4)))
	s.Publish("a")
	s.Begun("a", 1)
	other := s.start(single, env{"PREFETCH": "4"}) // the duplicate waits in the process
	other.WaitConsuming()
	stopped.Freeze()
	other.WaitMetric(`rabbitonce_duplicates_total{kind="busy",queue="{queue}"}`, 1) // the broker has taken it back
	close(answer)
	s.AnsweredBy("a", 1)
	s.Must(stopped.Resume())
	stopped.lost()
	other.WaitMetric(`rabbitonce_duplicates_total{kind="done",queue="{queue}"}`, 1)
	stopped.WaitConsuming()
	s.Settled()
	s.Once("a")
	s.NoDeadLetters()
}
