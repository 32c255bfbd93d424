package scripted

import (
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// skipIfShort is for a test that computes for several seconds, mostly because hours of virtual time pass.
func skipIfShort(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("it computes for long: make test FULL=1 runs it")
	}
}
