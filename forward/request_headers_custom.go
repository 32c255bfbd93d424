package forward

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"rabbitonce/forward/internal/contenttype"
	"rabbitonce/forward/internal/login"
)

// queueHeaders holds the headers that the settings of a queue determine.
type queueHeaders struct {
	static      []staticHeader // the same for all messages
	dynamic     []customHeader // with placeholders
	contentType template       // replaces the type of every message; nil if not set
	host        string
	encodedHost string
	closeConn   bool // each request gets a new connection
	setsAccept  bool // FORWARD_HEADERS has a line for Accept, which may be empty

	session *login.Session // has filled the login's placeholders; nil without a login
}

type staticHeader struct {
	name  string
	value string
}

// customHeader is one line of FORWARD_HEADERS.
type customHeader struct {
	name  string
	value template
}

// hasPlaceholder reports whether the header's value depends on the message.
func (h customHeader) hasPlaceholder() bool { return len(h.value.placeholders()) > 0 }

// newQueueHeaders merges the built-in headers with the custom ones. A custom header replaces a built-in one of the same
// name.
func newQueueHeaders(queue string, target *target, custom []customHeader) (queueHeaders, error) {
	headers := queueHeaders{host: target.url.Host}
	headers.addStatic("User-Agent", "rabbitonce")
	headers.addStatic(queueHeader, encodeValue(queue))
	if target.auth != "" {
		headers.addStatic("Authorization", target.auth)
	}

	for _, header := range custom {
		headers.setCustom(header)
	}

	var err error
	headers.encodedHost, err = encodeHost(target.url, headers.host)
	if err != nil {
		return headers, fmt.Errorf("FORWARD_URL has an invalid host: %w", err)
	}
	return headers, nil
}

func (q *queueHeaders) addStatic(name, value string) {
	q.static = append(q.static, staticHeader{name: name, value: value})
}

// setCustom applies one line of FORWARD_HEADERS, in place of any built-in header of that name.
// An empty value only removes the built-in header.
func (q *queueHeaders) setCustom(header customHeader) {
	q.static = slices.DeleteFunc(q.static, func(builtIn staticHeader) bool { return builtIn.name == header.name })
	if header.name == "Accept" {
		q.setsAccept = true
	}

	value := header.value.String()
	switch {
	case header.name == "Content-Type":
		q.contentType = header.value
	case header.hasPlaceholder():
		q.dynamic = append(q.dynamic, header)
	case header.name == "Host":
		q.host = value
	case isConnectionClose(header.name, value):
		q.closeConn = true
	case value != "":
		q.addStatic(header.name, value)
	}
}

// encodeHost returns the Host header as net/http sends it: international names in Punycode, IPv6 addresses without
// their zone.
func encodeHost(u *url.URL, host string) (string, error) {
	// net/http does not export this encoding, so write a request and read it back.
	var wire bytes.Buffer
	sent := &http.Request{Method: http.MethodPost, URL: u, Host: host}
	if err := sent.Write(&wire); err != nil {
		return "", err
	}

	received, err := http.ReadRequest(bufio.NewReader(&wire))
	if err != nil {
		return "", err
	}
	return received.Host, nil
}

var (
	fieldName  = regexp.MustCompile("^[A-Za-z0-9!#$%&'*+.^_`|~-]+$") // RFC 9110, 5.6.2
	fieldValue = regexp.MustCompile(`^[\t -~]*$`)
)

// parseCustomHeaders parses FORWARD_HEADERS. Errors name the header or the line number, but never a value, which may be
// a secret.
func parseCustomHeaders(text, queue string) ([]customHeader, error) {
	var headers []customHeader
	for i, line := range strings.Split(text, "\n") {
		if strings.TrimSpace(line) == "" {
			continue
		}

		name, value, ok := strings.Cut(line, ":")
		name = strings.TrimSpace(name)
		value = strings.TrimSpace(value)
		if !ok || !fieldName.MatchString(name) {
			return nil, fmt.Errorf(`FORWARD_HEADERS has an invalid line %d: write one "Name: value" per line`, i+1)
		}

		reason := whyReserved(strings.ToLower(name))
		if reason != "" && !isConnectionClose(name, value) { // "Connection: close" is how operators disable reuse
			return nil, fmt.Errorf("FORWARD_HEADERS sets %s, which %s", name, reason)
		}

		sameName := func(earlier customHeader) bool { return earlier.name == http.CanonicalHeaderKey(name) }
		if slices.ContainsFunc(headers, sameName) {
			return nil, fmt.Errorf("FORWARD_HEADERS sets %s twice: keep one line", name)
		}

		header, err := newCustomHeader(name, value, queue)
		if err != nil {
			return nil, err
		}
		headers = append(headers, header)
	}

	return headers, nil
}

// newCustomHeader parses and validates the value of one header in FORWARD_HEADERS.
func newCustomHeader(name, value, queue string) (customHeader, error) {
	parsed, unknownNames := parseTemplate(value, queue, encodeValue)
	unknownNames = slices.DeleteFunc(unknownNames, isSessionPlaceholder)
	hasMisspelledPlaceholder := slices.ContainsFunc(unknownNames, placeholderName.MatchString)
	if hasMisspelledPlaceholder { // other text in braces, such as JSON, is allowed
		return customHeader{}, fmt.Errorf("FORWARD_HEADERS: %s %w", name, errPlaceholder)
	}
	if !fieldValue.MatchString(parsed.sample()) {
		return customHeader{}, fmt.Errorf(
			"FORWARD_HEADERS sets %s to a value with characters that HTTP cannot carry: percent-encode them", name)
	}

	header := customHeader{name: http.CanonicalHeaderKey(name), value: parsed}
	switch header.name {
	case "Content-Type":
		if !header.hasPlaceholder() && !contenttype.IsValid(parsed.String()) {
			return customHeader{}, errors.New(
				"FORWARD_HEADERS sets Content-Type to an invalid value: use a media type such as application/json")
		}
	case "Host":
		if header.hasPlaceholder() || !isHost(parsed.String()) {
			return customHeader{}, errors.New("FORWARD_HEADERS sets Host to an invalid value: " +
				"use a host name with an optional port, the same for all messages")
		}
	}

	return header, nil
}

// soapAction is how net/http spells SOAPAction. Some servers know only the spelling of SOAP 1.1.
const soapAction = "Soapaction"

// wireName returns a canonical name as it is sent.
func wireName(name string) string {
	if name == soapAction {
		return "SOAPAction"
	}
	return name
}

// respellSOAPAction prepares headers for being written by net/http.
func respellSOAPAction(header http.Header) {
	if values, found := header[soapAction]; found {
		delete(header, soapAction)
		header[wireName(soapAction)] = values
	}
}

// isPrecondition reports whether a header such as If-None-Match is meant for the work alone. A health check or lookup
// would get 304 or 412 with it (RFC 9110, 13.1).
func isPrecondition(name string) bool { return strings.HasPrefix(name, "If-") }

// isHost reports whether s is a host with an optional port, and nothing else.
func isHost(s string) bool {
	u, err := url.Parse("http://" + s + "/")
	return err == nil && s != "" && u.Host == s
}

// isConnectionClose matches the only connection header that the operator may set. Many services close connections right
// after an answer while they reload, and a request sent at that moment has an unknown outcome.
func isConnectionClose(name, value string) bool {
	return strings.EqualFold(name, "Connection") && strings.EqualFold(value, "close")
}

// whyReserved returns why the operator cannot set a header, or "". The name is in lower case.
func whyReserved(name string) string {
	switch name {
	case "content-length", "transfer-encoding", "connection", "keep-alive",
		"te", "trailer", "upgrade", "expect", "proxy-connection":
		return "belongs to the connection and not to the message"
	case "content-encoding", "traceparent", "tracestate", "baggage":
		return "is taken from the message"
	case "idempotency-key":
		return "is the message's ID: see DEDUP_ID_FROM"
	}

	if strings.HasPrefix(name, "delivery-") || strings.HasPrefix(name, "rabbitmq-") {
		return "has a prefix that is reserved for rabbitonce"
	}
	return ""
}
