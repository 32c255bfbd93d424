package check

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"rabbitonce/forward"
	"rabbitonce/proxy/config"
)

const lastStatus = 599

// formatStatuses writes ascending statuses as a setting does, such as 501,505-599.
func formatStatuses(statuses []int) string {
	var ranges []string
	for len(statuses) > 0 {
		count := 1
		for count < len(statuses) && statuses[count] == statuses[0]+count {
			count++
		}

		text := strconv.Itoa(statuses[0])
		if count > 1 {
			text += "-" + strconv.Itoa(statuses[count-1])
		}

		ranges = append(ranges, text)
		statuses = statuses[count:]
	}
	return strings.Join(ranges, ",")
}

// withoutOverlap completes the remedy for a status that the settings list as no success, because lists must not overlap.
func withoutOverlap(remedy string, status int, client *forward.Client, cfg *forward.Config) string {
	outcome := client.OutcomeOf(status)
	isPlainRefusal := outcome == forward.Reject && status >= http.StatusBadRequest // it is in the right list
	if remedy == noRemedy || !cfg.ListsStatus(status) || outcome == forward.Done || isPlainRefusal {
		return remedy
	}

	list := "FORWARD_STATUS_" + strings.ToUpper(outcome.String())
	return fmt.Sprintf("%s. If you list %d elsewhere, take it out of %s", remedy, status, list)
}

// noteProxyResends is no warning, because nothing shows how nginx is configured.
func noteProxyResends(subject findingSubject, proxy, method string) []finding {
	isIdempotent := method == http.MethodPut || method == http.MethodDelete
	if proxy != "nginx" || !isIdempotent {
		return nil
	}

	return []finding{subject.info("nginx can repeat a %s on its own if the service crashes, whatever FORWARD_ON_UNKNOWN says. "+
		"Unless a repeat is harmless, set `proxy_next_upstream off` or `fastcgi_next_upstream off` there", method)}
}

// SubjectRepeats is the subject of the findings that say when a message is sent again. They end the report.
const SubjectRepeats = "repeats"

func noteRepeats(cfg *config.Config) (findings []finding) {
	for _, note := range cfg.RepeatNotes {
		findings = append(findings, findingSubject(SubjectRepeats).info("%s", note))
	}
	return findings
}
