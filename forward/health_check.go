package forward

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"rabbitonce/forward/internal/fastcgi"
	"rabbitonce/forward/internal/login"
	"rabbitonce/forward/proxies"
)

// healthByLookup is the value of FORWARD_HEALTH_PATH that makes a search for a made-up message the health check.
const healthByLookup = "lookup"

// patientChecks is how many health checks may fail in a row before FORWARD_RATE slows them, by a second each. They take
// over three minutes. Checks of a used-up quota would otherwise use up the next one too.
const patientChecks = 100

// healthAnswer is the result of one health check.
type healthAnswer struct {
	proxies.Answer // Status is 0 without an answer; Body is its start, and may be empty if the check has passed

	headers *queueHeaders // nil if there was no session, and so no request
	number  uint64        // in the count of Client.healthChecks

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
	answer := c.checkHealthWith(ctx, c.inSession(login.ForHealth))
	if answer.headers == nil {
		return healthAnswer{}, answer.err
	}
	if c.sessions == nil || answer.passed || !answer.judgesSession() || answer.isRateLimited() {
		return answer, nil
	}

	if c.hasNextSession(ctx, answer.headers.session) {
		if again := c.checkHealthWith(ctx, c.inSession(login.ForWork)); again.headers != nil {
			answer = again
		}
	}
	if !answer.deniesAccess() {
		return answer, nil
	}
	return answer, fmt.Errorf("%v; %w", c.healthError(ctx, answer), c.sessions.source.Problem())
}

// hasNextSession reports whether there is a session other than this one, or a login waits for its turn to get one.
func (c *Client) hasNextSession(ctx context.Context, failed *login.Session) bool {
	if c.NeedsLogin() {
		return true
	}

	headers, err := c.currentHeaders(ctx, login.ForWork)
	return err == nil && headers.session != failed
}

// checkHealthWith sends one health check, and tells the login what has become of its session.
func (c *Client) checkHealthWith(ctx context.Context, source headerSource) healthAnswer {
	answer := c.sendHealth(ctx, source)
	c.quoteHealth(answer)
	c.slowFailingChecks(answer)

	if c.sessions != nil && answer.headers != nil {
		c.sessions.noteHealth(answer.headers.session, answer)
	}
	return answer
}

// quoteHealth keeps a failing answer for Quotes. While a made-up session passes too, its answer stays.
func (c *Client) quoteHealth(answer healthAnswer) {
	switch {
	case !answer.passed:
		c.quotes.setHealth(c.quoteFailedHealth(answer))
	case !c.awaitsProof():
		c.quotes.setHealth("")
	}
}

// awaitsProof reports whether the health check has yet to fail with a made-up session.
func (c *Client) awaitsProof() bool { return c.sessions != nil && c.sessions.madeUpStatus.Load() == 0 }

// slowFailingChecks spaces the health checks if a rate limit asks for that, or if a service with a rate keeps answering
// them with a failure.
func (c *Client) slowFailingChecks(answer healthAnswer) {
	if answer.passed {
		c.healthFailures.Store(0)
		return
	}

	c.obeyRateLimit(answer.Status, answer.Header)
	if answer.err != nil || c.config.Rate == 0 {
		return
	}

	if excess := c.healthFailures.Add(1) - patientChecks; excess > 0 {
		c.turns.Pause(min(time.Duration(excess)*time.Second, maxCallPause))
	}
}

// sendHealth sends one health check in its turn.
func (c *Client) sendHealth(ctx context.Context, source headerSource) healthAnswer {
	ctx, cancel, headers, err := c.beginCall(ctx, source)
	if err != nil {
		return healthAnswer{err: err}
	}
	defer cancel()

	number := c.healthChecks.Add(1)
	request, err := c.newHealthRequest(ctx, headers)
	if err != nil {
		return healthAnswer{headers: headers, err: err}
	}

	began := time.Now()
	answer := c.sendHealthRequest(request)
	answer.headers = headers
	answer.number = number

	if answer.err == nil && time.Since(began) >= slowHealth {
		c.healthWasSlow.Store(true)
	}
	return answer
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
		return healthAnswer{err: preferContextCause(request.Context(), err)}
	}
	defer response.Body.Close()

	status := response.StatusCode
	answer := healthAnswer{
		Answer:   proxies.Answer{Status: status, Header: response.Header},
		phpError: fastcgi.ErrorLine(response, nil),
	}

	isWanted := c.config.CheckHealthStatus(status) == nil

	switch {
	case c.config.HealthPath == healthByLookup && c.seeksFailText(status):
		answer.Body, err = io.ReadAll(io.LimitReader(response.Body, maxSearchAnswer))
		if err != nil {
			return healthAnswer{err: err}
		}
		answer.hasFailText = c.hasFailText(answer.Answer)
	case !is2xx(status), !isWanted, c.awaitsProof():
		answer.Body, _ = io.ReadAll(io.LimitReader(response.Body, maxExcerpt)) //nolint:errcheck // the status decides
	}

	answer.passed = isWanted && !answer.hasFailText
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
		return c.redact(fmt.Errorf("%s: %w", c.describeHealth(), explainScriptError(answer.err)))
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

	return fmt.Errorf("%s: %w", c.describeHealth(), healthStatusError{status: answer.Status, wanted: wanted})
}

// CheckHealthStatus returns nil if this status of FORWARD_HEALTH_PATH means that the service is up. The error says what
// is wanted.
func (c *Config) CheckHealthStatus(status int) error {
	if len(c.HealthStatus) == 0 {
		if !is2xx(status) {
			return errors.New("want 2xx (FORWARD_HEALTH_PATH)")
		}
		return nil
	}

	if !c.HealthStatus.contains(status) {
		return fmt.Errorf("want %s (FORWARD_HEALTH_STATUS)", c.HealthStatus)
	}
	return nil
}
