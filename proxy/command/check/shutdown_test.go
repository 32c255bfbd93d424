package check

import (
	"strings"
	"testing"

	"rabbitonce/proxy/test/kit/configtest"
	"rabbitonce/proxy/test/kit/must"
)

func TestCheckSaysHowLongTheSupervisorMustWaitForADerivedGrace(t *testing.T) {
	for settings, want := range map[string]string{
		"":                     "wait at least 70s",
		"FORWARD_TIMEOUT=2m":   "wait at least 130s",
		"FORWARD_TIMEOUT=20s":  "",
		"SHUTDOWN_GRACE=2m30s": "",
	} {
		cfg := configtest.Load(t, configtest.Env(strings.Fields(settings)...))
		report := newReport(checkConfig(cfg, nil))

		must.Equal(t, "a warning with "+settings, false, report.Worst >= levelWarn)
		must.Equal(t, "a line with "+settings, want != "", strings.Contains(report.String(), "supervisor"))
		must.Contain(t, report.String(), want)
	}
}
