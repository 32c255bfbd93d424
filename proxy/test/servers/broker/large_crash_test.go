//go:build e2e

package broker

import (
	"fmt"
	"testing"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/testkit"
)

// Catches: messages that reach the delivery limit together with one whose body gets the process killed at every start.
func TestFatalBodyTakesNoOtherToTheDeliveryLimit(t *testing.T) {
	t.Parallel()
	const limit = 3
	for _, before := range []int{0, 2} {
		t.Run(fmt.Sprint(before, " before it"), func(t *testing.T) {
			t.Parallel()
			d := fixture.NewDeployment(t, nil)
			limitDeliveries(d, limit)
			legs, innocent := d.NewProxies(), fixture.IDs("innocent", 8)
			d.Publish(innocent[:before]...)
			publishLarge(d, d.Queue, fixture.MiB/2, "fatal")
			d.Publish(innocent[before:]...)
			for range limit + 1 {
				arriving := legs.AMQP.Barrier(testkit.ToClient, testkit.Contains("fatal fatal"))
				d.Start(legs.Env, crashEnv()).KillAt(arriving)
				d.Until("the broker notices the crash", func() (bool, error) {
					_, consumers, err := d.Client.Depth(d.Queue)
					return err == nil && consumers == 0, err
				})
			}
			dropped := d.Take(d.Queue+".dropped", 1)
			if nothingDropped(d); t.Failed() || dropped[0].MessageId != "fatal" {
				t.Fatalf("the broker dropped %s first, want only the fatal message", dropped[0].MessageId)
			}
			d.Start(crashEnv())
			d.Answered(innocent...)
		})
	}
}

// crashEnv has the requests of a killed replica sent again, and soon.
func crashEnv() fixture.Env {
	return fixture.RetryPolicy.With(fixture.Env{"FORWARD_TIMEOUT": "4s", "DEDUP_LEASE": "2s"})
}
