package process

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"rabbitonce/proxy/internal/dev/kit/must"
)

func TestOnlyLastingFailuresOfCleaningAreLogged(t *testing.T) {
	var log strings.Builder
	report, denied := logCleaning(slog.New(slog.NewTextHandler(&log, nil))), errors.New("denied")
	for _, err := range []error{denied, denied, nil, denied, denied} {
		report(err)
	}
	must.Equal(t, "the log after short outages", "", log.String())
	for range 61 {
		report(denied)
	}
	must.Equal(t, "warnings in 63 minutes", 2, strings.Count(log.String(), "error=denied"))
}
