package e2e

import (
	"fmt"
	"testing"

	"rabbitonce/proxy/internal/kit/testkit"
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
			legs, innocent := s.newLegs(), ids("innocent", 8)
			s.publish(innocent[:before]...)
			s.publishLarge(s.queue, mib/2, "fatal")
			s.publish(innocent[before:]...)
			for range limit + 1 {
				arriving := legs.amqp.Barrier(testkit.ToClient, testkit.Contains("fatal fatal"))
				s.start(legs.env, crashEnv()).killAt(arriving)
				s.eventually("the broker notices the crash", func() (bool, error) {
					_, consumers, err := s.client.Depth(s.queue)
					return err == nil && consumers == 0, err
				})
			}
			dropped, err := s.client.Take(s.ctx, s.queue+".dropped", 1)
			s.must(err)
			if s.nothingDropped(); t.Failed() || dropped[0].MessageId != "fatal" {
				t.Fatalf("the broker dropped %s first, want only the fatal message", dropped[0].MessageId)
			}
			s.start(crashEnv())
			s.answered(innocent...)
		})
	}
}
