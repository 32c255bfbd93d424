package forward

import "context"

// PreviewBody returns the body that Post would send, or the error with which Post would reject the message unsent.
// It connects to nothing. In the body, *** stands for the login's token and for values from FORWARD_HEADERS.
func (c *Client) PreviewBody(ctx context.Context, r *Request) ([]byte, error) {
	if _, err := c.target.requestURI(r); err != nil {
		return nil, err
	}
	if err := c.checkQueryValues(r); err != nil {
		return nil, err
	}

	headers := c.headers.Load()
	masked := &queueHeaders{dynamic: headers.dynamic} // without a session
	for _, header := range headers.static {
		masked.static = append(masked.static, staticHeader{name: header.name, value: "***"})
	}

	p := &post{client: c, request: r, headers: masked}
	err := p.buildBody(ctx, c.config.Timeout)
	if err != nil {
		return nil, err
	}
	return p.request.Body, nil
}
