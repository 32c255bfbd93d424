package forward

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"

	"rabbitonce/forward/internal/fastcgi"
	"rabbitonce/forward/internal/login"
	"rabbitonce/forward/proxies"
)

// healthByLookup is the value of FORWARD_HEALTH_PATH that makes a search for a made-up message the health check.
const healthByLookup = "lookup"

// healthAnswer is the result of one health check.
type healthAnswer struct {
	proxies.Answer // Status is 0 without an answer; Body is the first KiB, and empty for a 2xx

	passed      bool
	hasFailText bool   // only a search can
	phpError    string // the line that PHP has reported
	err         error  // why there is no answer; not redacted
}

// judgesSession reports whether the service itself has looked at the request.
func (a healthAnswer) judgesSession() bool { return a.err == nil && !login.IsOutage(a.Status) }

func (a healthAnswer) asksToWait() bool { return a.Header.Get("Retry-After") != "" }

func (a healthAnswer) isRateLimited() bool {
	return !a.passed && (a.Status == http.StatusTooManyRequests || a.asksToWait())
}

// deniesAccess reports whether the health check has failed as it does for lack of a login. With Retry-After, a rate
// limit is the likelier cause.
func (a healthAnswer) deniesAccess() bool {
	if a.passed || a.asksToWait() {
		return false
	}

	denials := []int{http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden}
	return a.hasFailText || is3xx(a.Status) || slices.Contains(denials, a.Status)
}

// checkHealth sends the health check. An ended session is no outage, so a failure is checked again with the next
// session. The error is a *login.Error.
func (c *Client) checkHealth(ctx context.Context) (healthAnswer, error) {
	headers, err := c.currentHeaders(ctx, login.ForHealth)
	if err != nil {
		return healthAnswer{}, err
	}

	answer := c.checkHealthWith(ctx, headers)
	if c.sessions == nil || answer.passed || !answer.judgesSession() || answer.isRateLimited() {
		return answer, nil
	}

	next, err := c.currentHeaders(ctx, login.ForWork)
	if err == nil && next != headers {
		answer = c.checkHealthWith(ctx, next)
	}
	if !answer.deniesAccess() {
		return answer, nil
	}
	return answer, fmt.Errorf("%v; %w", c.healthError(ctx, answer), c.sessions.source.Problem())
}

// checkHealthWith sends one health check, and tells the login what has become of the session in these headers.
func (c *Client) checkHealthWith(ctx context.Context, headers *queueHeaders) healthAnswer {
	answer := c.sendHealth(ctx, headers)
	if c.sessions != nil {
		c.sessions.noteHealth(headers.session, answer)
	}
	return answer
}

// sendHealth sends one health check with these headers.
func (c *Client) sendHealth(ctx context.Context, headers *queueHeaders) healthAnswer {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()

	request, err := c.newHealthRequest(ctx, headers)
	if err != nil {
		return healthAnswer{err: err}
	}
	return c.sendHealthRequest(request)
}

func (c *Client) newHealthRequest(ctx context.Context, headers *queueHeaders) (*http.Request, error) {
	if c.config.HealthPath == healthByLookup {
		return c.newSearch(ctx, headers, madeUpTerm)
	}
	return headers.newGet(ctx, c.health), nil
}

func (c *Client) sendHealthRequest(request *http.Request) healthAnswer {
	response, err := c.healthServer().transport.RoundTrip(request)
	if err != nil {
		return healthAnswer{err: err}
	}
	defer response.Body.Close()

	status := response.StatusCode
	answer := healthAnswer{
		Answer:   proxies.Answer{Status: status, Header: response.Header},
		phpError: fastcgi.ErrorLine(response, nil),
	}

	switch {
	case !is2xx(status):
		answer.Body, _ = io.ReadAll(io.LimitReader(response.Body, maxExcerpt)) //nolint:errcheck // the status decides
	case c.config.HealthPath == healthByLookup && len(c.failText) > 0:
		body, err := io.ReadAll(io.LimitReader(response.Body, maxAnswerBody))
		if err != nil {
			return healthAnswer{err: err}
		}
		answer.hasFailText = c.findFailText(status, body) >= 0
	}

	answer.passed = !answer.hasFailText && c.config.CheckHealthStatus(status) == nil
	return answer
}

// healthServer returns the target whose server answers the health check.
func (c *Client) healthServer() *target {
	if c.config.HealthPath == healthByLookup {
		return c.lookup
	}
	return c.target
}

// describeHealth names the health check in errors.
func (c *Client) describeHealth() string {
	if c.config.HealthPath == healthByLookup {
		return c.describeSearch()
	}
	return "get " + c.target.describePath(c.health.EscapedPath())
}

// healthError explains a health check that has not passed.
func (c *Client) healthError(ctx context.Context, answer healthAnswer) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout) // for tests of the port
	defer cancel()

	if answer.err != nil {
		if portErr := c.wrongPortError(ctx, answer.err); portErr != nil {
			return portErr
		}
		return c.redact(fmt.Errorf("%s: %w", c.describeHealth(), c.explainScriptError(answer.err)))
	}

	wanted := c.config.CheckHealthStatus(answer.Status)

	switch {
	case answer.hasFailText:
		wanted = fmt.Errorf("but %w", ErrFailText)
	case answer.Status == http.StatusBadRequest: // also how a TLS port refuses plain HTTP
		if err := c.checkPlainHTTP(ctx); err != nil {
			return err
		}
		wanted = fmt.Errorf("%w. %s", wanted, HostHint)
	case answer.Status == http.StatusNotFound && c.config.HealthPath == healthByLookup:
		wanted = errors.New("which fails the health check: if that is how the search says none, set FORWARD_HEALTH_STATUS=200,404")
	}

	wanted = c.withPHPError(wanted, answer.phpError)
	return fmt.Errorf("%s: %w", c.describeHealth(), healthStatusError{status: answer.Status, wanted: wanted})
}
