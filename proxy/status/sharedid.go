package status

import (
	"fmt"
	"time"

	"rabbitonce/proxy/output"
)

// sharedIDs returns a notice until a day after different messages last had the same ID.
func sharedIDs(s *Snapshot) *Notice {
	report := s.SharedIDs
	if report == nil || time.Since(report.Last) > idProblemShownFor {
		return nil
	}

	advice := report.Remedy()
	if report.OtherBody > 0 {
		advice = "If a dead letter has the old body of a message that you have corrected, discard it. " +
			"The following steps are only for other dead letters. " + advice
	}
	if report.OtherBody > 0 && report.Cure == "" {
		advice += " If a publisher reuses its IDs after a restore, follow " + output.ManualAddress + "docs/3-run/replays.md instead."
	}

	return &Notice{
		What:      "different messages share an ID",
		Meanwhile: report.Effect() + idProblemEnds,
		Remedy:    advice,
		Said: fmt.Sprintf("%d with another body and %d with only another routing key or type since the start, the last at %s",
			report.OtherBody, report.OtherKind, Clock(report.Last)),
	}
}
