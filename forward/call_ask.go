package forward

import (
	"context"
	"io"
	"net/http"
)

// Ask sends a request without a body to the server of FORWARD_URL, for a path with an optional query. It returns the
// status, the headers and, unless the status is 2xx, the first KiB of the body.
// GET for the value of FORWARD_HEALTH_PATH sends the health check, after a login if that is needed.
func (c *Client) Ask(ctx context.Context, method, path string) (status int, header http.Header, body []byte, err error) {
	if c.health != nil && method == http.MethodGet && path == c.config.HealthPath {
		return c.askHealth(ctx)
	}

	requestURL, err := healthURL(*c.target.url, path) // any path follows the rules of the health path
	if err != nil {
		return 0, nil, nil, err
	}

	ctx, cancel, headers, err := c.beginCall(ctx, fixed(c.latestHeaders()))
	if err != nil {
		return 0, nil, nil, err
	}
	defer cancel()

	request := headers.newGet(ctx, requestURL)
	request.Method = method
	response, err := c.target.transport.RoundTrip(request)
	if err != nil {
		return 0, nil, nil, c.redact(explainScriptError(preferContextCause(ctx, err)))
	}
	defer response.Body.Close()

	c.obeyRateLimit(response.StatusCode, response.Header)
	if !is2xx(response.StatusCode) {
		body, _ = io.ReadAll(io.LimitReader(response.Body, maxExcerpt))
	}
	return response.StatusCode, response.Header, body, nil
}

func (c *Client) askHealth(ctx context.Context) (status int, header http.Header, body []byte, err error) {
	answer, err := c.checkHealth(ctx)

	switch {
	case err != nil:
		return 0, nil, nil, err
	case answer.err != nil:
		return 0, nil, nil, c.redact(explainScriptError(answer.err))
	case answer.hasFailText: // the status would hide this failure
		return 0, nil, nil, c.healthError(ctx, answer)
	}

	if is2xx(answer.Status) {
		return answer.Status, answer.Header, nil, nil
	}
	return answer.Status, answer.Header, answer.Body, nil
}
