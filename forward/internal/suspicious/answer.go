package suspicious

import (
	"bytes"
	"encoding/json"
	"net/http"
	"regexp"

	"rabbitonce/forward/internal/fastcgi"
	"rabbitonce/forward/proxies"
)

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
	pageStart     = regexp.MustCompile(`(?is)^(<\?xml[^>]*>\s*|<!--.*?-->\s*)*<(!doctype\s+html|html|head|body|meta|title|h1|form)[\s>]`)
	passwordField = regexp.MustCompile(`type=["']?password`)
	// fileTag is the ETag that web servers make of a file's size and time.
	fileTag = regexp.MustCompile(`^"[0-9a-f]+(-[0-9a-f]+){1,2}"$`)
)

// text returns the body from its first visible character on.
func (a *Answer) text() []byte {
	return bytes.TrimSpace(bytes.TrimPrefix(a.Body, []byte("\ufeff")))
}

// field returns the first value of a header.
func (a *Answer) field(name string) []byte {
	if a.RawHeader == nil {
		return []byte(a.Header.Get(name))
	}

	for line := range bytes.Lines(a.RawHeader) {
		if len(line) > len(name) && line[len(name)] == ':' && bytes.EqualFold(line[:len(name)], []byte(name)) {
			return bytes.TrimSpace(line[len(name)+1:])
		}
	}
	return nil
}

func (a *Answer) isSourceCode() bool { return bytes.HasPrefix(a.text(), []byte("<?php")) }

// isWebPage ignores the content type, because PHP and Express call any text HTML.
func (a *Answer) isWebPage() bool {
	text := a.text()
	return bytes.HasPrefix(text, []byte("<")) && pageStart.Match(text[:min(len(text), 1<<10)])
}

// isLoginOrFile reports whether a web page is of a sort that no handler answers.
func (a *Answer) isLoginOrFile() bool {
	isFile := string(a.field("Accept-Ranges")) == "bytes" && len(a.field("Last-Modified")) > 0
	return isFile || fileTag.Match(a.field("Etag")) || passwordField.Match(a.Body)
}

func (a *Answer) isProxysEmpty200() bool {
	if a.Status != http.StatusOK || len(a.Body) > 0 || !proxies.SendsEmpty200(string(a.field("Server"))) {
		return false
	}
	return len(a.Header["Server"]) <= 1 && len(a.field("Via")) == 0 && len(a.field("Content-Type")) == 0
}

// displaysPHPError reports whether the body may have a report of PHP. Valid JSON can only quote one.
func (a *Answer) displaysPHPError() bool {
	return bytes.Contains(a.Body, []byte(" on line ")) && !json.Valid(a.Body)
}

func (a *Answer) hasFatalError() bool {
	return a.Fatal || a.displaysPHPError() && fastcgi.DisplaysFatal(a.Body)
}

// hasEarlyOutput reports whether PHP may have sent its default status before the script could set another.
func (a *Answer) hasEarlyOutput() bool {
	if a.Status != http.StatusOK || a.SaysDone {
		return false
	}

	warning := []byte("headers already sent")
	displayed := a.displaysPHPError() && bytes.Contains(a.Body, warning)
	blankInsteadOfJob := a.JobOffered && len(a.Body) > 0 && len(a.text()) == 0

	return displayed || blankInsteadOfJob || bytes.Contains(a.Stderr, warning)
}
