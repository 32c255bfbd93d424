package forward

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"
)

const probeTimeout = 5 * time.Second

// HostHint names a cause of the status 400 that has nothing to do with the request's body.
const HostHint = "If the service refuses the host name, as Django does outside ALLOWED_HOSTS, set Host in FORWARD_HEADERS"

var errHealthPath = errors.New("FORWARD_HEALTH_PATH must be a path on the service that starts with /, such as /healthz, without # part")

// Probe checks that the service accepts requests: it must answer FORWARD_HEALTH_STATUS at FORWARD_HEALTH_PATH or, without a
// health path, accept a connection. The error names the address that was tried.
func (c *Client) Probe(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	if c.tlsPort.Load() {
		if err := c.checkPlainHTTP(ctx); err != nil {
			return err
		}
	}
	if c.wrongPort.Load() {
		if proven, err := c.checkProtocol(ctx); proven {
			return err
		}
	}
	if c.health == nil {
		conn, err := c.target.openConn(ctx)
		if err != nil {
			return fmt.Errorf("connect to service: %w", err)
		}
		_ = conn.Close()
		return nil
	}
	address := c.target.locate(c.health.EscapedPath())
	response, err := c.target.transport.RoundTrip(c.newGet(ctx, c.health))
	if err != nil {
		return cmp.Or(c.wrongPortError(ctx, err), c.redact(fmt.Errorf("get %s: %w", address, err)))
	}
	c.noteHTTP()
	_ = response.Body.Close()

	unhealthy := c.config.CheckHealthStatus(response.StatusCode)
	if unhealthy == nil {
		return nil
	}
	if response.StatusCode == http.StatusBadRequest {
		if err := c.checkPlainHTTP(ctx); err != nil {
			return err
		}
		return fmt.Errorf("get %s: status 400, %w. %s", address, unhealthy, HostHint)
	}
	return fmt.Errorf("get %s: status %d, %w", address, response.StatusCode, unhealthy)
}

// MissingPath is a path that no service has.
const MissingPath = "/rabbitonce-no-such-path"

// ProbeMissingPath sends GET to MissingPath, and returns the status and whether the body is empty. A server that answers 2xx there may
// also answer messages without passing them to the service. The error wraps ErrTLSPort or ErrNotHTTP if the port seems wrong.
func (c *Client) ProbeMissingPath(ctx context.Context) (status int, empty bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	u := &url.URL{Scheme: c.target.url.Scheme, Host: c.target.url.Host, Path: MissingPath}
	response, err := c.target.transport.RoundTrip(c.newGet(ctx, u))
	if err != nil {
		switch {
		case lacksHTTP(err) && !errors.Is(err, ErrNotHTTP): // a server may hang up on unknown paths only
			_, portErr := c.checkProtocol(ctx)
			err = cmp.Or(portErr, err)
		case u.Scheme == "http" && c.speaksTLS(ctx):
			return 0, false, c.tlsPortError()
		case errors.Is(err, ErrNotHTTP):
			err = errUnknownProtocol
		}
		return 0, false, c.redact(fmt.Errorf("get %s: %w", c.target.locate(MissingPath), err))
	}
	body, _ := io.ReadAll(io.LimitReader(response.Body, maxExcerpt))
	_ = response.Body.Close()
	if u.Scheme == "http" && tlsRefusals.Match(body) {
		return 0, false, c.tlsPortError()
	}
	return response.StatusCode, len(body) == 0, nil
}

// newGet returns a GET request with the headers that do not depend on a message.
func (c *Client) newGet(ctx context.Context, u *url.URL) *http.Request {
	c.refreshHeaders()
	headers := c.headers.Load()
	request := &http.Request{Method: http.MethodGet, URL: u, Host: headers.host, Header: http.Header{}}
	for _, h := range headers.static {
		request.Header[h.name] = []string{h.value}
	}
	return request.WithContext(ctx)
}

// healthURL returns the service's URL with the path and query of FORWARD_HEALTH_PATH, or nil if that is not set.
func healthURL(service url.URL, path string) (*url.URL, error) {
	if path == "" {
		return nil, nil
	}
	ref, err := url.Parse(path)
	if err != nil || ref.Host != "" || !strings.HasPrefix(path, "/") || strings.Contains(path, "#") || !isLegalQuery(ref.RawQuery) {
		return nil, errHealthPath
	}
	service.Path, service.RawPath, service.RawQuery, service.ForceQuery = ref.Path, ref.RawPath, ref.RawQuery, ref.ForceQuery
	return &service, nil
}
