package check

import (
	"fmt"
	"net/http"

	"rabbitonce/forward"
	"rabbitonce/forward/proxyprobe"
	"rabbitonce/proxy/config"
)

// countsAsSuccess reports whether a response with this status is enough to acknowledge a message. With batches it
// never is, because the response must also list the message. FORWARD_DONE_TEXT likewise asks more of a 2xx or 3xx.
func countsAsSuccess(client *forward.Client, cfg *forward.Config, status int) bool {
	needsText := cfg.DoneText != "" && status < http.StatusBadRequest
	return client.OutcomeOf(status) == forward.Done && !cfg.Batches() && !needsText
}

const (
	errorsInText = "a 200 counts as success unless it looks like an error, and not every error does: "
	errorsInJSON = "a 200 counts as success even with an error in JSON, XML or plain text, because FORWARD_STATUS_DONE lists every 2xx: "

	require204FromHandler = "set FORWARD_STATUS_DONE to the service's status for success, and FORWARD_DONE_TEXT if that is 200. " +
		"That text must be printed after the work is saved and within the first 64 KiB. " +
		"Or let the handler answer 204 after its commit, and then set FORWARD_STATUS_DONE=204"
)

const require201FromHandler = "a 200 counts as success and becomes the reply, even with an error in JSON or plain text: " +
	"let the handler answer 201 with a reply and 204 without, and then set FORWARD_STATUS_DONE=201,204"

const require204FromHealthPath = "a login or maintenance page would cause dead letters. " +
	"To hold the queue instead, let FORWARD_HEALTH_PATH answer 204, and then set FORWARD_HEALTH_STATUS=204"

const requireHealthPath = "a login or maintenance page would cause dead letters. " +
	"To hold the queue instead, set FORWARD_HEALTH_PATH to a page that needs the login, and whose status changes during maintenance"

// suggest204 recommends requiring the status 204, because an error that no rule recognises can answer 200 in the service's
// place. The advice is for the handler while a 200 acknowledges a message, and otherwise for the health path.
func suggest204(subject findingSubject, client *forward.Client, queue *config.Queue) []finding {
	cfg := &queue.Forward
	if countsAsSuccess(client, cfg, http.StatusOK) {
		if queue.ReplyTo.Enabled() {
			return []finding{subject.info(require201FromHandler)}
		}
		if cfg.StatusDone.HasAll2xx() {
			return []finding{subject.info(errorsInJSON + require204FromHandler)}
		}
		return []finding{subject.info(errorsInText + require204FromHandler)}
	}

	// A service that was not written for rabbitonce has no health path that answers 204.
	mayBeOwnHandler := cfg.Batches() || countsAsSuccess(client, cfg, http.StatusNoContent)
	if !mayBeOwnHandler {
		if cfg.HealthPath == "" {
			return []finding{subject.info(requireHealthPath)}
		}
		return nil
	}

	pagePassesForHealthy := cfg.CheckHealthStatus(http.StatusOK) == nil
	hasOtherProof := cfg.Login != nil || cfg.HealthPath == proxyprobe.HealthByLookup
	if pagePassesForHealthy && !hasOtherProof {
		return []finding{subject.info(require204FromHealthPath)}
	}
	return nil
}

// describeMissingPath describes the response to the request for forward.MissingPath.
func describeMissingPath(status int, emptyBody bool) string {
	text := fmt.Sprintf("a path that cannot exist (%s) is answered %d", forward.MissingPath, status)
	if emptyBody {
		text += " with an empty body"
	}
	return text
}

// catchAllWarning warns that the server reports success for any request. evidence describes a request that should have
// failed, and its response.
func catchAllWarning(subject findingSubject, evidence string) finding {
	return subject.warn(evidence+", so messages could count as done without reaching the service",
		"confirm in the service's log that a request arrives; a web server in front may need Host in FORWARD_HEADERS")
}
