package forward

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
)

// loginHeader matches the names of headers that usually carry a login.
var loginHeader = regexp.MustCompile(`(?i)auth|cookie|token|key|secret|session|passw`)

// ProbeWithoutLogin sends GET to FORWARD_HEALTH_PATH without the credentials of FORWARD_URL and FORWARD_HEADERS, and
// returns the status. Without a health path or credentials it sends nothing, and returns errors.ErrUnsupported.
func (c *Client) ProbeWithoutLogin(ctx context.Context) (status int, err error) {
	if c.health == nil {
		return 0, errors.ErrUnsupported
	}

	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()

	request := c.newGet(ctx, c.health)
	withLogin := len(request.Header)
	maps.DeleteFunc(request.Header, func(name string, _ []string) bool { return loginHeader.MatchString(name) })
	if len(request.Header) == withLogin {
		return 0, errors.ErrUnsupported
	}

	response, err := c.target.transport.RoundTrip(request)
	if err != nil {
		return 0, c.redact(fmt.Errorf("get %s: %w", c.target.describePath(c.health.EscapedPath()), err))
	}

	_ = response.Body.Close() // only the status counts
	return response.StatusCode, nil
}
