package falsesuccess

import (
	"bytes"
	"net/http"
	"regexp"

	"rabbitonce/forward/proxies"
)

// Sign is what makes a success look like an error.
type Sign uint8

// The signs. [Answer.Sign] shows what overrides each.
const (
	None Sign = iota
	SourceCode
	FatalError
	UnknownAction
	DoneBesideError
	EarlyOutput
	WebPage
	LoginRedirect
	ErrorBody
	EmptyFromProxy
)

// Answer is a complete answer that its status or Delivery-Action makes a success, with the facts of its request.
type Answer struct {
	Status    int
	Header    http.Header
	RawHeader []byte // in place of Header, if that was not parsed
	Body      []byte // its start, unpacked
	IsCut     bool   // Body may be only the start
	Stderr    []byte // FastCGI only
	Fatal     bool   // PHP reported a fatal error outside Body
	LateError bool   // the JSON that Body begins reports an error further on

	SaysDone      bool // in Delivery-Action
	UnknownAction bool // Delivery-Action has an unknown word
	HasDoneText   bool // FORWARD_DONE_TEXT has confirmed the work
	TrustsAll2xx  bool // FORWARD_STATUS_DONE lists every 2xx
	IsReply       bool // a caller gets the answer, and an error is a valid reply
	JobOffered    bool // the request allowed long work
}

// Sign returns the strongest sign that the answer does not confirm the work, or None.
func (a *Answer) Sign() Sign {
	text := trim(a.Body)

	switch {
	case a.isSourceCode(text): // the source also contains FORWARD_DONE_TEXT
		return SourceCode
	case a.Fatal, a.displaysFatalError():
		return FatalError
	case a.UnknownAction:
		return UnknownAction
	case a.SaysDone && a.Status/100 == 5:
		return DoneBesideError
	}

	if a.SaysDone || a.HasDoneText { // only a handler answers like this
		return None
	}

	switch {
	case a.Status/100 == 3 && IsLoginLocation(string(a.headerValue("Location"))):
		return LoginRedirect
	case a.Status/100 != 2: // a success by the user's choice, such as 409 with the framework's error page
		return None
	case a.hasEarlyOutput(text):
		return EarlyOutput
	case isWebPage(text) && a.Status != http.StatusCreated: // no login or maintenance page has that status
		return WebPage
	}

	switch {
	case a.TrustsAll2xx, a.IsReply:
		return None
	case isXMLFault(text), isJSONError(text), a.LateError:
		return ErrorBody
	case a.isEmptyFromProxy():
		return EmptyFromProxy
	}
	return None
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
