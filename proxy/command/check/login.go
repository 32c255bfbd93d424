package check

import (
	"cmp"
	"context"
	"errors"
	"regexp"
	"strings"

	"rabbitonce/forward"
	"rabbitonce/forward/proxyprobe"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/output/remedy"
	"rabbitonce/proxy/status/hint"
)

var (
	cookieHeader = regexp.MustCompile(`(?im)^\s*cookie\s*:`)
	// refreshGrant matches the grant in a form, a query or JSON.
	refreshGrant = regexp.MustCompile(`grant_type\W+refresh_token`)
)

// warnOfRefreshToken warns of a login that may work only once. It comes before the probe, which fails after that one time.
func warnOfRefreshToken(subject findingSubject, login *forward.Login) []finding {
	if login == nil {
		return nil
	}

	request := login.URL
	if login.Body != nil {
		body, _ := login.Body.Render(nil, nil, strings.Clone) //nolint:errcheck // the settings' validation reports it
		request += " " + string(body)
	}
	if !refreshGrant.MatchString(request) {
		return nil
	}

	return []finding{subject.warn("the login sends a refresh token, and rabbitonce does not keep the new one that an answer may have. "+
		"If a token works only once, this check uses it up",
		"unless the provider's refresh tokens stay valid, use grant_type=client_credentials, "+
			"or a login script ("+output.ManualAddress+"docs/4-options/adapters.md#a-login-script)")}
}

// describeLogin says what a probe that has passed proves about the login.
//
// All queues with equal settings share the login and the pause after a refusal, so check tries a wrong password once.
func describeLogin(subject findingSubject, cfg *forward.Config) []finding {
	if cfg.Login == nil {
		return nil
	}

	return []finding{
		subject.ok("the login at FORWARD_LOGIN_URL works, and the health check passes with its session"),
		subject.ok("the health check fails with a made-up session, so an ended session is noticed and renewed"),
	}
}

func probeFailure(subject findingSubject, cfg *forward.Config, err error) finding {
	if remedy := proxyprobe.LoginRemedy(err); remedy != "" {
		return subject.fail(strings.TrimSuffix(err.Error(), "; "+remedy), remedy)
	}

	if cfg.HealthPath == proxyprobe.HealthByLookup && proxyprobe.IsUnhealthy(err) {
		return subject.fail(err.Error(), "read in the service's log why it refuses the search, "+
			"and correct FORWARD_LOOKUP_URL, FORWARD_LOOKUP_BODY, FORWARD_LOOKUP_HEADERS or the credentials")
	}

	remedy := unreadyRemedy(err)
	return subject.fail(strings.TrimSuffix(err.Error(), ": "+remedy), remedy) // an error may end with its own advice
}

// withLoginRemedy corrects the advice for a dry request that had no session, or whose session was denied access.
func withLoginRemedy(verdict finding, cfg *forward.Config, result forward.Result) finding {
	if cfg.Login != nil {
		verdict.Remedy = cmp.Or(remedy.Prose(proxyprobe.LoginRemedy(result.Err)), remedy.Prose(hint.WithLogin(result)), verdict.Remedy)
	}
	return verdict
}

// checkHealthNeedsLogin tests that the end of the login would hold the queue. It belongs to --dry-request, because a
// service may ban a client whose logins keep failing.
func checkHealthNeedsLogin(ctx context.Context, subject findingSubject, client *forward.Client, cfg *forward.Config) []finding {
	const problem = "the health path passes without the login, so the queue would not wait when the login ends"
	const remedy = "set FORWARD_HEALTH_PATH to a page that needs the login, such as the user's profile"

	if cfg.Login != nil { // the probe has tested that, with a made-up session
		return nil
	}

	status, err := client.ProbeWithoutLogin(ctx)

	switch {
	case errors.Is(err, errors.ErrUnsupported):
		return nil
	case errors.Is(err, forward.ErrFailText):
		return []finding{subject.ok("the health check has FORWARD_FAIL_TEXT without the login, so the queue waits when the login ends")}
	case err != nil:
		return []finding{subject.info("not checked whether the health path needs the login: %v", err)}
	case cfg.CheckHealthStatus(status) != nil:
		return []finding{subject.ok("the health path fails without the login (%d), so the queue waits when the login ends", status)}
	case cfg.HealthPath == proxyprobe.HealthByLookup:
		return []finding{subject.warn(problem, "set FORWARD_FAIL_TEXT to a text that only the service's errors have, or "+remedy)}
	case cfg.Searches() && !cfg.HasQuery(), cfg.DoneText != "": // both rely on the health path to notice a login page
		return []finding{subject.warn(problem, remedy)}
	case cookieHeader.MatchString(cfg.Headers): // unlike an API key, a cookie usually ends
		return []finding{subject.warn(problem, remedy)}
	}
	return []finding{subject.newFinding(levelInfo, problem, remedy)}
}
