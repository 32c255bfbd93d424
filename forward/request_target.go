package forward

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"rabbitonce/forward/internal/clientcert"
	"rabbitonce/forward/internal/secret"
)

const (
	// maxSocketPath is the longest path of a Unix socket on Linux, without the terminating zero (unix(7)).
	maxSocketPath = 107
	// maxURI limits a filled path and query. Servers refuse request lines over 4 KiB (gunicorn) or 8 KiB (nginx,
	// Apache).
	maxURI = 4000
)

// These texts follow the name of the variable. They never quote the URL, which may contain credentials.
var (
	errURLMissing = errors.New("is missing: set it to where messages go, such as http://localhost:8080/messages")
	errURLSyntax  = errors.New("is not a valid URL: write http://host:port/path, https://host:port/path, " +
		"unix:/path/to.sock:/http/path or fastcgi://host:port/path/to/script.php, " +
		"with special characters in credentials and query percent-encoded")
	errURLPort     = errors.New("has an invalid port: use a number from 1 to 65535")
	errURLFragment = errors.New("has a # part, which HTTP does not send: remove it or write it as %23")
	errURLSocket   = fmt.Errorf(
		"needs the absolute path of a socket of at most %d bytes: write unix:/path/to.sock:/http/path", maxSocketPath)
	errURLMisplacedPlaceholder = errors.New("has a placeholder outside its path and query: move it there")
	errURLBraces               = errors.New(
		"has an unmatched { or }: write a placeholder like {queue}, or %7B and %7D for the characters themselves")
	errURLDots = errors.New(
		"has a path segment . or .. (after {queue} was filled in): use another path or queue name")
)

// target is a parsed FORWARD_URL or FORWARD_LOOKUP_URL.
type target struct {
	variable  string   // the name of the setting
	queue     string   // is no secret, however it looks
	url       *url.URL // without credentials, and with sample values for the placeholders
	path      template
	query     template // includes the question mark
	fixedURI  string   // the request URI if there are no placeholders
	auth      string   // the Authorization header for credentials in the URL, or ""
	network   string   // tcp or unix
	addresses []string // tried in order
	php       *phpPool // nil unless the URL is one of FastCGI
	hidesPath bool     // the path is a secret, which a health path may repeat

	// Set by configureDialing.
	caFile      string
	certificate clientcert.Files
	dialAddress func(ctx context.Context, network, address string) (net.Conn, error)
	transport   http.RoundTripper // only for requests that are safe to repeat
}

// newTarget parses raw, the URL in the setting named variable, for a queue. Errors start with the variable's name.
func newTarget(variable, raw, queue string) (*target, error) {
	t := &target{variable: variable, queue: queue}
	if err := t.parse(raw, queue); err != nil {
		return nil, fmt.Errorf("%s %w", variable, err)
	}

	// Move the credentials from the URL into the Authorization header.
	if user := t.url.User; user != nil {
		password, _ := user.Password()
		t.auth = "Basic " + base64.StdEncoding.EncodeToString([]byte(user.Username()+":"+password))
		t.url.User = nil
	}

	if len(t.placeholders()) == 0 {
		t.fixedURI = t.url.RequestURI()
	}
	return t, nil
}

// parse fills t from a URL of any supported scheme.
func (t *target) parse(raw, queue string) error {
	switch {
	case raw == "":
		return errURLMissing
	case strings.HasPrefix(raw, "unix:"):
		return t.parseUnix(strings.TrimPrefix(raw, "unix:"), queue)
	case isFastCGI(raw):
		return t.parseFastCGI(raw, queue)
	default:
		return t.parseHTTP(raw, queue)
	}
}

// parseUnix fills t from /path/to.sock[:/http/path].
func (t *target) parseUnix(raw, queue string) error {
	socket, path, hasPath := strings.Cut(strings.TrimPrefix(raw, "//"), ":")
	if !hasPath {
		path = "/"
	}

	switch {
	case !strings.HasPrefix(socket, "/") || len(socket) > maxSocketPath:
		return errURLSocket
	case strings.ContainsAny(socket, "{}"):
		return errURLMisplacedPlaceholder
	case !strings.HasPrefix(path, "/"):
		return errURLSyntax
	}

	// Requests look like those to localhost, but go to the socket.
	err := t.parseHTTP("http://localhost"+path, queue)
	t.network = "unix"
	t.addresses = []string{socket}
	return err
}

// urlParts holds the parts of a URL as they were written.
type urlParts struct {
	origin string
	path   string
	query  string // includes the question mark
}

var urlPattern = regexp.MustCompile(`(?s)^(.*?://[^/?]*)([^?]*)(.*)$`)

// splitURL splits a URL without decoding it. It returns false if the URL has no "://".
func splitURL(raw string) (urlParts, bool) {
	match := urlPattern.FindStringSubmatch(raw)
	if match == nil {
		return urlParts{}, false
	}
	return urlParts{origin: match[1], path: match[2], query: match[3]}, true
}

// parseHTTP fills t from an http or https URL.
func (t *target) parseHTTP(raw, queue string) error {
	if strings.Contains(raw, "#") {
		return errURLFragment
	}

	parts, ok := splitURL(raw)
	if !ok {
		return errURLSyntax
	}
	if strings.ContainsAny(parts.origin, "{}") {
		return errURLMisplacedPlaceholder
	}

	path, unknownInPath := parseTemplate(parts.path, queue, url.PathEscape)
	if len(unknownInPath) > 0 {
		return fmt.Errorf("%w; found {%s}", errURLPlaceholder, unknownInPath[0])
	}

	query, unknownInQuery := parseTemplate(parts.query, queue, url.QueryEscape)
	if len(unknownInQuery) > 0 { // not shown, because a query may contain secrets
		return errURLPlaceholder
	}

	sampleURL, err := parseSampleURL(parts.origin + path.sample() + query.sample())
	if err != nil {
		return err
	}

	t.url = sampleURL
	t.path = path
	t.query = query
	t.network = "tcp"
	t.addresses, err = tcpAddresses(sampleURL)
	return err
}

// parseSampleURL validates an http or https URL whose placeholders were filled with sample values.
// It drops the errors of url.Parse, because they quote the URL.
func parseSampleURL(sample string) (*url.URL, error) {
	if strings.ContainsAny(sample, "{}") {
		return nil, errURLBraces
	}

	parsed, err := url.Parse(sample)
	if err != nil {
		return nil, errURLSyntax
	}

	isHTTP := parsed.Scheme == "http" || parsed.Scheme == "https"
	if !isHTTP || parsed.Hostname() == "" || !isLegalQuery(parsed.RawQuery) {
		return nil, errURLSyntax
	}
	if hasDotSegment(parsed) {
		return nil, errURLDots
	}
	return parsed, nil
}

// requestURI returns the path and query for a message's request line.
func (t *target) requestURI(r *Request) (string, error) {
	if t.fixedURI != "" {
		return t.fixedURI, nil
	}
	u, err := t.urlFor(r)
	if err != nil {
		return "", err
	}
	return u.RequestURI(), nil
}

// urlFor returns the target's URL with the placeholders filled from a message.
func (t *target) urlFor(r *Request) (*url.URL, error) {
	filled, err := t.urlWith(r.placeholderValue)
	if err == nil {
		return filled, nil
	}

	for _, name := range t.path.placeholders() {
		if hint := r.caseHint(name); hint != "" {
			return nil, fmt.Errorf("%w; %s", err, hint)
		}
	}
	return nil, err
}

// urlWith returns the target's URL with each placeholder replaced by its escaped value.
func (t *target) urlWith(valueOf func(name string) string) (*url.URL, error) {
	path, err := t.path.fillPath(valueOf)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", t.variable, err)
	}

	query := t.query.fillQuery(valueOf)
	if len(path)+len(query) > maxURI {
		return nil, fmt.Errorf("%s: %w: its path and query would have more than %d bytes", t.variable, errNoURL, maxURI)
	}

	parsed, err := url.Parse("http://host" + path + query) // only the path and query are used
	if err != nil || hasDotSegment(parsed) {
		return nil, fmt.Errorf("%s: %w: its path would have a . or .. segment", t.variable, errNoURL)
	}

	filled := *t.url
	filled.Path = parsed.Path
	filled.RawPath = parsed.RawPath
	filled.RawQuery = parsed.RawQuery
	return &filled, nil
}

func (t *target) placeholders() []string { return slices.Concat(t.path, t.query).placeholders() }

func (t *target) sameServer(other *target) bool {
	return t.network == other.network && t.url.Scheme == other.url.Scheme && slices.Equal(t.addresses, other.addresses)
}

// String names the target in logs and errors, without credentials and query.
func (t *target) String() string {
	if t.php != nil && !t.php.script.Routed { // the URL ends with the script, which the origin includes
		return t.origin()
	}
	return t.origin() + t.shownPath(t.writtenPath())
}

// writtenPath returns the escaped path, with its placeholders.
func (t *target) writtenPath() string {
	if t.fixedURI != "" {
		return t.url.EscapedPath()
	}
	return t.path.String()
}

// shownPath masks the tokens in a path, or all of it if the target is a secret. A final slash stays, because it explains
// many redirects.
func (t *target) shownPath(path string) string {
	switch {
	case !t.hidesPath || path == "" || path == "/":
		return secret.HideTokens(path, url.PathEscape(t.queue))
	case strings.HasSuffix(path, "/"):
		return "/" + secret.Mask + "/"
	default:
		return "/" + secret.Mask
	}
}

// describePath returns the URL of another path on the target's server, for use in errors. If the target is a PHP script
// that is not a router, the path names a file in that script's directory.
func (t *target) describePath(escapedPath string) string {
	origin := t.origin()
	if t.php != nil && !t.php.script.Routed {
		origin = origin[:strings.LastIndexByte(origin, '/')] // drop the script's name
	}
	return origin + t.shownPath(escapedPath)
}

// origin returns the part of the URL before the request path, without credentials. For FastCGI it includes the script.
func (t *target) origin() string {
	if t.php != nil {
		return t.php.origin
	}
	if t.network == "unix" {
		return "unix:" + t.addresses[0] + ":"
	}
	return t.url.Scheme + "://" + t.url.Host
}

// hasDotSegment reports whether the path has a "." or ".." segment, which a server would resolve to another path.
// A segment that cannot be decoded counts, too.
func hasDotSegment(u *url.URL) bool {
	for segment := range strings.SplitSeq(u.EscapedPath(), "/") {
		decoded, err := url.PathUnescape(segment)
		if err != nil || decoded == "." || decoded == ".." {
			return true
		}
	}
	return false
}

// isLegalQuery reports whether a query is visible ASCII. It is sent unchanged, and a space would break the request
// line.
func isLegalQuery(query string) bool {
	return !strings.ContainsFunc(query, func(c rune) bool { return c <= ' ' || c > '~' })
}
