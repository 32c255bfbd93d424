package dedup

import (
	"fmt"
	"os"
	"testing"

	"go.uber.org/goleak"
)

// afterAllTests are the checks and stops of the servers that tests share.
var afterAllTests []func() error

func TestMain(m *testing.M) {
	const library = "github.com/redis/go-redis/v9"
	goleak.VerifyTestMain(
		withSharedServers{m},
		// Two goroutines of the library end by themselves after its client is
		// closed, but sleep for up to a second first.
		goleak.IgnoreAnyFunction(library+"/internal/pool.(*ConnPool).tryDial"),
		goleak.IgnoreAnyFunction(library+".(*clusterStateHolder).LazyReload.func1"),
	)
}

// withSharedServers runs the tests, and then afterAllTests.
type withSharedServers struct{ tests *testing.M }

func (w withSharedServers) Run() int {
	code := w.tests.Run()

	for _, finish := range afterAllTests {
		if err := finish(); err != nil {
			fmt.Fprintln(os.Stderr, "FAIL: after all tests:", err)
			code = 1
		}
	}
	return code
}
