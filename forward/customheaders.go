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
)

// queueHeaders holds the headers that the settings of a queue determine.
type queueHeaders struct {
	static      []staticHeader // the same for all messages
	dynamic     []customHeader // with placeholders
	contentType template       // replaces the type of every message; nil if not set
	secrets     []string       // removed from errors, longest first
	host        string
	encodedHost string
	closeConn   bool // each request gets a new connection
}

type staticHeader struct{ name, value string }

// customHeader is one line of FORWARD_HEADERS.
type customHeader struct {
	name  string
	value template
}

// newQueueHeaders merges the built-in headers with the custom ones. A custom header replaces a built-in one of the same name.
func newQueueHeaders(queue string, t *target, custom []customHeader) (queueHeaders, error) {
	q := queueHeaders{host: t.url.Host, static: []staticHeader{{"User-Agent", "rabbitonce"}, {queueHeader, encodeValue(queue)}}}
	if t.auth != "" {
		q.static = append(q.static, staticHeader{"Authorization", t.auth})
	}
	for _, h := range custom {
		q.static = slices.DeleteFunc(q.static, func(s staticHeader) bool { return s.name == h.name })
		switch value := h.value.String(); {
		case h.name == "Content-Type":
			q.contentType = h.value
		case len(h.value.placeholders()) > 0:
			q.dynamic = append(q.dynamic, h)
		case h.name == "Host":
			q.host = value
		case isConnectionClose(h.name, value):
			q.closeConn = true
		case value != "":
			q.static = append(q.static, staticHeader{h.name, value})
		}
	}
	var err error
	if q.encodedHost, err = encodeHost(t.url, q.host); err != nil {
		return q, fmt.Errorf("FORWARD_URL has an invalid host: %w", err)
	}
	return q, nil
}

// encodeHost returns the Host header as net/http sends it: international names in Punycode, IPv6 addresses without their zone.
func encodeHost(u *url.URL, host string) (string, error) {
	var wire bytes.Buffer
	if err := (&http.Request{Method: http.MethodPost, URL: u, Host: host}).Write(&wire); err != nil {
		return "", err
	}
	request, err := http.ReadRequest(bufio.NewReader(&wire))
	if err != nil {
		return "", err
	}
	return request.Host, nil
}

var (
	fieldName  = regexp.MustCompile("^[A-Za-z0-9!#$%&'*+.^_`|~-]+$") // RFC 9110, 5.6.2
	fieldValue = regexp.MustCompile(`^[\t -~]*$`)
)

// parseCustomHeaders parses FORWARD_HEADERS. Errors name the header or the line number, but never a value, which may be a secret.
func parseCustomHeaders(text, queue string) ([]customHeader, error) {
	var headers []customHeader
	for i, line := range strings.Split(text, "\n") {
		if strings.TrimSpace(line) == "" {
			continue
		}
		name, value, ok := strings.Cut(line, ":")
		name, value = strings.TrimSpace(name), strings.TrimSpace(value)
		if !ok || !fieldName.MatchString(name) {
			return nil, fmt.Errorf(`FORWARD_HEADERS has an invalid line %d: write one "Name: value" per line`, i+1)
		}
		if why := whyReserved(strings.ToLower(name)); why != "" && !isConnectionClose(name, value) {
			return nil, fmt.Errorf("FORWARD_HEADERS sets %s, which %s", name, why)
		}
		name, spelling := http.CanonicalHeaderKey(name), name
		parsed, unknown := parseTemplate(value, queue, encodeValue)
		switch {
		case slices.ContainsFunc(headers, func(h customHeader) bool { return h.name == name }):
			return nil, fmt.Errorf("FORWARD_HEADERS sets %s twice: keep one line", spelling)
		case slices.ContainsFunc(unknown, placeholderName.MatchString):
			return nil, fmt.Errorf("FORWARD_HEADERS: %s %w", spelling, errPlaceholder)
		case !fieldValue.MatchString(parsed.sample()):
			return nil, fmt.Errorf("FORWARD_HEADERS sets %s to a value with characters that HTTP cannot carry: percent-encode them", spelling)
		case name == "Content-Type" && len(parsed.placeholders()) == 0 && !isMediaType(parsed.String()):
			return nil, errors.New("FORWARD_HEADERS sets Content-Type to an invalid value: use a media type such as application/json")
		case name == "Host" && (len(parsed.placeholders()) > 0 || !isHost(parsed.String())):
			return nil, errors.New("FORWARD_HEADERS sets Host to an invalid value: use a host name with an optional port, the same for all messages")
		}
		headers = append(headers, customHeader{name, parsed})
	}
	return headers, nil
}

func isHost(s string) bool {
	u, err := url.Parse("http://" + s + "/")
	return err == nil && s != "" && u.Host == s
}

// isConnectionClose matches the only connection header that the operator may set. Many services close connections right after an answer
// while they reload, and a request sent at that moment has an unknown outcome.
func isConnectionClose(name, value string) bool {
	return strings.EqualFold(name, "Connection") && strings.EqualFold(value, "close")
}

// whyReserved returns why the operator cannot set a header, or "". The name is in lower case.
func whyReserved(name string) string {
	switch name {
	case "content-length", "transfer-encoding", "connection", "keep-alive", "te", "trailer", "upgrade", "expect", "proxy-connection":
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
