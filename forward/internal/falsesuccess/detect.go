package falsesuccess

import (
	"bytes"
	"net/http"
	"regexp"

	"rabbitonce/forward/proxies"
)

// Signs are the ways in which a success looks like an error.
type Signs struct {
	SourceCode     bool // of PHP
	FatalError     bool // of PHP
	LoginRedirect  bool
	EarlyOutput    bool // PHP may have sent its default status before the script could set another
	Blank          bool // a 200 has only white space or a byte order mark
	WebPage        bool
	ErrorBody      bool // in JSON or XML
	Trouble        bool // in plain text
	EmptyFromProxy bool
}

// Answer is a complete answer that its status or Delivery-Action makes a success.
type Answer struct {
	Status    int
	Header    http.Header
	RawHeader []byte // in place of Header, if that was not parsed
	Body      []byte // its start, unpacked
	IsCut     bool   // Body may be only the start
	Stderr    []byte // FastCGI only
	Fatal     bool   // PHP reported a fatal error outside Body
	LateError bool   // the JSON that Body begins reports an error further on
}

// Signs returns all that the answer shows.
func (a *Answer) Signs() Signs {
	text := trim(a.Body)

	signs := Signs{
		SourceCode:    a.isSourceCode(text),
		FatalError:    a.Fatal || a.displaysFatalError(),
		LoginRedirect: a.Status/100 == 3 && IsLoginLocation(string(a.headerValue("Location"))),
	}
	if a.Status/100 != 2 { // a success by the user's choice, such as 409 with the framework's error page
		return signs
	}

	signs.EarlyOutput = a.hasEarlyOutput(text)
	signs.Blank = a.Status == http.StatusOK && len(a.Body) > 0 && len(text) == 0
	signs.WebPage = isWebPage(text) && a.Status != http.StatusCreated // no login or maintenance page has that status
	signs.EmptyFromProxy = a.isEmptyFromProxy()

	printed := a.withoutWarnings(text)
	signs.ErrorBody = HasError(printed) || a.LateError
	signs.Trouble = a.reportsTrouble(printed)
	return signs
}

// HasError reports whether a body is an error in JSON or XML.
func HasError(body []byte) bool {
	text := trim(body)
	return isXMLFault(text) || isJSONError(text)
}

// loginLocation matches a URL with a word for a login before its query. /authors/ and /blogindex have none.
var loginLocation = regexp.MustCompile(`(?i)^[^?#]*(\b|_)(log[-_]?[io]n|sign[-_]?in|sso|o?auth2?|authorize|sessions?/new)(\b|_)`)

// IsLoginLocation reports whether a redirect seems to lead to a login.
func IsLoginLocation(location string) bool { return loginLocation.MatchString(location) }

// isEmptyFromProxy reports whether the answer is an empty 200 that a proxy seems to have sent without the service.
func (a *Answer) isEmptyFromProxy() bool {
	isEmpty200 := a.Status == http.StatusOK && len(a.Body) == 0
	if !isEmpty200 || !proxies.SendsEmpty200(string(a.headerValue("Server"))) {
		return false
	}

	passedOn := len(a.Header["Server"]) > 1 || len(a.headerValue("Via")) > 0
	return !passedOn && len(a.headerValue("Content-Type")) == 0
}

// headerValue returns the first value of a header, from RawHeader if that is set. It is empty for a missing header.
func (a *Answer) headerValue(name string) []byte {
	if a.RawHeader == nil {
		return []byte(a.Header.Get(name))
	}

	colon := len(name) // its position in a line with this name
	for line := range bytes.Lines(a.RawHeader) {
		if hasPrefixFold(line, name) && len(line) > colon && line[colon] == ':' {
			return bytes.TrimSpace(line[colon+1:])
		}
	}
	return nil
}

// trim returns a body without a byte order mark and surrounding white space.
func trim(body []byte) []byte {
	return bytes.TrimSpace(bytes.TrimPrefix(body, []byte("\ufeff")))
}

func hasPrefixFold(text []byte, prefix string) bool {
	return len(text) >= len(prefix) && bytes.EqualFold(text[:len(prefix)], []byte(prefix))
}
