package forward

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"rabbitonce/forward/internal/falsesuccess"
)

// A service may answer an ended login with a status that rejects the message, such as 400. So before a rejection counts,
// the health check is sent with the same headers. Only if that is denied access too, the rejection becomes a failed
// attempt. Any other failure leaves it alone, because a declined payment must not be sent again.
//
// If the check fails with another status, such as 404, the queue waits until it passes. A 5xx holds the queue only with
// a rate, login or lookup. A 429 or a Retry-After is no denial.
//
// Rejections wait for their check in their worker slots, also through a rate limit's pause, because an unnoticed end of
// the login would turn good messages into dead letters. Only the check after a 422 without a session causes no pause:
// no service answers a bad token with that status.

const limitedHealthWarning = "a rate limit refuses health checks: rejections wait for them, and hold up other messages"

const (
	// plainReviewTimeout is how long a hanging health path holds a rejection's worker in a plain queue.
	plainReviewTimeout = 5 * time.Second
	// A health path that has once needed slowHealth gets the whole CallTimeout, or its denials could be missed.
	slowHealth = 3 * time.Second
	// briefPause is a wait for a rate limit that is not worth a warning.
	briefPause = 5 * time.Second
	// maxGathering is how long a check waits for further rejections under a rate.
	maxGathering = time.Second
)

// reviewAnswer adds a health check to the evidence, if an ended login could explain the answer.
func (p *post) reviewAnswer(ctx context.Context) {
	seen := &p.seen
	if p.client.health == nil || seen.Requested != Unknown {
		return
	}

	switch {
	case seen.stated == Reject && seen.Status != http.StatusPaymentRequired:
		p.reviewRejection(ctx)
	case seen.stated == Unknown && seen.Why == WhyFormRedirect:
		p.reviewRedirect(ctx)
	case seen.Outcome == Done && seen.Status >= http.StatusBadRequest && p.client.sessions != nil:
		// FORWARD_STATUS_DONE may list 404 for a deletion, which is also how some services answer an ended session.
		seen.sessionFailed = !p.checkHealthAfterAnswer(ctx, seen.Status).passed
	default:
		return
	}
	seen.judge()
}

func (p *post) reviewRejection(ctx context.Context) {
	answer := p.checkHealthAfterAnswer(ctx, p.seen.Status)
	p.seen.loginEnded = answer.deniesAccess()

	// The handler has just answered. A server error may still hide an ended session, but a plain queue keeps none.
	isUnrelated := p.client.isPlain() && answer.Status >= http.StatusInternalServerError
	p.seen.HealthFails = !answer.passed && answer.err == nil && !answer.isRateLimited() && !isUnrelated
}

// reviewRedirect notes whether the health check is sent to the same page as the message, which must then be the login.
// Any other denial proves nothing, because a session can end just after the form has saved.
func (p *post) reviewRedirect(ctx context.Context) {
	answer := p.checkHealthAfterAnswer(ctx, p.seen.Status)
	p.seen.loginEnded = answer.deniesAccess() && is3xx(answer.Status) && isSamePage(p.location, answer.Header.Get("Location"))
}

// isSamePage reports whether two redirects lead to one page. Some applications choose the page by the query. But a login's
// query differs in the address to return to, and often in a random value.
func isSamePage(location, other string) bool {
	page, query, _ := strings.Cut(returnAddress.ReplaceAllString(location, "$1"), "?")
	otherPage, otherQuery, _ := strings.Cut(returnAddress.ReplaceAllString(other, "$1"), "?")

	if location == "" || page != otherPage {
		return false
	}
	return query == otherQuery || falsesuccess.IsLoginLocation(page)
}

// checkHealthAfterAnswer returns a health check with the request's own headers. Concurrent requests share one.
func (p *post) checkHealthAfterAnswer(ctx context.Context, status int) healthAnswer {
	hasSession := p.client.sessions != nil || p.headers.hasCookie()
	mayPause := hasSession || status != http.StatusUnprocessableEntity
	sentBefore := p.client.healthChecks.Load()

	answer := p.client.shareHealthCheck(ctx, p.headers, mayPause)
	if answer.passed && answer.number <= sentBefore { // that check began before the answer, so the login may have ended in between
		answer = p.client.shareHealthCheck(ctx, p.headers, mayPause)
	}
	return answer
}

// shareHealthCheck waits for the health check with these headers that is running or awaits its turn, or else sends one.
func (c *Client) shareHealthCheck(ctx context.Context, headers *queueHeaders, mayPause bool) healthAnswer {
	shared := c.reviews.DoChan(fmt.Sprintf("%p", headers), func() (any, error) {
		c.gatherRejections(ctx)
		return c.sendReview(ctx, headers, mayPause), nil
	})

	select {
	case result := <-shared:
		return result.Val.(healthAnswer)
	case <-ctx.Done():
		return healthAnswer{err: context.Cause(ctx)}
	}
}

// gatherRejections lets the other workers' requests go first, so that one check serves them all, and does not halve the
// rate. With a login it does not, because they may be sent with a session that has ended.
func (c *Client) gatherRejections(ctx context.Context) {
	if c.config.Rate == 0 || c.sessions != nil {
		return
	}

	turnsOfOthers := (float64(c.config.Concurrency) - 0.5) / c.config.Rate // and half a turn for the last answer
	select {
	case <-time.After(min(time.Duration(turnsOfOthers*float64(time.Second)), maxGathering)):
	case <-ctx.Done():
	}
}

func (c *Client) sendReview(ctx context.Context, headers *queueHeaders, mayPause bool) healthAnswer {
	if c.isPlain() && !c.healthWasSlow.Load() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, plainReviewTimeout)
		defer cancel()
	}

	if pauseEnd := c.callsPausedUntil.Load(); pauseEnd != nil && time.Until(*pauseEnd) > briefPause {
		c.warnings.board.Warn(limitedHealthWarning,
			"hint", "raise the service's limit for FORWARD_HEALTH_PATH, or set FORWARD_RATE below it")
		defer c.warnings.board.Clear(limitedHealthWarning)
	}

	if !mayPause {
		return c.sendHealth(ctx, fixed(headers))
	}
	return c.checkHealthWith(ctx, fixed(headers))
}
