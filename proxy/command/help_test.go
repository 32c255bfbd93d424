package command

import (
	"io"
	"regexp"
	"strings"
	"testing"

	"rabbitonce/proxy/internal/dev/kit/configtest"
	"rabbitonce/proxy/internal/dev/kit/must"
)

func TestHelpHasTheSettingsOfAFirstStart(t *testing.T) {
	var help strings.Builder
	must.Equal(t, "exit code", ExitOK, Execute(t.Context(), "test", []string{"--help"}, nil, &help, io.Discard))

	settings := regexp.MustCompile(`\b[A-Z_]+=\S+`).FindAllString(introduction, -1)
	cfg := configtest.Load(t, settings)

	must.Equal(t, "warnings", 0, len(cfg.Warnings))
	must.Contain(t, help.String(), settings...)
	must.Contain(t, help.String(), "rabbitonce check --env-file", "usage: rabbitonce")
}

func TestConfigListsTheCommonSettingsFirst(t *testing.T) {
	var listing strings.Builder
	must.Equal(t, "exit code", ExitOK, Execute(t.Context(), "test", []string{"config"}, nil, &listing, io.Discard))

	first, rest, _ := strings.Cut(listing.String(), "\n# ")
	must.Contain(t, first, "# The settings that most users need\n\nRABBITMQ_URL ", "\nFORWARD_URL ", "\nDEDUP_ID_FROM ")
	must.Contain(t, rest, "\n# Traces\n\nOTEL_")
}
