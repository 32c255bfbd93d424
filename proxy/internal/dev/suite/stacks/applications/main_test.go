//go:build stacks

package applications

import (
	"testing"

	"go.uber.org/goleak"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// These tests need neither the plugins nor the users that fixture.Main would set up.
func TestMain(m *testing.M) {
	goleak.VerifyTestMain(fixture.Shared.Around(m, testkit.ServersOptions{}))
}
