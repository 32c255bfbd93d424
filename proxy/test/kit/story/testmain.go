package story

import (
	"runtime"
	"testing"

	"go.uber.org/goleak"
)

// ballastSize makes garbage collections rarer. Nothing writes to the ballast, so it takes no memory itself. A memory limit
// cannot serve here, because the replicas would size their room for messages by it.
const ballastSize = 256 << 20

// Main is the TestMain of a package of stories. It fails if the tests leave a goroutine behind.
func Main(m *testing.M) {
	ballast := make([]byte, ballastSize)
	defer runtime.KeepAlive(ballast)

	goleak.VerifyTestMain(m)
}
