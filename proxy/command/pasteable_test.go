package command

import (
	"slices"
	"testing"

	"rabbitonce/proxy/internal/base/remedy"
	"rabbitonce/proxy/internal/dev/kit/must"
)

func TestEveryCommandThatNeedsSettingsGetsTheSettingsFile(t *testing.T) {
	neverSuggested := []string{"run", "verify", "config", "wait", "healthcheck", "completion", "version"}

	for _, c := range Commands() {
		line := "rabbitonce " + c.Name
		must.Equal(t, line, !slices.Contains(neverSuggested, c.Name), remedy.WithEnvFile(line, "shop.env") != line)
	}
}
