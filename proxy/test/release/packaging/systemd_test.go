//go:build release

package packaging

import (
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/config/envfile"
	"rabbitonce/proxy/test/kit/configtest"
	"rabbitonce/proxy/test/kit/doctest"
	"rabbitonce/proxy/test/kit/must"
)

// TestUnitNeedsOnlyItsEnvironmentFile: older systemd, such as 249 of Ubuntu 22.04, drops a line with a specifier that it lacks.
func TestUnitNeedsOnlyItsEnvironmentFile(t *testing.T) {
	unit := doctest.Read(t, "docs/examples/systemd/rabbitonce.service")
	must.Omit(t, unit, "%")
	content := []byte(doctest.Read(t, "docs/examples/systemd/environment"))
	file, err := envfile.Read(content, nil)
	must.Succeed(t, err)
	must.Equal(t, "what systemd reads", file.Variables, envfile.AsSystemd(content))
	warnings := file.Warnings
	cfg := configtest.Load(t, file.Variables)
	if len(warnings)+len(cfg.Warnings) > 0 {
		t.Errorf("the sample settings cause warnings: %q %q", warnings, cfg.Warnings)
	}
	if !strings.Contains(unit, "\nTimeoutStopSec=70\n") || cfg.ShutdownGrace >= 70*time.Second {
		t.Errorf("systemd would kill the process within SHUTDOWN_GRACE=%v", cfg.ShutdownGrace)
	}
}
