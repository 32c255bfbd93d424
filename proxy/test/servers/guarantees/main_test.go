//go:build servers

package guarantees

import (
	"flag"
	"testing"
	"time"

	"go.uber.org/goleak"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/testkit"
)

var shared testkit.Servers

func TestMain(m *testing.M) {
	// The tests mostly wait for a takeover. A -parallel on the command line wins.
	if err := flag.Set("test.parallel", "16"); err != nil {
		panic(err)
	}
	goleak.VerifyTestMain(shared.Around(m, testkit.ServersOptions{
		Broker: testkit.BrokerOptions{Args: []string{"-rabbit quorum_tick_interval 5000"}}, // the broker's default
		Redis:  testkit.RedisOptions{Args: testkit.SyncsEverySecond()},
		Race:   testkit.RaceEnabled, After: func() error { return fixture.CheckLeftovers(shared) },
	}))
}

// requestTimeout decides how long a takeover waits. It is well above the lease, so that a takeover at the end of the lease can be
// told from one after the request's deadline.
const requestTimeout = 15 * time.Second

// takeover shortens what a takeover waits for, and keeps the waiting delivery out of the wait queues.
var takeover = fixture.Env{"FORWARD_TIMEOUT": requestTimeout.String(), "DEDUP_LEASE": "10s", "RETRY_HOLD": "5m"}

// single lets a replica hold one delivery, so that the next one goes to another replica.
var single = fixture.Env{"PREFETCH": "1", "FORWARD_CONCURRENCY": "1"}

// underBothPolicies runs a test in parallel under the default policy and under retry.
func underBothPolicies(t *testing.T, test func(t *testing.T, policy fixture.Env)) {
	t.Parallel()

	for name, policy := range map[string]fixture.Env{"default": nil, "retry": fixture.RetryPolicy} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, policy)
		})
	}
}
