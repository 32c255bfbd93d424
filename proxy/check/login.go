package check

import (
	"context"
	"errors"

	"rabbitonce/forward"
)

// checkHealthNeedsLogin tests that the end of the login would hold the queue. It belongs to --dry-request, because a
// service may ban a client whose logins keep failing.
func checkHealthNeedsLogin(ctx context.Context, subject findingSubject, client *forward.Client, cfg *forward.Config) []finding {
	const problem = "the health path passes without the login, so the queue would not wait when the login ends"
	const remedy = "set FORWARD_HEALTH_PATH to a page that needs the login, such as the user's profile"

	status, err := client.ProbeWithoutLogin(ctx)

	switch {
	case errors.Is(err, errors.ErrUnsupported):
		return nil
	case err != nil:
		return []finding{subject.info("not checked whether the health path needs the login: %v", err)}
	case cfg.CheckHealthStatus(status) != nil:
		return []finding{subject.ok("the health path fails without the login (%d), so the queue waits when the login ends", status)}
	case cfg.Searches(), cfg.DoneText != "": // both rely on the health path to notice a login page
		return []finding{subject.warn(problem, remedy)}
	}
	return []finding{subject.newFinding(levelInfo, problem, remedy)}
}
