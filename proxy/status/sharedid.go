package status

import (
	"fmt"
	"time"
)

// sharedIDs returns a notice until a day after different messages last had the same ID.
func sharedIDs(s *Snapshot) *Notice {
	report := s.SharedIDs
	if report == nil || time.Since(report.Last) > idProblemShownFor {
		return nil
	}

	return &Notice{
		What:      "different messages share an ID",
		Meanwhile: report.Effect() + idProblemEnds,
		Remedy:    report.Remedy(),
		Said: fmt.Sprintf("%d with another body and %d with only another routing key or type since the start, the last at %s",
			report.OtherBody, report.OtherKind, Clock(report.Last)),
	}
}
