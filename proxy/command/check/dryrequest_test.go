package check

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rabbitonce/proxy/test/kit/configtest"
	"rabbitonce/proxy/test/kit/must"
)

// tracker is an application with a form, a search and a login. Its fields are its quirks.
type tracker struct {
	status        int // of the form; 0 is 303
	location      string
	page          string
	savesNothing  bool
	lag           time.Duration // until the search lists a ticket
	slowness      time.Duration // of each search
	formSlowness  time.Duration
	ignoresFilter bool
	echoes        bool
	publicProfile bool
}

const (
	trackerSession = "session=s3cret-of-bot"
	checkTimeout   = 25 * time.Second
)

func (app tracker) routes() http.Handler {
	var listedFrom sync.Map // by the ticket's note
	listedFrom.Store("[old]", time.Now())
	routes := http.NewServeMux()

	routes.HandleFunc("POST /new", func(w http.ResponseWriter, r *http.Request) {
		time.Sleep(app.formSlowness)
		if !app.savesNothing {
			listedFrom.Store(r.FormValue("note"), time.Now().Add(app.lag))
		}
		w.Header().Set("Location", cmp.Or(app.location, "/ticket/15"))
		w.WriteHeader(cmp.Or(app.status, http.StatusSeeOther))
		fmt.Fprint(w, app.page)
	})

	routes.HandleFunc("GET /search", func(w http.ResponseWriter, r *http.Request) {
		time.Sleep(app.slowness)
		if app.echoes {
			fmt.Fprintln(w, "Results for", r.FormValue("q"))
		}

		for note, from := range listedFrom.Range {
			matches := app.ignoresFilter || strings.Contains(note.(string), r.FormValue("q"))
			if matches && !time.Now().Before(from.(time.Time)) {
				fmt.Fprintln(w, note)
			}
		}
	})

	routes.HandleFunc("GET /profile", func(w http.ResponseWriter, r *http.Request) {
		if !app.publicProfile && r.Header.Get("Cookie") != trackerSession {
			http.Redirect(w, r, "/login", http.StatusFound)
		}
	})
	return routes
}

// dialHandler returns connections in memory, which work in virtual time. Each serves one request.
func dialHandler(handler http.Handler) func(context.Context, string, string) (net.Conn, error) {
	serve := func(conn net.Conn) {
		defer conn.Close()

		request, err := http.ReadRequest(bufio.NewReader(conn))
		if err != nil {
			return
		}

		recorder := httptest.NewRecorder()
		handler.ServeHTTP(recorder, request)

		response := recorder.Result()
		response.ContentLength = int64(recorder.Body.Len())
		response.Close = true
		_ = response.Write(conn) //nolint:errcheck // a probe hangs up after the status
	}

	return func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		go serve(server)
		return client, nil
	}
}

func (app tracker) check(t *testing.T, settings string) Report {
	const base = "FORWARD_URL=http://app:80/new FORWARD_HEALTH_PATH=/profile FORWARD_BODY=form:note={mark} " +
		"FORWARD_HEADERS=Cookie:" + trackerSession + " "

	queue := configtest.Load(t, configtest.Env(strings.Fields(base+settings)...)).Queues[0]
	queue.Forward.Dial = dialHandler(app.routes())

	ctx, cancel := context.WithTimeout(t.Context(), checkTimeout)
	defer cancel()
	defer time.Sleep(time.Minute) // lets a handler end whose request was cut off

	return newReport(checkService(ctx, queue, Options{dryRequest: true, dryBody: []byte(`{"id":"old"}`)}))
}

func TestTheDryRequestLeadsToWorkingSettings(t *testing.T) {
	const (
		form     = "FORWARD_STATUS_DONE=303 FORWARD_DONE_TEXT=/ticket/ "
		searches = "FORWARD_STATUS_UNKNOWN=499-599 FORWARD_ON_UNKNOWN=lookup " +
			"FORWARD_LOOKUP_URL=http://app:80/search?q={mark} FORWARD_LOOKUP_TEXT={mark} "
		byOwnID = "DEDUP_ID_FROM=json:/id FORWARD_BODY=form:note=[{json:/id}] " +
			"FORWARD_LOOKUP_URL=http://app:80/search?q={json:/id} FORWARD_LOOKUP_TEXT=[{json:/id}]"
		sound     = form + searches
		shortList = "FORWARD_STATUS_UNKNOWN=499,500,502,504 "
		adapter   = "FORWARD_STATUS_UNKNOWN=499-502,504-599 "
	)
	refusal := tracker{status: 200, page: `<html><title>New</title><p class="error">No summary</p></html>`, savesNothing: true}
	thanks := tracker{status: 200, page: "<html><title>Thanks</title></html>"}

	for name, c := range map[string]struct {
		app      tracker
		settings string
		worst    level
		says     string
	}{
		"sound settings":     {tracker{}, sound, levelOK, "finds the dry request's work at once"},
		"an unlisted 201":    {tracker{status: 201}, "FORWARD_STATUS_DONE=204", levelFail, "set FORWARD_STATUS_DONE=201 "},
		"a form's redirect":  {tracker{}, "", levelFail, "set FORWARD_STATUS_DONE=303 and FORWARD_DONE_TEXT=/ticket/ "},
		"any redirect":       {tracker{}, "FORWARD_STATUS_DONE=303", levelWarn, "set FORWARD_DONE_TEXT=/ticket/"},
		"a login's redirect": {tracker{location: "/login?token=s3cret"}, form, levelFail, "(Location: /login)"},
		"a refusal's text":   {refusal, sound, levelFail, "No summary"},
		"a refusal's status": {refusal, sound, levelFail, "FORWARD_STATUS_REJECT=200,"},
		"any page":           {thanks, "", levelFail, "set FORWARD_DONE_TEXT"},
		"the right page":     {thanks, searches + "FORWARD_DONE_TEXT=Thanks", levelOK, "would succeed"},
		"a prompt error":     {tracker{status: 500}, form, levelFail, "the outcome of a message would be unknown"},
		"an error with 201":  {tracker{status: 201, page: `{"success":false}`}, "", levelFail, "reports an error"},
		"only 200 listed":    {tracker{status: 200, page: `{"success":false}`}, "FORWARD_STATUS_DONE=200", levelFail, "reports an error"},
		"every 2xx listed":   {tracker{status: 200, page: "{}"}, "FORWARD_STATUS_DONE=200-299", levelInfo, "even with an error in JSON"},
		"a chosen retry":     {tracker{}, form + "FORWARD_ON_UNKNOWN=retry", levelOK, "would succeed"},
		"a missing field":    {tracker{}, "FORWARD_BODY=form:a={json:/title}", levelFail, "was not sent"},
		"a public profile":   {tracker{publicProfile: true}, sound, levelWarn, "passes without the login"},
		"and a cookie":       {tracker{status: 201, publicProfile: true}, "FORWARD_STATUS_DONE=201", levelWarn, "without the login"},
		"and an API key": {
			tracker{status: 201, publicProfile: true}, "FORWARD_STATUS_DONE=201 FORWARD_HEADERS=X-Key:s3cret", levelInfo, "without the login",
		},

		"uncounted work":    {tracker{}, searches, levelFail, "has succeeded, set FORWARD_STATUS_DONE=303 and FORWARD_DONE_TEXT=/ticket/\n"},
		"a wrong text":      {tracker{location: "/p/7#comment-5"}, sound, levelFail, "has succeeded, set FORWARD_DONE_TEXT='#comment-'"},
		"a stored refusal":  {tracker{status: 200, page: "declined"}, searches + "FORWARD_DONE_TEXT=paid", levelFail, "leave out states"},
		"work before a 503": {tracker{status: 503}, sound + shortList, levelFail, "succeeded, add 503 to FORWARD_STATUS_UNKNOWN,"},
		"work before a 429": {tracker{status: 429}, sound, levelFail, "add 429 to FORWARD_STATUS_UNKNOWN,"},
		"a listed status":   {thanks, sound + "FORWARD_STATUS_REJECT=200", levelFail, "take it out of FORWARD_STATUS_REJECT"},
		"a quick index":     {tracker{}, sound, levelOK, "cannot vouch for a separate index"},
		"a false success":   {tracker{savesNothing: true}, sound, levelFail, "does not find its work"},
		"a lagging index":   {tracker{lag: time.Millisecond}, sound, levelFail, "only after 250ms"},
		"a slow search":     {tracker{slowness: 4 * time.Second}, sound, levelOK, "at once"},
		"an ignored filter": {tracker{ignoresFilter: true}, sound, levelFail, "filter"},
		"an echo":           {tracker{echoes: true}, sound, levelFail, "echoes the query"},
		"a used sample":     {tracker{}, sound + byOwnID, levelFail, "before it is sent"},

		"a short list": {tracker{}, sound + shortList, levelOK, "at once"},
		"an adapter":   {tracker{}, sound + adapter, levelOK, "at once"},
		"a health key": {tracker{}, sound + "FORWARD_HEALTH_PATH=/profile?key=s3cret", levelOK, "answers at /profile"},
		"a flag":       {tracker{location: "/contact.php?success=1"}, "", levelFail, "FORWARD_DONE_TEXT to a part of the Location"},

		"no time to post":   {tracker{formSlowness: checkTimeout + time.Second}, form, levelFail, "the work may be done"},
		"no time to search": {tracker{formSlowness: 20 * time.Second, slowness: 2 * time.Second}, sound, levelFail, "longer --timeout"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				report := c.app.check(t, c.settings)
				t.Log(report)

				must.Equal(t, "the worst level", c.worst, report.Worst)
				must.Contain(t, report.String(), c.says)
				must.Omit(t, report.String(), "s3cret")
			})
		})
	}
}

func TestAnXMLAnswerIsShownReadably(t *testing.T) {
	const (
		declaration = "<?xml version='1.0' encoding='UTF-8'?>\n"
		envelope    = declaration + `<s:Envelope xmlns:s="http://schemas.xmlsoap.org/soap/envelope/"><s:Body>%s</s:Body></s:Envelope>`
		success     = `<tns:createOrderResponse xmlns:tns="urn:shop"><tns:order>17</tns:order></tns:createOrderResponse>`
		fault       = `<s:Fault><faultcode>s:Client</faultcode><faultstring>createOrder: bad order of s3cret</faultstring></s:Fault>`
		faultText   = "(XML: fault: s:Client createOrder: bad order of ***)"
		settings    = "FORWARD_HEADERS=SOAPAction:createOrder FORWARD_DONE_TEXT=order FORWARD_BODY="
	)

	for _, body := range []string{"xml:<createOrder><order>s3cret</order></createOrder>", `jq-xml:["createOrder",["order","s3cret"]]`} {
		for want, app := range map[string]tracker{
			"would succeed (XML: " + success + ")":       {status: 200, page: fmt.Sprintf(envelope, success)},
			faultText:                                    {status: 500, page: fmt.Sprintf(envelope, fault)},
			"the response is a fault " + faultText:       {status: 200, page: fmt.Sprintf(envelope, fault)},
			"(XML: <order> <title>Tea</title> </order>)": {status: 200, page: declaration + "<order>\n  <title>Tea</title>\n</order>"},
		} {
			synctest.Test(t, func(t *testing.T) {
				app.publicProfile = true
				must.Contain(t, app.check(t, settings+body).String(), want)
			})
		}
	}
}
