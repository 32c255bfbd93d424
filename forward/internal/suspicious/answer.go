package suspicious

import (
	"bytes"
	"encoding/json"
	"net/http"
	"regexp"

	"rabbitonce/forward/internal/fastcgi"
	"rabbitonce/forward/proxies"
)

// maxPageStart is how much of a body is searched for the start of a web page.
const maxPageStart = 1 << 10

// Answer is a complete answer to a POST.
type Answer struct {
	Status    int
	Header    http.Header
	RawHeader []byte // in place of Header, if that was not parsed
	Body      []byte
	Stderr    []byte // FastCGI only
	Fatal     bool   // FastCGI only: PHP reported a fatal error

	Done          bool // it counts as the success of a message
	SaysDone      bool // in Delivery-Action
	UnknownAction bool // Delivery-Action has only unknown words
	JobOffered    bool // the request allowed long work
}

var (
	// pageStart matches a typical first tag of a web page, after any XML declaration and comments.
	pageStart = regexp.MustCompile(
		`(?is)^(<\?xml[^>]*>\s*|<!--.*?-->\s*)*<(!doctype\s+html|html|head|body|meta|title|h1|form)[\s>]`)
	passwordField = regexp.MustCompile(`type=["']?password`)
	// fileTag is the ETag that web servers make of a file's size and time.
	fileTag = regexp.MustCompile(`^"[0-9a-f]+(-[0-9a-f]+){1,2}"$`)
)

// text returns the body without a byte order mark and surrounding white space.
func (a *Answer) text() []byte {
	return bytes.TrimSpace(bytes.TrimPrefix(a.Body, []byte("\ufeff")))
}

// headerValue returns the first value of a header, from RawHeader if that is set. It is empty for a missing header.
func (a *Answer) headerValue(name string) []byte {
	if a.RawHeader == nil {
		return []byte(a.Header.Get(name))
	}

	colon := len(name) // its position in a line with this name
	for line := range bytes.Lines(a.RawHeader) {
		if len(line) > colon && line[colon] == ':' && bytes.EqualFold(line[:colon], []byte(name)) {
			return bytes.TrimSpace(line[colon+1:])
		}
	}
	return nil
}

func (a *Answer) isSourceCode() bool { return bytes.HasPrefix(a.text(), []byte("<?php")) }

// isWebPage reports whether the body starts like an HTML page. It ignores the content type, because PHP and Express
// label any text as HTML.
func (a *Answer) isWebPage() bool {
	text := a.text()
	return bytes.HasPrefix(text, []byte("<")) && pageStart.Match(text[:min(len(text), maxPageStart)])
}

// isLoginOrFile reports whether a web page is a static file or has a password field. No handler answers with either.
func (a *Answer) isLoginOrFile() bool {
	isFile := string(a.headerValue("Accept-Ranges")) == "bytes" && len(a.headerValue("Last-Modified")) > 0
	return isFile || fileTag.Match(a.headerValue("Etag")) || passwordField.Match(a.Body)
}

// loginLocation matches a URL with a word for a login before its query. /authors/ and /blogindex have none.
var loginLocation = regexp.MustCompile(`(?i)^[^?#]*(\b|_)(log[-_]?[io]n|sign[-_]?in|sso|o?auth2?|authorize|sessions?/new)(\b|_)`)

func (a *Answer) redirectsToLogin() bool {
	return a.Status/100 == 3 && loginLocation.Match(a.headerValue("Location"))
}

// isEmpty200FromProxy reports whether the answer is an empty 200 that a proxy seems to have sent without the service.
func (a *Answer) isEmpty200FromProxy() bool {
	isEmpty200 := a.Status == http.StatusOK && len(a.Body) == 0
	if !isEmpty200 || !proxies.SendsEmpty200(string(a.headerValue("Server"))) {
		return false
	}

	passedOn := len(a.Header["Server"]) > 1 || len(a.headerValue("Via")) > 0
	return !passedOn && len(a.headerValue("Content-Type")) == 0
}

// displaysPHPError reports whether the body may contain an error message that PHP printed. Valid JSON does not count,
// because it can only quote such a message.
func (a *Answer) displaysPHPError() bool {
	return bytes.Contains(a.Body, []byte(" on line ")) && !json.Valid(a.Body)
}

// hasFatalError reports whether PHP reported a fatal error, over FastCGI or in the body.
func (a *Answer) hasFatalError() bool {
	if a.Fatal {
		return true
	}
	return a.displaysPHPError() && fastcgi.DisplaysFatal(a.Body)
}

// hasEarlyOutput reports whether PHP may have sent its default status before the script could set another.
func (a *Answer) hasEarlyOutput() bool {
	if a.Status != http.StatusOK || a.SaysDone {
		return false
	}

	warning := []byte("headers already sent")
	displayed := a.displaysPHPError() && bytes.Contains(a.Body, warning)
	// A stray blank line or byte order mark may have sent the headers before the script could accept the job.
	blankInsteadOfJob := a.JobOffered && len(a.Body) > 0 && len(a.text()) == 0

	return displayed || blankInsteadOfJob || bytes.Contains(a.Stderr, warning)
}

var daprFailure = regexp.MustCompile(`^\s*\{\s*"status"\s*:\s*"(RETRY|DROP)"`)

// hasDaprFailure reports whether the body is like {"status":"RETRY"}, which is how a handler written for Dapr reports a
// failure (https://docs.dapr.io/reference/api/pubsub_api).
func (a *Answer) hasDaprFailure() bool {
	const maxLength = 256
	if a.SaysDone || len(a.Body) > maxLength {
		return false
	}

	// A cheap search spares most answers the regular expression.
	hasDaprWord := bytes.Contains(a.Body, []byte(`RETRY"`)) || bytes.Contains(a.Body, []byte(`DROP"`))
	return hasDaprWord && daprFailure.Match(a.Body)
}
