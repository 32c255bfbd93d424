package falsesuccess

import (
	"net/http"
	"slices"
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

// sign names a field of Signs.
type sign uint8

// The signs, from the strongest.
const (
	none sign = iota
	sourceCode
	fatalError
	loginRedirect
	earlyOutput
	webPage
	errorBody
	emptyFromProxy
)

// strongest returns the first sign that an answer shows.
func strongest(a Answer) sign {
	s := a.Signs()
	shown := []bool{s.SourceCode, s.FatalError, s.LoginRedirect, s.EarlyOutput, s.WebPage, s.ErrorBody, s.EmptyFromProxy}
	return sign(slices.Index(shown, true) + 1)
}

// bodies are answers with the status 200, by their sign.
var bodies = map[sign][]string{
	none: {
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
	sourceCode: {"<?php book();", "\ufeff\n<?PHP book();", "<? book(); ?>", "<?= book() ?>"},
	fatalError: {
		fatalReport, page + fatalReport, `{"id":` + fatalReport,
		"\nParse error: syntax error in /app/book.php on line 2\n",
	},
	earlyOutput: {lateHeader},
	webPage: {
		page, "\ufeff \n" + page, "<HTML>", "<title>sign in</title>", "<h1>Moved</h1>", `<form method="post">`,
		`<script>location = "/"</script>`, "<!-- cached --> <head>", warning + page,
		`<?xml version="1.0"?> <html xmlns="http://www.w3.org/1999/xhtml">`,
		"<html><?php book(); ?></html>",
	},
	errorBody: {
		`{"jsonrpc":"2.0","id":1,"error":{"code":-32601}}`,
		`{"data":{"a":[1,{"b":"}"}]},"errors":[{"message":"x"}]}`,
		"\ufeff {\n\t\"success\" : false\n}",
		`{"path":"C:\\","ok":false}`, `{"Success":false}`, `{"error":true}`, `{"error":17}`, `{"errors":[0]}`,
		`{"status":"error"}`, `{"status":"FAIL"}`, `{"status":"RETRY"}`, `{"status":"DROP"}`,
		`{"status":400}`, `{"statusCode":599}`, `{"code":500,"msg":"no stock"}`, `{"errorMessage":"x","Code":404}`,
		`{"errorType":"TypeError","errorMessage":"x is undefined","trace":[]}`,
		`[{"jsonrpc":"2.0","id":1,"result":7}, {"error":{"code":-32000},"jsonrpc":"2.0","id":2}]`,
		`{"error":{"trace":"this answer was cut off`, warning + `{"success":false}`,
		"<?xml version='1.0'?>\n<methodResponse>\n <fault><value/></fault></methodResponse>",
		envelope + "\n<env:Fault><env:Code/></env:Fault></env:Body></env:Envelope>",
	},
}

func TestTheSignOfABody(t *testing.T) {
	for want, all := range bodies {
		for _, body := range all {
			answer := Answer{Status: http.StatusOK, Body: []byte(body)}
			if got := strongest(answer); got != want {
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
		want   sign
	}{
		"a file that begins with markup": {rawHeader("<html><?php book(); ?>", lastModified), sourceCode},
		"a file with an interpreter":     {rawHeader("#!/usr/bin/php\n<?php book();", lastModified), sourceCode},
		"a fatal error on stderr":        {Answer{Status: 303, Fatal: true}, fatalError},
		"a listed 409 with a page":       {Answer{Status: 409, Body: []byte(page)}, none},
		"a page with 202":                {Answer{Status: 202, Body: []byte(page)}, webPage},
		"a page with 201":                {Answer{Status: 201, Body: []byte(page)}, none},
		"an error with 201":              {Answer{Status: 201, Body: []byte(`{"success":false}`)}, errorBody},
		"a late header on stderr":        {Answer{Status: 200, Stderr: []byte(lateHeader)}, earlyOutput},
		"a late header after a status":   {Answer{Status: 204, Stderr: []byte(lateHeader)}, none},

		"a redirect to a login":    {redirect("https://shop/users/sign_in?next=/orders"), loginRedirect},
		"a redirect to an author":  {redirect("/authors/7"), none},
		"a redirect after a login": {redirect("/orders/7?from=login"), none},

		"empty from Caddy":      {rawHeader("", "Server: Caddy"), emptyFromProxy},
		"empty through Caddy":   {rawHeader("", "Server: Caddy", "Via: 1.1 Caddy"), none},
		"empty from its PHP":    {rawHeader("", "Server: Caddy", "Content-Type: text/html"), none},
		"empty from two":        {Answer{Status: 200, Header: http.Header{"Server": {"Caddy", "gunicorn"}}}, none},
		"empty from nginx":      {rawHeader("", "Server: nginx"), none},
		"text from Caddy":       {rawHeader("OK", "Server: Caddy"), none},
		"a longer header name":  {rawHeader("", "Server-Timing: Caddy"), none},
		"no content from Caddy": {Answer{Status: 204, Header: http.Header{"Server": {"Caddy"}}}, none},
	} {
		if got := strongest(c.answer); got != c.want {
			t.Errorf("%s has the sign %d, want %d", name, got, c.want)
		}
	}
}

func TestAnOrdinarySuccessAllocatesNothing(t *testing.T) {
	for _, body := range []string{
		"", "OK", "Booked<br>", "Order 17 is in the books", `[{"id":7}]`, `{"ok":true,"error":null,"order":{"paid":false,"errors":["late"]}}`,
	} {
		answer := rawHeader(body, "Server: Caddy", "Via: 1.1 Caddy")

		allocations := testing.AllocsPerRun(100, func() {
			if answer.Signs() != (Signs{}) {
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
