package forward

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"
)

const probeTimeout = 5 * time.Second

var errHealthPath = errors.New("FORWARD_HEALTH_PATH must be a path on the service that starts with /, such as /healthz, without # part")

// Probe checks that the service accepts requests: it must answer 2xx at FORWARD_HEALTH_PATH or, without that setting, accept a
// connection. The error names the address that was tried.
func (c *Client) Probe(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	if c.health == nil {
		conn, err := c.target.openConn(ctx)
		if err != nil {
			return fmt.Errorf("connect to service: %w", err)
		}
		_ = conn.Close()
		return nil
	}
	address := c.target.origin() + c.health.EscapedPath()
	response, err := c.target.transport.RoundTrip(c.newGet(ctx, c.health))
	if err != nil {
		return c.redact(fmt.Errorf("get %s: %w", address, err))
	}
	_ = response.Body.Close()
	if response.StatusCode/100 != 2 {
		return fmt.Errorf("get %s: status %d, want 2xx (FORWARD_HEALTH_PATH)", address, response.StatusCode)
	}
	return nil
}

// newGet returns a GET request with the headers that do not depend on a message.
func (c *Client) newGet(ctx context.Context, u *url.URL) *http.Request {
	request := &http.Request{Method: http.MethodGet, URL: u, Host: c.headers.host, Header: http.Header{}}
	for _, h := range c.headers.static {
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
