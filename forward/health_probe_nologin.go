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

// ProbeWithoutLogin sends the health check without the credentials of FORWARD_URL and FORWARD_HEADERS, and
// returns the status. Without a health path or credentials it sends nothing, and returns errors.ErrUnsupported.
// The error is ErrFailText if the health check is a search, and its answer has that text.
func (c *Client) ProbeWithoutLogin(ctx context.Context) (status int, err error) {
	if c.health == nil {
		return 0, errors.ErrUnsupported
	}

	ctx, cancel, headers, err := c.beginCall(ctx, fixed(c.latestHeaders()))
	if err != nil {
		return 0, err
	}
	defer cancel()

	request, err := c.newHealthRequest(ctx, headers)
	if err != nil {
		return 0, err
	}

	withLogin := len(request.Header)
	maps.DeleteFunc(request.Header, func(name string, _ []string) bool { return loginHeader.MatchString(name) })
	if len(request.Header) == withLogin {
		return 0, errors.ErrUnsupported
	}

	answer := c.sendHealthRequest(request)

	switch {
	case answer.err != nil:
		return 0, c.redact(fmt.Errorf("%s: %w", c.describeHealth(), answer.err))
	case answer.hasFailText:
		return answer.Status, ErrFailText
	}
	return answer.Status, nil
}
