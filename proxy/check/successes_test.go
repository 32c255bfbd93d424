package check

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"rabbitonce/proxy/internal/kit/configtest"
	"rabbitonce/proxy/internal/kit/must"
)

// checkAnswering checks a service that gives one answer to everything. SERVER in the settings stands for its URL.
func checkAnswering(t *testing.T, status int, body, settings string, o Options) Report {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}))
	defer server.Close()

	settings = strings.ReplaceAll("FORWARD_URL=SERVER "+settings, "SERVER", server.URL)
	cfg := configtest.Load(t, configtest.Env(strings.Fields(settings)...))

	return newReport(checkService(t.Context(), cfg.Queues[0], o))
}

func TestOnly204IsSuggestedAsInformation(t *testing.T) {
	for settings, want := range map[string]bool{
		"":                                true,
		"FORWARD_STATUS_DONE=200-299,409": true,
		"FORWARD_STATUS_DONE=204":         false,
		"FORWARD_STATUS_DONE=201":         false,
		"FORWARD_BATCH=100":               false,
	} {
		report := checkAnswering(t, 404, "", settings, Options{})

		must.Equal(t, "suggested with "+settings, want, strings.Contains(report.String(), "FORWARD_STATUS_DONE=204"))
		must.Equal(t, "warns with "+settings, false, report.Worst > levelInfo)
	}
}

func TestAMadeUpPathMustNotCountAsSuccess(t *testing.T) {
	for _, c := range []struct {
		status   int
		settings string
		warns    bool
	}{
		{200, "", true},
		{200, "FORWARD_STATUS_DONE=204", false},
		{204, "FORWARD_STATUS_DONE=204", true},
		{404, "FORWARD_STATUS_DONE=200-299,404", true},
		{200, "FORWARD_BATCH=100", false},
	} {
		report := checkAnswering(t, c.status, "", c.settings, Options{}).String()
		if strings.Contains(report, "could count as done") != c.warns {
			t.Errorf("%+v:\n%s", c, report)
		}
	}
}

func TestAnUnlistedSuccessOfTheDryRequestNamesTheSetting(t *testing.T) {
	report := checkAnswering(t, 200, "OK", "FORWARD_STATUS_DONE=204", Options{dryRequest: true})

	must.Contain(t, report.String(), "would be unknown", "a status of FORWARD_STATUS_DONE")
}

func TestALookupThatTheWebServerAnswersIsDoubted(t *testing.T) {
	const (
		settings = "FORWARD_ON_UNKNOWN=lookup FORWARD_LOOKUP_URL=SERVER/{id}"
		stock    = "<center><h1>404 Not Found</h1></center>\r\n<hr><center>nginx</center>"
	)

	must.Contain(t, checkAnswering(t, 404, stock, settings, Options{}).String(), "the lookup's 404")
	must.Omit(t, checkAnswering(t, 404, "no such order", settings, Options{}).String(), "the lookup's 404")
}
