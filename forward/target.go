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
)

const (
	// maxSocketPath is the longest path of a Unix socket on Linux, without the terminating zero (unix(7)).
	maxSocketPath = 107
	// maxURI limits a filled path and query. Servers refuse request lines over 4 KiB (gunicorn) or 8 KiB (nginx, Apache).
	maxURI = 4000
)

// These texts follow the name of the variable. They never quote the URL, which may contain credentials.
var (
	errURLMissing = errors.New("is missing: set it to where messages go, such as http://localhost:8080/messages")
	errURLSyntax  = errors.New("is not a valid URL: write http://host:port/path, https://host:port/path, " +
		"unix:/path/to.sock:/http/path or fastcgi://host:port/path/to/script.php, with special characters in credentials and query percent-encoded")
	errURLPort     = errors.New("has an invalid port: use a number from 1 to 65535")
	errURLFragment = errors.New("has a # part, which HTTP does not send: remove it or write it as %23")
	errURLSocket   = fmt.Errorf("needs the absolute path of a socket of at most %d bytes: write unix:/path/to.sock:/http/path", maxSocketPath)
	errURLPlace    = errors.New("has a placeholder outside its path and query: move it there")
	errURLBraces   = errors.New("has an unmatched { or }: write a placeholder like {queue}, or %7B and %7D for the characters themselves")
	errURLDots     = errors.New("has a path segment . or .. (after {queue} was filled in): use another path or queue name")
)

// target is a parsed FORWARD_URL or FORWARD_LOOKUP_URL.
type target struct {
	variable    string
	url         *url.URL // without credentials, and with sample values for the placeholders
	path, query template // query includes the question mark
	fixedURI    string   // the request URI if there are no placeholders
	auth        string   // the Authorization header for credentials in the URL, or ""
	network     string   // tcp or unix
	addresses   []string // tried in order
	php         *phpPool // nil unless the URL is one of FastCGI

	// Set by configureDialing.
	caFile      string
	dialAddress func(ctx context.Context, network, address string) (net.Conn, error)
	transport   http.RoundTripper // only for requests that are safe to repeat
}

// newTarget parses the URL in a variable for a queue. Errors start with the variable's name.
func newTarget(variable, raw, queue string) (*target, error) {
	t := &target{variable: variable}
	err := errURLMissing
	if rest, ok := strings.CutPrefix(raw, "unix:"); ok {
		err = t.parseUnix(rest, queue)
	} else if isFastCGI(raw) {
		err = t.parseFastCGI(raw, queue)
	} else if raw != "" {
		err = t.parseHTTP(raw, queue)
	}
	if err != nil {
		return nil, fmt.Errorf("%s %w", variable, err)
	}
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

// parseUnix parses /path/to.sock[:/http/path].
func (t *target) parseUnix(raw, queue string) error {
	file, path, hasPath := strings.Cut(strings.TrimPrefix(raw, "//"), ":")
	switch {
	case !strings.HasPrefix(file, "/") || len(file) > maxSocketPath:
		return errURLSocket
	case strings.ContainsAny(file, "{}"):
		return errURLPlace
	case !hasPath:
		path = "/"
	case !strings.HasPrefix(path, "/"):
		return errURLSyntax
	}
	err := t.parseHTTP("http://localhost"+path, queue)
	t.network, t.addresses = "unix", []string{file}
	return err
}

// urlParts splits a URL into origin, path and query without decoding them.
var urlParts = regexp.MustCompile(`(?s)^(.*?://[^/?]*)([^?]*)(.*)$`)

// parseHTTP parses an http or https URL. It drops the errors of url.Parse, because they quote the URL.
func (t *target) parseHTTP(raw, queue string) error {
	if strings.Contains(raw, "#") {
		return errURLFragment
	}
	parts := urlParts.FindStringSubmatch(raw)
	if parts == nil {
		return errURLSyntax
	}
	origin := parts[1]
	path, unknownInPath := parseTemplate(parts[2], queue, url.PathEscape)
	query, unknownInQuery := parseTemplate(parts[3], queue, url.QueryEscape)
	sample := origin + path.sample() + query.sample()
	u, err := url.Parse(sample)
	switch {
	case strings.ContainsAny(origin, "{}"):
		return errURLPlace
	case len(unknownInPath) > 0:
		return fmt.Errorf("%w; found {%s}", errPlaceholder, unknownInPath[0])
	case len(unknownInQuery) > 0: // not shown, because a query may contain secrets
		return errPlaceholder
	case strings.ContainsAny(sample, "{}"):
		return errURLBraces
	case err != nil || u.Hostname() == "" || (u.Scheme != "http" && u.Scheme != "https") || !isLegalQuery(u.RawQuery):
		return errURLSyntax
	case hasDotSegment(u):
		return errURLDots
	}
	t.url, t.path, t.query, t.network = u, path, query, "tcp"
	t.addresses, err = tcpAddresses(u)
	return err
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

// urlFor fills the placeholders with the values of a message.
func (t *target) urlFor(r *Request) (*url.URL, error) {
	path, err := t.path.fillPath(r)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", t.variable, err)
	}
	query := t.query.fill(r, url.QueryEscape)
	if size := len(path) + len(query); size > maxURI {
		return nil, fmt.Errorf("%s: %w: its path and query would have %d bytes, more than %d", t.variable, errNoURL, size, maxURI)
	}
	ref, err := url.Parse("http://host" + path + query)
	if err != nil || hasDotSegment(ref) {
		return nil, fmt.Errorf("%s: %w: its path would have a . or .. segment", t.variable, errNoURL)
	}
	u := *t.url
	u.Path, u.RawPath, u.RawQuery = ref.Path, ref.RawPath, ref.RawQuery
	return &u, nil
}

func (t *target) placeholders() []string { return slices.Concat(t.path, t.query).placeholders() }

func (t *target) sameServer(other *target) bool {
	return t.network == other.network && t.url.Scheme == other.url.Scheme && slices.Equal(t.addresses, other.addresses)
}

// String names the target in logs and errors, without credentials and query.
func (t *target) String() string {
	if t.php != nil && !t.php.script.Routed {
		return t.origin()
	}
	if t.fixedURI != "" {
		return t.origin() + t.url.EscapedPath()
	}
	return t.origin() + t.path.String()
}

// locate names another path on the target's server in errors. Without a front controller, that is a script beside the handler.
func (t *target) locate(escapedPath string) string {
	origin := t.origin()
	if t.php != nil && !t.php.script.Routed {
		origin = origin[:strings.LastIndexByte(origin, '/')]
	}
	return origin + escapedPath
}

func (t *target) origin() string {
	if t.php != nil {
		return t.php.origin
	}
	if t.network == "unix" {
		return "unix:" + t.addresses[0] + ":"
	}
	return t.url.Scheme + "://" + t.url.Host
}

// hasDotSegment reports whether a server would resolve the path to another one.
func hasDotSegment(u *url.URL) bool {
	for segment := range strings.SplitSeq(u.EscapedPath(), "/") {
		if s, err := url.PathUnescape(segment); err != nil || s == "." || s == ".." {
			return true
		}
	}
	return false
}

// isLegalQuery reports whether a query is visible ASCII. It is sent unchanged, and a space would break the request line.
func isLegalQuery(query string) bool {
	return !strings.ContainsFunc(query, func(c rune) bool { return c <= ' ' || c >= 0x7f })
}
