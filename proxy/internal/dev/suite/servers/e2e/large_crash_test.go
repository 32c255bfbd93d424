//go:build e2e

package e2e

import (
	"fmt"
	"testing"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// Catches: messages that reach the delivery limit together with one whose body gets the process killed at every start.
func TestFatalBodyTakesNoOtherToTheDeliveryLimit(t *testing.T) {
	t.Parallel()
	const limit = 3
	for _, before := range []int{0, 2} {
		t.Run(fmt.Sprint(before, " before it"), func(t *testing.T) {
			t.Parallel()
			s := newStand(t, nil)
			s.byArgument(limit)
			legs, innocent := s.NewProxies(), fixture.IDs("innocent", 8)
			s.Publish(innocent[:before]...)
			s.publishLarge(s.Queue, mib/2, "fatal")
			s.Publish(innocent[before:]...)
			for range limit + 1 {
				arriving := legs.AMQP.Barrier(testkit.ToClient, testkit.Contains("fatal fatal"))
				s.start(legs.Env, crashEnv()).KillAt(arriving)
				s.Until("the broker notices the crash", func() (bool, error) {
					_, consumers, err := s.Client.Depth(s.Queue)
					return err == nil && consumers == 0, err
				})
			}
			dropped := s.Take(s.Queue+".dropped", 1)
			if s.nothingDropped(); t.Failed() || dropped[0].MessageId != "fatal" {
				t.Fatalf("the broker dropped %s first, want only the fatal message", dropped[0].MessageId)
			}
			s.start(crashEnv())
			s.Answered(innocent...)
		})
	}
}

// crashEnv shortens what a takeover waits for.
func crashEnv() env { return env{"FORWARD_TIMEOUT": "4s", "DEDUP_LEASE": "2s"} }
