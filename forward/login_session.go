package forward

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"rabbitonce/forward/internal/login"
	"rabbitonce/forward/internal/secret"
)

// sessions is the part of a client that uses a login.
type sessions struct {
	source       *login.Source
	sharesServer bool // the login goes to the server of FORWARD_URL
	latest       atomic.Pointer[sessionHeaders]
	// madeUpStatus is the status with which the health check has failed for a made-up session, or 0 before that.
	madeUpStatus atomic.Int64
}

// sessionHeaders saves each request the work of filling its session in.
type sessionHeaders struct {
	written *queueHeaders // with the login's placeholders
	filled  *queueHeaders
}

// newSessions returns nil without a login.
func (c *Client) newSessions() (*sessions, error) {
	cfg := &c.config
	if cfg.Login == nil {
		return nil, nil
	}

	request, server, err := cfg.Login.newRequest()
	if err != nil {
		return nil, err
	}
	server.configureDialing(cfg)
	c.rememberTarget(server)
	c.rememberLogin(request)

	request.Name = server.String()
	request.Redact = c.Redact
	request.RedactLocation = c.redactLocation
	request.RetryAfter = ParseRetryAfter

	return &sessions{
		source:       login.NewSource(&cfg.Login.cache, request, cfg.sessionNeeds(cfg.Headers)),
		sharesServer: server.sameServer(c.target),
	}, nil
}

// currentHeaders returns the headers for the next request, after a login if that is needed. The error is a *login.Error.
func (c *Client) currentHeaders(ctx context.Context, purpose login.Purpose) (*queueHeaders, error) {
	c.refreshHeaders()
	written := c.headers.Load()
	if c.sessions == nil {
		return written, nil
	}

	session, err := c.sessions.source.Session(ctx, purpose)
	if err != nil {
		return nil, err
	}

	latest := c.sessions.latest.Load()
	if latest == nil || latest.written != written || latest.filled.session != session {
		c.rememberSession(session)
		latest = &sessionHeaders{written: written, filled: written.withSession(session)}
		c.sessions.latest.Store(latest)
	}
	return latest.filled, nil
}

// rememberSession registers a session's secrets before its first request.
func (c *Client) rememberSession(session *login.Session) {
	secrets := []string{session.Token}
	if session.Cookies != "" {
		secrets = append(secrets, secret.OfHeader("Cookie", session.Cookies)...)
	}

	c.remember("session", secrets)
	c.remember("FORWARD_LOGIN_PASSWORD", []string{c.sessions.source.Password()})
}

// latestHeaders is like currentHeaders for a request that needs no valid session. It never logs in.
func (c *Client) latestHeaders() *queueHeaders {
	c.refreshHeaders()
	if c.sessions == nil {
		return c.headers.Load()
	}

	if latest := c.sessions.latest.Load(); latest != nil {
		return latest.filled
	}
	return c.headers.Load().withSession(login.MadeUp())
}

// SessionMayIdleOut reports whether the service may end the session of the requests after a time without any. That goes
// for a cookie, and for a login's token of unknown lifetime.
func (c *Client) SessionMayIdleOut() bool {
	hasCookie := c.headers.Load().hasCookie()
	if hasCookie || c.sessions == nil {
		return hasCookie
	}

	latest := c.sessions.latest.Load()
	return latest != nil && !latest.filled.session.HasLifetime()
}

func (q *queueHeaders) hasCookie() bool {
	return slices.ContainsFunc(q.static, func(header staticHeader) bool { return header.name == "Cookie" })
}

// withSession returns a copy of the headers with the login's placeholders filled.
func (q *queueHeaders) withSession(session *login.Session) *queueHeaders {
	filled := *q
	filled.session = session

	filled.static = slices.Clone(q.static)
	for i, header := range q.static {
		filled.static[i].value = session.Fill(header.value)
	}

	filled.dynamic = slices.Clone(q.dynamic)
	for i, header := range q.dynamic {
		filled.dynamic[i].value = slices.Clone(header.value)
		for j, part := range header.value {
			filled.dynamic[i].value[j].literal = session.Fill(part.literal)
		}
	}
	return &filled
}

// token returns the value of {login-token} in a body. Only a preview has no session.
func (q *queueHeaders) token() string {
	if q.session == nil {
		return "***"
	}
	return q.session.Token
}

// awaitSession fills the session into the request's headers. The request's deadline is already set and does not move,
// because a search for its work may begin right after that deadline.
func (p *post) awaitSession(ctx context.Context, timeout time.Duration) (err error) {
	if p.client.sessions == nil {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, timeout/10)
	defer cancel()

	p.headers, err = p.client.currentHeaders(ctx, login.ForWork)
	return err
}

// noteSuccess tells the login that its session works. The 200 for a batch may be a login page.
func (p *post) noteSuccess(result *Result) {
	if p.client.sessions != nil && result.Outcome == Done && p.request.Batch == 0 {
		p.client.sessions.source.NoteSuccess(p.headers.session)
	}
}

// proveHealthNeedsSession fails until the health check has failed once with a made-up session. Otherwise an ended
// session might never be noticed: messages that wait for a search do not turn the brake on.
func (c *Client) proveHealthNeedsSession(ctx context.Context) error {
	if !c.awaitsProof() {
		return nil
	}

	answer := c.sendHealth(ctx, fixed(c.headers.Load().withSession(login.MadeUp())))
	c.quotes.setHealth(c.quote(answer.Answer))

	switch {
	case answer.passed:
		return &login.Error{
			Problem: fmt.Sprintf("the health check also passes with a made-up session (status %d), "+
				"so it cannot show when a session ends", answer.Status),
			Advice: c.adviseOnOpenHealthPath(),
		}
	case !answer.judgesSession(), answer.isRateLimited():
		c.obeyRateLimit(answer.Status, answer.Header)
		return fmt.Errorf("with a made-up session: %w", c.healthError(ctx, answer))
	}

	c.quotes.setHealth("") // that failure was wanted
	c.sessions.madeUpStatus.Store(int64(answer.Status))
	return nil
}

// adviseOnOpenHealthPath says what to do if the health check passes with a made-up session.
func (c *Client) adviseOnOpenHealthPath() string {
	const advice = "set FORWARD_HEALTH_PATH to a path that needs the login. " +
		"If the service answers errors with 200, set it to lookup, and FORWARD_FAIL_TEXT to a text that only errors have"

	if setting := c.settingWithCredentials(); setting != "" {
		return "if the service accepts the credentials of " + setting + " in place of a session, remove them there. Otherwise, " + advice
	}
	return advice
}

// settingWithCredentials names the setting that gives the health check a fixed Authorization, or returns "".
func (c *Client) settingWithCredentials() string {
	if server := c.healthServer(); server.auth != "" {
		return server.variable
	}

	for _, header := range c.headers.Load().static {
		switch {
		case header.name != "Authorization", strings.Contains(header.value, "{login-"):
		case header.value == c.target.auth:
			return c.target.variable
		default:
			return "FORWARD_HEADERS"
		}
	}
	return ""
}

// noteHealth tells the login what a health check means for its session.
func (s *sessions) noteHealth(session *login.Session, answer healthAnswer) {
	// More logins would add to the load, and use up a quota of tokens. An older session may have ended, and get any answer.
	isServerFault := answer.Status >= http.StatusInternalServerError && int64(answer.Status) != s.madeUpStatus.Load()
	isSpared := (isServerFault || answer.isRateLimited()) && session.IsRecent()

	if answer.passed || answer.judgesSession() && !isSpared {
		s.source.NoteHealth(session, s.healthOf(answer))
	}
}

// healthOf says what an answer means for its session. Until the answer to a made-up session is known, any failure may be
// a denial.
func (s *sessions) healthOf(answer healthAnswer) login.Health {
	madeUpStatus := int(s.madeUpStatus.Load())

	switch {
	case answer.passed:
		return login.Passed
	case answer.deniesAccess(), madeUpStatus == 0, answer.Status == madeUpStatus:
		return login.Denied
	}
	return login.Failed
}
