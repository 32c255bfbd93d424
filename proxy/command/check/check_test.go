package check

import (
	"io/fs"
	"slices"
	"strings"
	"testing"

	"rabbitonce/proxy/config"
)

func TestUnreadableFileReplacesMissingSettings(t *testing.T) {
	_, problems := config.Parse([]string{"SHUTDOWN_GRACE=1ms"})
	got := blameEnvFile(problems, fs.ErrPermission)
	if len(got) != 2 || !strings.Contains(got[0], "permission denied") || !strings.Contains(got[1], "SHUTDOWN_GRACE") {
		t.Errorf("%q", got)
	}
	if got := blameEnvFile(problems, nil); !slices.Equal(got, append([]string{config.NoSettings}, config.Texts(problems)...)) {
		t.Errorf("with a readable file: %q", got)
	}

	_, problems = config.Parse([]string{"QUEUES=orders"})
	if got := blameEnvFile(problems, nil); !slices.Equal(got, config.Texts(problems)) {
		t.Errorf("with one required setting: %q", got)
	}
}
