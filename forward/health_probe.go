package forward

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// probeTimeout limits a test of the port. Such a test takes no turn.
const probeTimeout = 5 * time.Second

// HostHint names a cause of the status 400 that has nothing to do with the request's body.
const HostHint = "If the service refuses the host name, as Django does outside ALLOWED_HOSTS, set Host in FORWARD_HEADERS"

var errHealthPath = errors.New(
	"FORWARD_HEALTH_PATH must be a path on the service that starts with /, such as /healthz, without # part, or the word lookup")

// Probe checks that the service accepts requests: it must answer FORWARD_HEALTH_STATUS at FORWARD_HEALTH_PATH or,
// without a health path, accept a connection. The error names the address that was tried.
//
// With a login, Probe replaces a session that has ended, and fails unless the health check needs a session.
func (c *Client) Probe(ctx context.Context) error {
	if err := c.probePort(ctx); err != nil {
		return err
	}
	if c.health == nil {
		return nil
	}
	return c.probeHealthPath(ctx)
}

// probePort checks that the service accepts a connection, unless the health check will show that.
func (c *Client) probePort(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()

	if err := c.recheckWrongPort(ctx); err != nil {
		return err
	}
	if c.health != nil && c.healthServer().sameServer(c.target) {
		return nil
	}

	return c.probeConnection(ctx)
}

// probeHealthPath sends the health check, and returns an error unless its answer means that the service is up.
func (c *Client) probeHealthPath(ctx context.Context) error {
	answer, err := c.checkHealth(ctx)
	if err != nil {
		return err
	}

	if answer.err == nil && c.healthServer().sameServer(c.target) {
		c.rememberHTTP()
	}
	if !answer.passed {
		return c.healthError(ctx, answer)
	}
	return c.proveHealthNeedsSession(ctx)
}

// healthStatusError is an answer of the health path that does not mean that the service is up.
type healthStatusError struct {
	status int
	wanted error
}

func (e healthStatusError) Error() string { return fmt.Sprintf("status %d, %v", e.status, e.wanted) }

// HealthStatus returns the status of the answer.
func (e healthStatusError) HealthStatus() int { return e.status }

// whyUnhealthy is the reason, in /status, of a service that answers its health check with a failure.
const whyUnhealthy = "unhealthy"

// Why tells the status page that the service was reached.
func (healthStatusError) Why() string { return whyUnhealthy }

// MissingPath is a path that no service has.
const MissingPath = "/rabbitonce-no-such-path"

// ProbeMissingPath sends GET to MissingPath, and returns the status and whether the body is empty. A server that
// answers 2xx there may also answer messages without passing them to the service. The error wraps ErrTLSPort or
// ErrNotHTTP if the port seems wrong.
func (c *Client) ProbeMissingPath(ctx context.Context) (status int, empty bool, err error) {
	ctx, cancel, headers, err := c.beginCall(ctx, fixed(c.latestHeaders()))
	if err != nil {
		return 0, false, err
	}
	defer cancel()

	missingURL := &url.URL{Scheme: c.target.url.Scheme, Host: c.target.url.Host, Path: MissingPath}
	response, err := c.target.transport.RoundTrip(headers.newGet(ctx, missingURL))
	if err != nil {
		return 0, false, c.explainMissingPathError(ctx, err)
	}

	body, _ := io.ReadAll(io.LimitReader(response.Body, maxExcerpt)) // a partial body is enough
	_ = response.Body.Close()

	if missingURL.Scheme == "http" && tlsRefusals.Match(body) {
		return 0, false, c.tlsPortError()
	}
	return response.StatusCode, len(body) == 0, nil
}

// explainMissingPathError probes the port after the GET of MissingPath failed with err. It returns what is wrong with
// the port, or else err with the address.
func (c *Client) explainMissingPathError(ctx context.Context, err error) error {
	hungUp := lacksHTTP(err) && !errors.Is(err, ErrNotHTTP)

	switch {
	case hungUp: // no proof yet: a server may hang up on unknown paths only
		if _, portErr := c.checkProtocol(ctx); portErr != nil {
			err = portErr
		}
	case c.target.url.Scheme == "http" && c.speaksTLS(ctx):
		return c.tlsPortError()
	case errors.Is(err, ErrNotHTTP):
		err = errUnknownProtocol
	}

	return c.redact(fmt.Errorf("get %s: %w", c.target.describePath(MissingPath), err))
}

// newGet returns a GET request with the headers that do not depend on a message.
func (q *queueHeaders) newGet(ctx context.Context, u *url.URL) *http.Request {
	request := &http.Request{
		Method: http.MethodGet,
		URL:    u,
		Host:   q.host,
		Header: http.Header{},
	}
	for _, header := range q.static {
		if !isPrecondition(header.name) {
			request.Header[header.name] = []string{header.value}
		}
	}

	return request.WithContext(ctx)
}

// healthURL returns the service's URL with the path and query of FORWARD_HEALTH_PATH, or nil if that is not set.
func healthURL(service url.URL, path string) (*url.URL, error) {
	if path == "" {
		return nil, nil
	}
	if path == healthByLookup { // the search has its own URL
		return &service, nil
	}
	if !strings.HasPrefix(path, "/") || strings.Contains(path, "#") {
		return nil, errHealthPath
	}

	parsed, err := url.Parse(path) // finds a host if the path starts with //
	if err != nil || parsed.Host != "" || !isLegalQuery(parsed.RawQuery) {
		return nil, errHealthPath
	}

	service.Path = parsed.Path
	service.RawPath = parsed.RawPath
	service.RawQuery = parsed.RawQuery
	service.ForceQuery = parsed.ForceQuery
	return &service, nil
}
