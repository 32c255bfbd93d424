package falsesuccess

import (
	"net/http"
	"strings"
	"testing"
)

const (
	page        = "<!DOCTYPE html>\n<html><title>Back at noon</title></html>"
	fatalReport = "<br />\n<b>Fatal error</b>:  Uncaught TypeError in /app/book.php:8\n  thrown in <b>book.php</b> on line <b>8</b><br />\n"
	warning     = "<br />\n<b>Warning</b>:  Undefined variable $tax in <b>/app/book.php</b> on line <b>5</b><br />\n"
	lateHeader  = "\nWarning: Cannot modify header information - headers already sent by (output started at /a.php:1) in /a.php on line 9\n"
	envelope    = `<env:Envelope xmlns:env="http://www.w3.org/2003/05/soap-envelope"><env:Body>`
)

// bodies are answers with the status 200, by their sign.
var bodies = map[Sign][]string{
	None: {
		"", "\n", "OK", "no error", "1 < 2", "<p>Booked</p>", "<header>Booked</header>", "<b>3</b> rows, see /report.html",
		warning + "OK",
		"Fatal error: none on line 3 of the order",
		"Use <?php to begin a script",
		`<?xml version="1.0"?><booking><title>Tea</title><onFault>Default</onFault></booking>`,
		`<?XML version="1.0"?><mail><![CDATA[<html><body>Hello</body></html>]]></mail>`,
		envelope + `<sent><![CDATA[<html>Hello</html>]]><Fault>0</Fault></sent></env:Body></env:Envelope>`,
		`<methodResponse><params><param><value>&lt;fault&gt;</value></param></params></methodResponse>`,
		`{}`, `[]`, `"<html>"`, `{`, `{"error"`,
		`{"error":null,"errors":[ ],"ok":true,"success":true,"status":"ok"}`,
		`{"error":"","errors":{}}`, `{"error":false}`, `{"error":0}`, `{"error":"0"}`,
		`{"status":"failed"}`, `{"status":"retry"}`, `{"status":201}`, `{"success":0}`, `{"error_count":2}`,
		`{"data":{"error":"x","success":false},"list":[{"ok":false}]}`,
		`{"note":"\",\"error\":\"x"}`,
		`[{"error":"x"}]`, `[1,{"jsonrpc":"2.0","error":"x"}]`,
		`[{"jsonrpc":"2.0","result":{"error":1}},{"jsonrpc":"2.0","error":null}]`,
		`{"code":500}`, `{"code":404,"name":"Travel expenses"}`, `{"code":200,"msg":"ok"}`, `{"code":"500","message":"saved"}`,
		`{"status":"500"}`, `{"statusCode":5000}`, `{"errorType":"x"}`, `{"errorType":null,"errorMessage":null}`,
		`{"log":"<html><?php <b>Fatal error</b>:  x in y on line 3, headers already sent"}`,
	},
	SourceCode: {"<?php book();", "\ufeff\n<?PHP book();", "<? book(); ?>", "<?= book() ?>"},
	FatalError: {
		fatalReport, page + fatalReport, `{"id":` + fatalReport,
		"\nParse error: syntax error in /app/book.php on line 2\n",
	},
	EarlyOutput: {lateHeader},
	WebPage: {
		page, "\ufeff \n" + page, "<HTML>", "<title>Sign in</title>", "<h1>Moved</h1>", `<form method="post">`,
		`<script>location = "/"</script>`, "<!-- cached --> <head>", warning + page,
		`<?xml version="1.0"?> <html xmlns="http://www.w3.org/1999/xhtml">`,
		"<html><?php book(); ?></html>",
	},
	ErrorBody: {
		`{"jsonrpc":"2.0","id":1,"error":{"code":-32601}}`,
		`{"data":{"a":[1,{"b":"}"}]},"errors":[{"message":"x"}]}`,
		"\ufeff {\n\t\"success\" : false\n}",
		`{"path":"C:\\","ok":false}`, `{"Success":false}`, `{"error":true}`, `{"error":17}`, `{"errors":[0]}`,
		`{"status":"error"}`, `{"status":"FAIL"}`, `{"status":"RETRY"}`, `{"status":"DROP"}`,
		`{"status":400}`, `{"statusCode":599}`, `{"code":500,"msg":"no stock"}`, `{"errorMessage":"x","Code":404}`,
		`{"errorType":"TypeError","errorMessage":"x is undefined","trace":[]}`,
		`[{"jsonrpc":"2.0","id":1,"result":7}, {"error":{"code":-32000},"jsonrpc":"2.0","id":2}]`,
		`{"error":{"trace":"this answer was cut off`,
		"<?xml version='1.0'?>\n<methodResponse>\n <fault><value/></fault></methodResponse>",
		envelope + "\n<env:Fault><env:Code/></env:Fault></env:Body></env:Envelope>",
	},
}

func TestTheSignOfABody(t *testing.T) {
	for want, all := range bodies {
		for _, body := range all {
			answer := Answer{Status: http.StatusOK, Body: []byte(body)}
			if got := answer.Sign(); got != want {
				t.Errorf("%q has the sign %d, want %d", body, got, want)
			}
		}
	}
}

// rawHeader returns an answer with status 200 whose header lines are not parsed.
func rawHeader(body string, lines ...string) Answer {
	text := "HTTP/1.1 200 OK\r\n" + strings.Join(lines, "\r\n") + "\r\n\r\n"
	return Answer{Status: http.StatusOK, RawHeader: []byte(text), Body: []byte(body)}
}

func redirect(location string) Answer {
	return Answer{Status: http.StatusFound, Header: http.Header{"Location": {location}}, Body: []byte(page)}
}

func TestTheSignOfStatusAndHeaders(t *testing.T) {
	const lastModified = "last-modified: Mon, 02 Jan 2006 15:04:05 GMT"

	for name, c := range map[string]struct {
		answer Answer
		want   Sign
	}{
		"a file that begins with markup": {rawHeader("<html><?php book(); ?>", lastModified), SourceCode},
		"a file with an interpreter":     {rawHeader("#!/usr/bin/php\n<?php book();", lastModified), SourceCode},
		"a fatal error on stderr":        {Answer{Status: 303, Fatal: true}, FatalError},
		"an unknown action":              {Answer{Status: 204, UnknownAction: true}, UnknownAction},
		"done beside 500":                {Answer{Status: 500, SaysDone: true}, DoneBesideError},
		"done beside 409":                {Answer{Status: 409, SaysDone: true}, None},
		"a listed 409 with a page":       {Answer{Status: 409, Body: []byte(page)}, None},
		"a page with 202":                {Answer{Status: 202, Body: []byte(page)}, WebPage},
		"a page with 201":                {Answer{Status: 201, Body: []byte(page)}, None},
		"an error with 201":              {Answer{Status: 201, Body: []byte(`{"success":false}`)}, ErrorBody},
		"a late header on stderr":        {Answer{Status: 200, Stderr: []byte(lateHeader)}, EarlyOutput},
		"a late header after a status":   {Answer{Status: 204, Stderr: []byte(lateHeader)}, None},
		"a blank line in place of a job": {Answer{Status: 200, Body: []byte("\n"), JobOffered: true}, EarlyOutput},
		"no body in place of a job":      {Answer{Status: 200, JobOffered: true}, None},

		"a redirect to a login":    {redirect("https://shop/users/sign_in?next=/orders"), LoginRedirect},
		"a redirect to an author":  {redirect("/authors/7"), None},
		"a redirect after a login": {redirect("/orders/7?from=login"), None},

		"empty from Caddy":      {rawHeader("", "Server: Caddy"), EmptyFromProxy},
		"empty through Caddy":   {rawHeader("", "Server: Caddy", "Via: 1.1 Caddy"), None},
		"empty from its PHP":    {rawHeader("", "Server: Caddy", "Content-Type: text/html"), None},
		"empty from two":        {Answer{Status: 200, Header: http.Header{"Server": {"Caddy", "gunicorn"}}}, None},
		"empty from nginx":      {rawHeader("", "Server: nginx"), None},
		"text from Caddy":       {rawHeader("OK", "Server: Caddy"), None},
		"a longer header name":  {rawHeader("", "Server-Timing: Caddy"), None},
		"no content from Caddy": {Answer{Status: 204, Header: http.Header{"Server": {"Caddy"}}}, None},
	} {
		if got := c.answer.Sign(); got != c.want {
			t.Errorf("%s has the sign %d, want %d", name, got, c.want)
		}
	}
}

func TestWhatOverridesASign(t *testing.T) {
	answers := map[Sign]Answer{
		SourceCode:     rawHeader("<?php book();"),
		FatalError:     rawHeader(fatalReport),
		UnknownAction:  {Status: 200, UnknownAction: true},
		EarlyOutput:    rawHeader(lateHeader),
		WebPage:        rawHeader(page),
		LoginRedirect:  redirect("/login"),
		ErrorBody:      rawHeader(`{"ok":false}`),
		EmptyFromProxy: rawHeader("", "Server: Caddy"),
	}

	for name, c := range map[string]struct {
		change  func(*Answer)
		weakest Sign // that still counts
	}{
		"FORWARD_DONE_TEXT":     {func(a *Answer) { a.HasDoneText = true }, UnknownAction},
		"Delivery-Action: done": {func(a *Answer) { a.SaysDone = true }, UnknownAction},
		"every 2xx listed":      {func(a *Answer) { a.TrustsAll2xx = true }, LoginRedirect},
		"a reply":               {func(a *Answer) { a.IsReply = true }, LoginRedirect},
		"long work":             {func(a *Answer) { a.JobOffered = true }, EmptyFromProxy},
	} {
		for sign, answer := range answers {
			want := sign
			if sign > c.weakest {
				want = None
			}

			c.change(&answer)
			if got := answer.Sign(); got != want {
				t.Errorf("with %s, the sign %d becomes %d, want %d", name, sign, got, want)
			}
		}
	}
}

func TestAnOrdinarySuccessAllocatesNothing(t *testing.T) {
	for _, body := range []string{"", "OK", "Booked<br>", `{"ok":true,"error":null,"order":{"paid":false,"errors":["late"]}}`} {
		answer := rawHeader(body, "Server: Caddy", "Via: 1.1 Caddy")

		allocations := testing.AllocsPerRun(100, func() {
			if answer.Sign() != None {
				t.Fatalf("%q has a sign", body)
			}
		})
		if allocations > 0 {
			t.Errorf("%q costs %v allocations", body, allocations)
		}
	}
}

func TestSourceCodeBeginsAtAnyOfPHPsTags(t *testing.T) {
	for tag, isSource := range map[string]bool{
		"<?php $a": true, "<?PHP $a": true, "<? $a": true, "<?\n$a": true, "<?=$a": true, "<?$a": true,
		"<?xml-stylesheet": false, "<?mso-application": false,
	} {
		before, found := BeforeSourceCode([]byte("<p>" + tag))

		if found != isSource || found && string(before) != "<p>" {
			t.Errorf("%q: found is %t after %q, want %t", tag, found, before, isSource)
		}
	}
}
