package forward

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
)

const (
	closedPage  = "<!DOCTYPE html><html><title>Closed until noon</title></html>"
	fatalReport = "\nFatal error: Out of memory in /app/book.php on line 8\n"
	phpSource   = `<?php $db = connect("hunter2"); echo $db ? "Booked" : "Sorry";`
)

// answerForms are the ways in which one answer can arrive. Each takes another path through the client.
var answerForms = []string{"in one piece", "in chunks", "compressed", "over FastCGI"}

// postInEveryForm posts to a service with one answer, and calls check with each form's result. The request is the
// client's second, because the first never takes the fast path.
func postInEveryForm(t *testing.T, body string, request Request, change func(*Config), check func(*testing.T, Result)) {
	for _, form := range answerForms {
		t.Run(form, func(t *testing.T) {
			handler := answerIn(t, form, body)

			var url string
			if form == "over FastCGI" {
				url = newFastCGIServer(t, handler)
			} else {
				url = newHTTPServer(t, handler).URL
			}

			client := newTestClient(t, url, change)
			client.Post(t.Context(), &request)
			check(t, client.Post(t.Context(), &request))
		})
	}
}

func answerIn(t *testing.T, form, body string) http.HandlerFunc {
	sent := []byte(body)
	if form == "compressed" {
		var packed bytes.Buffer
		packer := gzip.NewWriter(&packed)
		_, err := io.WriteString(packer, body)
		must(t, err)
		must(t, packer.Close())
		sent = packed.Bytes()
	}

	return func(w http.ResponseWriter, _ *http.Request) {
		switch form {
		case "in one piece":
			w.Header().Set("Content-Length", strconv.Itoa(len(sent)))
		case "in chunks":
			w.Header().Set("Transfer-Encoding", "chunked")
		case "compressed":
			w.Header().Set("Content-Encoding", "gzip")
		}
		_, _ = w.Write(sent) //nolint:errcheck // the client's result shows a failure
	}
}

func unchanged(*Config) {}

func listingDone(status int) func(*Config) {
	return func(c *Config) { c.StatusDone = Statuses{{status, status}} }
}

func TestASuccessThatLooksLikeAnErrorIsUnknown(t *testing.T) {
	const errorBody = `{"error":"out of stock"}`
	withDoneText := func(c *Config) { c.DoneText = "noon" }
	withFailText := func(c *Config) { c.FailText = "Fatal error" }
	listingAll := func(c *Config) { c.StatusDone = Statuses{{200, 299}} }
	listingAllBut202 := func(c *Config) { c.StatusDone = Statuses{{200, 201}, {203, 299}} }

	for name, c := range map[string]struct {
		body    string
		request Request
		change  func(*Config)
		want    Outcome
		shows   string // in the response of an outcome other than Done
	}{
		"a page":                 {closedPage, Request{}, unchanged, Unknown, "Closed until noon"},
		"a page, 200 listed":     {closedPage, Request{}, listingDone(200), Unknown, "Closed until noon"},
		"a page as a reply":      {closedPage, Request{KeepAnswer: true}, unchanged, Unknown, "Closed until noon"},
		"a page with the text":   {closedPage, Request{}, withDoneText, Done, ""},
		"a page for a batch":     {closedPage, Request{Batch: 2}, unchanged, Done, ""}, // its caller finds no list
		"an error":               {errorBody, Request{}, unchanged, Unknown, "out of stock"},
		"an error, 200 listed":   {errorBody, Request{}, listingDone(200), Unknown, "out of stock"},
		"an error, all listed":   {errorBody, Request{}, listingAll, Done, ""},
		"an error, all but 202":  {errorBody, Request{}, listingAllBut202, Done, ""},
		"an error as a reply":    {errorBody, Request{KeepAnswer: true}, unchanged, Done, ""},
		"a text":                 {"Down for maintenance", Request{}, unchanged, Unknown, "Down for maintenance"},
		"a text, all listed":     {"Event type not handled", Request{}, listingAll, Done, ""},
		"a text as a reply":      {"false", Request{KeepAnswer: true}, unchanged, Done, ""},
		"a text of success":      {"Saved. Please check your mail", Request{}, unchanged, Done, ""},
		"a fatal error":          {"noon" + fatalReport, Request{}, withDoneText, Unknown, "Out of memory"},
		"a success with a false": {`{"id":7,"paid":false}`, Request{}, unchanged, Done, ""},
	} {
		t.Run(name, func(t *testing.T) {
			postInEveryForm(t, c.body, c.request, c.change, func(t *testing.T, result Result) {
				checkOutcome(t, result, c.want)
				wantEqual(t, "a reply is kept", c.want == Done && c.request.KeepAnswer, result.Answer != nil)
				wantEqual(t, "the response shows "+c.shows, true, bytes.Contains(result.Response(), []byte(c.shows)))
			})
		})
	}

	t.Run("FORWARD_FAIL_TEXT comes first", func(t *testing.T) {
		client := newTestClient(t, newHTTPServer(t, answerIn(t, "in one piece", fatalReport)).URL, withFailText)
		checkOutcome(t, client.Post(t.Context(), &Request{}), Fail)
	})
}

func TestAFatalErrorIsFoundAtTheEndOfALongAnswer(t *testing.T) {
	progress := strings.Repeat("booking\n", maxAnswerBody/4)
	quote := fmt.Sprintf(`[%q,"<b>Fatal error</b>:  x in y on line 3"]`, progress)
	earlyQuote := fmt.Sprintf(`["<b>Fatal error</b>:  x in y on line <b>3</b>",%q]`, progress)

	for _, form := range []string{"in one piece", "in chunks"} {
		post := func(body string) Result {
			return newTestClient(t, newHTTPServer(t, answerIn(t, form, body)).URL).Post(t.Context(), &Request{})
		}

		checkOutcome(t, post(progress), Done)
		checkOutcome(t, post(quote), Done)
		checkOutcome(t, post(earlyQuote), Done)

		result := post(progress + fatalReport)
		checkOutcome(t, result, Unknown)
		wantEqual(t, "the response", fatalReport, string(result.Response()))
	}
}

func TestAnErrorIsFoundBehindLongData(t *testing.T) {
	data := `{"data":[` + strings.Repeat(`{"errors":["a line's own"]},`, maxAnswerBody/10) + `{}]`

	for _, form := range []string{"in one piece", "in chunks", "over FastCGI"} {
		for end, want := range map[string]Outcome{`}`: Done, `,"errors":[]}`: Done, `,"errors":[{"message":"x"}]}`: Unknown} {
			handler := answerIn(t, form, data+end)

			url := newHTTPServer(t, handler).URL
			if form == "over FastCGI" {
				url = newFastCGIServer(t, handler)
			}
			wantEqual(t, form+", ending in "+end, want, newTestClient(t, url).Post(t.Context(), &Request{}).Outcome)
		}
	}
}

func TestDeliveryActionCannotHideAnError(t *testing.T) {
	for _, c := range []struct {
		status int
		action string
		want   Outcome
	}{
		{204, "retry", Unknown},
		{500, "done", Unknown},
		{500, "retry", Fail},
		{409, "done", Done},
	} {
		server := newHTTPServer(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set(actionHeader, c.action)
			w.WriteHeader(c.status)
		})
		checkOutcome(t, newTestClient(t, server.URL, listingDone(204), withInbox).Post(t.Context(), &Request{}), c.want)
	}
}

func TestSourceCodeIsNeverShown(t *testing.T) {
	for name, c := range map[string]struct {
		body    string
		request Request
		change  func(*Config)
		want    Outcome
	}{
		"by default":            {phpSource, Request{}, unchanged, Unknown},
		"after markup":          {"<html><p>Shop</p>" + phpSource, Request{}, unchanged, Unknown},
		"with the done text":    {phpSource, Request{}, func(c *Config) { c.DoneText = "Booked" }, Unknown},
		"without the done text": {phpSource, Request{}, func(c *Config) { c.DoneText = "Paid" }, Unknown},
		"with the fail text":    {phpSource, Request{}, func(c *Config) { c.FailText = "Sorry" }, Fail},
		"if only 204 counts":    {phpSource, Request{}, listingDone(204), Unknown},
		"for a batch":           {phpSource, Request{Batch: 2}, unchanged, Done},
		"for a dry request":     {phpSource, Request{Diagnose: true}, unchanged, Unknown},
	} {
		t.Run(name, func(t *testing.T) {
			postInEveryForm(t, c.body, c.request, c.change, func(t *testing.T, result Result) {
				checkOutcome(t, result, c.want)

				shown := fmt.Sprint(string(result.Excerpt), result.PageText, result.Err)
				wantEqual(t, "shows the password", false, strings.Contains(shown, "hunter2"))
				wantEqual(t, "says what is left out", true, strings.Contains(shown, sourceCodeNote))
			})
		})
	}
}

func TestSourceCodeThatBreaksOffIsNotShown(t *testing.T) {
	server := newRawServer(t, "tcp", "127.0.0.1:0", func(c *rawConn) {
		if c.request() {
			c.send("HTTP/1.1 200 OK\r\nContent-Length: 5000\r\n\r\n" + phpSource)
		}
	})

	result := newTestClient(t, server.url()).Post(t.Context(), &Request{})
	wantEqual(t, "the response", sourceCodeNote, string(result.Response()))
}

func TestAHealthCheckQuotesNoSourceCode(t *testing.T) {
	server := newHTTPServer(t, answerIn(t, "in one piece", phpSource))
	client := newTestClient(t, server.URL, func(c *Config) {
		c.HealthPath = "/health.php"
		c.HealthStatus = Statuses{{204, 204}}
	})

	wantEqual(t, "the health check fails", true, client.Probe(t.Context()) != nil)
	wantEqual(t, "the quote", sourceCodeNote, client.Quotes().Health)
}

func TestAnInterimStatusIsNoAnswerWhateverItNames(t *testing.T) {
	server := newRawServer(t, "tcp", "127.0.0.1:0", func(c *rawConn) {
		if c.request() {
			c.send("HTTP/1.1 101 Switching Protocols\r\nDelivery-Action: done\r\n\r\n")
		}
	})
	checkOutcome(t, newTestClient(t, server.url()).Post(t.Context(), &Request{}), Unknown)
}

// The answers are in order of strength. Each exception leaves the doubts up to its weakest in force.
func TestWhatOverridesADoubtOfSuccess(t *testing.T) {
	const lateHeader = "\nWarning: Cannot modify header information - headers already sent in /a.php on line 9\n"

	answers := []struct {
		why          Why
		header, body string
	}{
		{WhySourceCode, "200 OK", "<?php book();"},
		{WhyFatalError, "200 OK", fatalReport},
		{WhyLoginRedirect, "302 Found\r\nLocation: /login/noon", ""},
		{WhyEarlyOutput, "200 OK", lateHeader},
		{WhyWebPage, "200 OK", closedPage},
		{WhyErrorBody, "200 OK", `{"ok":false}`},
		{WhyTroubleText, "200 OK", "Sorry"},
		{WhyEmptyFromProxy, "200 OK\r\nServer: Caddy", ""},
	}

	for name, c := range map[string]struct {
		change  func(*Config)
		request Request
		header  string
		weakest Why
	}{
		"nothing":               {unchanged, Request{}, "", WhyEmptyFromProxy},
		"long work":             {unchanged, Request{ReportURL: "http://sidecar/reports/secret"}, "", WhyEmptyFromProxy},
		"a reply":               {unchanged, Request{KeepAnswer: true}, "", WhyWebPage},
		"every 2xx listed":      {func(c *Config) { c.StatusDone = Statuses{{200, 302}} }, Request{}, "", WhyWebPage},
		"Delivery-Action: done": {unchanged, Request{}, "\r\nDelivery-Action: done", WhyFatalError},
		"FORWARD_DONE_TEXT":     {func(c *Config) { c.DoneText = "o" }, Request{}, "", WhyFatalError},
	} {
		for _, answer := range answers {
			synctest.Test(t, func(t *testing.T) {
				client := newPipeClient(t, func(e pipeExchange) {
					e.send(fmt.Sprintf("HTTP/1.1 %s%s\r\nContent-Length: %d\r\n\r\n%s", answer.header, c.header, len(answer.body), answer.body))
				}, func(c *Config) { c.StatusDone = Statuses{{200, 200}, {302, 302}} }, c.change)

				result := client.Post(t.Context(), &c.request)

				switch {
				case client.config.DoneText != "" && answer.why == WhyEmptyFromProxy:
					wantEqual(t, name, WhyNoDoneText, result.Why)
				case answer.why <= c.weakest:
					wantEqual(t, name, answer.why, result.Why)
					checkOutcome(t, result, Unknown)
				default:
					checkOutcome(t, result, Done)
				}
			})
		}
	}
}

func TestABlankLineMayHideAJobOnlyIfOneWasOffered(t *testing.T) {
	offer := Request{ReportURL: "http://sidecar/reports/secret"}

	for name, c := range map[string]struct {
		body    string
		request Request
		want    Why
	}{
		"a blank line":         {"\n", offer, WhyEarlyOutput},
		"no body":              {"", offer, WhyStatus},
		"a blank line, no job": {"\n", Request{}, WhyStatus},
	} {
		result := newTestClient(t, newHTTPServer(t, answerIn(t, "in one piece", c.body)).URL).Post(t.Context(), &c.request)

		wantEqual(t, name, c.want, result.Why)
		wantEqual(t, name+" may run a job", c.want == WhyEarlyOutput, result.MayRunJob())
	}
}
