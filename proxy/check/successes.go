package check

import (
	"fmt"
	"net/http"

	"rabbitonce/forward"
)

// confirmsWork reports whether this status alone would have a message acknowledged. A batch needs its list.
func confirmsWork(client *forward.Client, f *forward.Config, status int) bool {
	return client.OutcomeOf(status) == forward.Done && !f.Batches()
}

// suggest204 names the next step against pages that answer 200 in the service's place.
func suggest204(subject about, client *forward.Client, f *forward.Config) []finding {
	if confirmsWork(client, f, http.StatusOK) {
		return []finding{subject.info("any 200 counts as success, even a login or error page: " +
			"let the handler answer 204 after its commit, and then set FORWARD_STATUS_DONE=204")}
	}

	pagePassesForHealthy := f.CheckHealthStatus(http.StatusOK) == nil
	if pagePassesForHealthy {
		return []finding{subject.info("a login or maintenance page would cause dead letters. To hold the queue instead, " +
			"let FORWARD_HEALTH_PATH answer 204, and then set FORWARD_HEALTH_STATUS=204")}
	}
	return nil
}

func describeMissingPath(status int, empty bool) string {
	text := fmt.Sprintf("a path that cannot exist (%s) is answered %d", forward.MissingPath, status)
	if empty {
		text += " with an empty body"
	}
	return text
}

func catchAllWarning(subject about, evidence string) finding {
	return subject.warn(evidence+", so messages could count as done without reaching the service",
		"confirm in the service's log that a request arrives; a web server in front may need Host in FORWARD_HEADERS")
}
