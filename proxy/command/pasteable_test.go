package command

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"rabbitonce/proxy/internal/base/remedy"
	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/tools/deadletters"
)

func TestEveryCommandThatNeedsSettingsGetsTheSettingsFile(t *testing.T) {
	neverSuggested := []string{"run", "verify", "config", "wait", "healthcheck", "completion", "version"}

	for _, c := range Commands() {
		line := "rabbitonce " + c.Name
		must.Equal(t, line, !slices.Contains(neverSuggested, c.Name), remedy.WithEnvFile(line, "shop.env") != line)
	}
}

func TestNotesGetTheSettingsFile(t *testing.T) {
	var notes strings.Builder
	call := &invocation{envFile: filepath.Join(t.TempDir(), "shop.env"), stderr: &notes}
	must.Succeed(t, os.WriteFile(call.envFile, nil, 0o600))

	(&deadLetterCall{invocation: call}).printWarning(deadletters.DelayedNotice)
	_, _ = fmt.Fprintln(notesWithProgress{call: call}, deadletters.DelayedNotice)

	must.Equal(t, "completed commands", 2, strings.Count(notes.String(), "rabbitonce --env-file "))
}
