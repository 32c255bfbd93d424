package check

import (
	"net/http"
	"strings"

	"rabbitonce/forward"
	"rabbitonce/proxy/internal/base/manual"
)

// suggestNoResends names the missing settings for a service that does its work again for every request. A service whose
// only success is 204, or that knows batches or jobs, was written for rabbitonce, and gets no advice.
func suggestNoResends(subject findingSubject, client *forward.Client, cfg *forward.Config) []finding {
	hasOwnHandler := cfg.StatusDone.String() == "204" && cfg.Template == nil && !cfg.Searches()
	if hasOwnHandler || cfg.Batches() || cfg.LongWork() {
		return nil
	}

	var settings []string
	if client.OutcomeOf(http.StatusInternalServerError) == forward.Fail {
		settings = append(settings, "FORWARD_STATUS_UNKNOWN=499,500,502,504")
	}
	if cfg.OnUnknown == forward.UnknownRetry && cfg.UnknownMax > 0 {
		settings = append(settings, "FORWARD_ON_UNKNOWN=deadletter")
	}
	if len(settings) == 0 {
		return nil
	}

	return []finding{subject.newFinding(levelInfo, "a message can be sent again although its work was done",
		"unless the service has an inbox, set "+strings.Join(settings, " and ")+" ("+
			manual.Address+"docs/2-adopt/unchanged-application.md)")}
}
