//go:build e2e

package e2e

import (
	"errors"
	"flag"
	"testing"

	"go.uber.org/goleak"

	// The program under test is built by TestMain, out of sight of go test's cache: without this import a result from before a change to the program
	// would count as a result of today.
	_ "rabbitonce/proxy"
	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// shared is what all tests of the process use: set by TestMain, read by stands.
var shared testkit.Servers

// roomyLog makes the shared broker's write-ahead log hold all that the tests publish, about 1 GB. A full log is flushed, which
// takes seconds with the queues of hundreds of tests, and no quorum queue can be declared meanwhile
// (https://github.com/rabbitmq/ra/blob/main/src/ra_log.erl, init). A test that needed a new wait queue just then would find its
// message retried in the process, and doubled by the late copy.
const roomyLog = "raft.wal_max_size_bytes = 4000000000"

func TestMain(m *testing.M) {
	// Nearly all of a test's time is waiting for a lease, a deadline or an outage. A -parallel on the command line wins.
	if err := flag.Set("test.parallel", "6"); err != nil {
		panic(err)
	}
	goleak.VerifyTestMain(shared.Around(m, testkit.ServersOptions{
		Broker: testkit.BrokerOptions{Management: true, Config: []string{roomyLog, "management_agent.disable_metrics_collector = true"}},
		Race:   testkit.RaceEnabled, AlsoPlain: true, After: func() error { return errors.Join(fixture.CheckLeftovers(shared), databases.Close()) },
	}))
}
