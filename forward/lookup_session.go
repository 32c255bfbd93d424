package forward

import (
	"context"
	"errors"
	"fmt"

	"rabbitonce/forward/internal/login"
)

// errSessionFails makes a lookup inconclusive: an ended session may get 404 for finished work, or a login page with 200.
var errSessionFails = errors.New("the lookup does not count, because its session then failed the health check")

// lookUp sends a lookup by status. If its session has ended, it repeats the lookup with the next one.
func (c *Client) lookUp(ctx context.Context, id string, kind idKind) (Finding, error) {
	finding, err := c.lookUpInSession(ctx, id, kind)
	if errors.Is(err, errSessionFails) {
		return c.lookUpInSession(ctx, id, kind)
	}
	return finding, err
}

// lookUpInSession sends one lookup. With a login, the health check must then pass with the same session.
func (c *Client) lookUpInSession(ctx context.Context, id string, kind idKind) (Finding, error) {
	callCtx, cancel, headers, err := c.beginCall(ctx, c.inSession(login.ForWork))
	if err != nil {
		return NoService, err
	}
	defer cancel()

	finding, err := c.sendLookup(callCtx, headers, id, kind)

	unanswered := finding == NoAnswer || finding == NoService
	asExpected := kind == madeUpID && finding == NeverDone
	if c.sessions == nil || unanswered || asExpected {
		return finding, err
	}

	answer := c.checkHealthWith(ctx, fixed(headers))
	if !answer.passed {
		return NotKnown, fmt.Errorf("%w: %v", errSessionFails, c.healthError(ctx, answer))
	}
	return finding, err
}
