package hint

import (
	"net/http"

	"rabbitonce/forward"
)

// The hints in this file are for errors that count as unknown, because they can follow saved work.

const (
	lateError = "the error came late, so a time limit may have answered while the handler worked on: " +
		"find out why the service is slow, or raise that limit. " +
		"A handler that has saved nothing can say so with Delivery-Action: fail or defer"
	stock500 = "the web server answered in the handler's place, as it does if a worker dies or times out: look at its error log"

	releaseBrake = "If bad messages make the brake hold good ones, run resume --release-brake"
)

// forServerError says how to get fewer unknown outcomes from a status, as sentences without the last period.
func (s Setup) forServerError(status int) string {
	advice := "Read the cause in its log. " + s.forDatabaseOutage()

	if status == http.StatusInternalServerError && s.Retry500 != "" {
		advice += ". To retry a 500 instead, set " + s.Retry500 + ", but only if every 500 means that the handler has stopped and " +
			"saved nothing. That is not so if a timeout can cause a 500, or behind Traefik or Linkerd"
	}
	return advice
}

// forDatabaseOutage is a sentence without its period.
func (s Setup) forDatabaseOutage() string {
	const benefit = ": the queue then waits for the repair"

	if s.HasHealthPath {
		return "If its database is down, the health path must check the database" + benefit
	}
	return "If its database is down, set FORWARD_HEALTH_PATH to a path that checks the database" + benefit
}

// settingThatRetries500 returns "" if a list has chosen the meaning of 500, if the policy resolves it without an operator,
// or if the setting would change nothing.
func settingThatRetries500(cfg *forward.Config) string {
	costsDeadLetter := cfg.OnUnknown == forward.UnknownDeadLetter && !cfg.LongWork()
	if !costsDeadLetter || cfg.ListsStatus(http.StatusInternalServerError) || cfg.Batches() {
		return ""
	}

	if len(cfg.StatusFail) > 0 {
		return "FORWARD_STATUS_FAIL=" + cfg.StatusFail.String() + ",500"
	}
	return "FORWARD_STATUS_FAIL=500"
}
