package check

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"rabbitonce/proxy/test/kit/configtest"
	"rabbitonce/proxy/test/kit/must"
)

const inBatches = "FORWARD_BATCH=100 FORWARD_ON_UNKNOWN=retry"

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
		inBatches:                         false,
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
		{200, inBatches, false},
	} {
		report := checkAnswering(t, c.status, "", c.settings, Options{dryRequest: true}).String()
		if strings.Contains(report, "could count as done") != c.warns {
			t.Errorf("%+v:\n%s", c, report)
		}
	}
}

func TestAnUnlistedSuccessOfTheDryRequestNamesTheSetting(t *testing.T) {
	report := checkAnswering(t, 200, "OK", "FORWARD_STATUS_DONE=204", Options{dryRequest: true})

	must.Contain(t, report.String(), "would be unknown", "answer 204 after the commit", "FORWARD_STATUS_DONE=200")
}

func TestALookupThatTheWebServerAnswersIsDoubted(t *testing.T) {
	const (
		settings = "FORWARD_ON_UNKNOWN=lookup FORWARD_LOOKUP_URL=SERVER/{id}"
		stock    = "<center><h1>404 Not Found</h1></center>\r\n<hr><center>nginx</center>"
	)

	must.Contain(t, checkAnswering(t, 404, stock, settings, Options{}).String(), "the lookup's 404")
	must.Omit(t, checkAnswering(t, 404, "no such order", settings, Options{}).String(), "the lookup's 404")
}

func TestAPageThatCoversOnlyTheHandlersNeighboursIsFound(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasSuffix(r.URL.Path, ".php") {
			http.NotFound(w, r)
		}
	}))
	defer server.Close()

	for done, warnings := range map[string]int{"200-299": 1, "204": 0} {
		cfg := configtest.Load(t, configtest.Env("FORWARD_URL="+server.URL+"/orders.php", "FORWARD_STATUS_DONE="+done))
		report := newReport(checkService(t.Context(), cfg.Queues[0], Options{dryRequest: true})).String()

		must.Equal(t, "warnings with "+done, warnings, strings.Count(report, "could count as done"))
	}

	everywhere := checkAnswering(t, 200, "", "", Options{dryRequest: true}).String()
	must.Equal(t, "warnings of a page on every path", 1, strings.Count(everywhere, "could count as done"))
}

func TestAHealthStatusIsSuggestedOnceA200IsNoSuccess(t *testing.T) {
	for settings, want := range map[string]bool{
		"":                        false,
		inBatches:                 true,
		"FORWARD_STATUS_DONE=204": true,
		"FORWARD_STATUS_DONE=204 FORWARD_HEALTH_PATH=/health":                           true,
		"FORWARD_STATUS_DONE=204 FORWARD_HEALTH_PATH=/health FORWARD_HEALTH_STATUS=204": false,
	} {
		report := checkAnswering(t, 204, "", settings, Options{}).String()

		must.Equal(t, "suggested with "+settings, want, strings.Contains(report, "FORWARD_HEALTH_STATUS=204"))
	}
}

func TestAPageInTheServicesPlaceIsNamedAsACause(t *testing.T) {
	const page = "<html>Please log in</html>"

	health := checkAnswering(t, 200, page, "FORWARD_HEALTH_PATH=/health FORWARD_HEALTH_STATUS=204", Options{})
	must.Contain(t, health.String(), "look for a login or maintenance page")

	batch := checkAnswering(t, 200, page, inBatches, Options{dryRequest: true})
	must.Contain(t, batch.String(), "If a login or maintenance page answers")
}

func TestADryRequestThatLooksLikeAnErrorSaysWhatToSet(t *testing.T) {
	const (
		page   = "<!DOCTYPE html><title>Thank you</title>"
		echo   = `{"id":7,"success":false}`
		source = `<?php $password = "hunter2"; echo "Thank you";`
	)

	for name, c := range map[string]struct {
		status         int
		body, settings string
		says           []string
	}{
		"a page":              {200, page, "", []string{"but the answer is a web page", "If the service did the work, set FORWARD_DONE_TEXT"}},
		"a page with a text":  {200, page, "FORWARD_DONE_TEXT=Thank", []string{"a message would succeed ("}},
		"a page with 201":     {201, page, "", []string{"a message would succeed ("}},
		"a page of long work": {200, page, "FORWARD_WORK_MAX=1h SIDECAR_ADDR=127.0.0.1:8087", []string{"did the work, let it answer 204"}},
		"an error":            {200, echo, "", []string{"would be unknown", "If the service did the work, set FORWARD_DONE_TEXT"}},
		"a text":              {200, "Not handled", "", []string{"reports trouble", "set FORWARD_STATUS_DONE=200-299"}},
		"a text beside 409":   {200, "Not handled", "FORWARD_STATUS_DONE=200,409", []string{"set FORWARD_STATUS_DONE=200-299,409:"}},
		"a listed text":       {200, "Not handled", "FORWARD_STATUS_DONE=200-299", []string{"a message would succeed ("}},
		"406":                 {406, "", "", []string{"would be unknown", "put an Accept header"}},
		"a listed echo":       {200, echo, "FORWARD_STATUS_DONE=200-299", []string{"a message would succeed ("}},
		"a reply":             {200, echo, "REPLY_TO=amq.*", []string{"a message would succeed ("}},
		"source code":         {200, source, "FORWARD_DONE_TEXT=Thank", []string{"is PHP source code", "run the script"}},
	} {
		t.Run(name, func(t *testing.T) {
			report := checkAnswering(t, c.status, c.body, c.settings, Options{dryRequest: true}).String()

			must.Contain(t, report, c.says...)
			must.Omit(t, report, "hunter2")
		})
	}
}

func TestEvery2xxIsOfferedOnlyForAnErrorThatMayBeAnEcho(t *testing.T) {
	const failed = `{"data":null,"errors":[{"message":"no stock"}]}`

	for sample, isOffered := range map[string]bool{
		`{"query":"mutation { book(id: 7) { id } }"}`: false,
		`{"import":7,"errors":["line 3"]}`:            true,
	} {
		report := checkAnswering(t, 200, failed, "", Options{dryRequest: true, dryBody: []byte(sample)}).String()

		must.Contain(t, report, "the body of the answer reports an error")
		must.Equal(t, "offered for "+sample, isOffered, strings.Contains(report, "FORWARD_STATUS_DONE=200-299"))
	}
}

func TestAHealthPathThatNeedsTheDatabaseIsSuggested(t *testing.T) {
	const limit = "makes dead letters"

	without := checkAnswering(t, 404, "", "", Options{})
	must.Contain(t, without.String(), "let FORWARD_HEALTH_PATH name a route that fails while that database is down", limit)
	must.Equal(t, "warns", false, without.Worst > levelInfo)

	with := checkAnswering(t, 200, "", "FORWARD_HEALTH_PATH=/health", Options{}).String()
	must.Contain(t, with, "FORWARD_HEALTH_PATH must fail while the service's database is down", "a test system", limit)

	must.Omit(t, checkAnswering(t, 404, "", "FORWARD_ON_UNKNOWN=retry", Options{}).String(), limit)
}
