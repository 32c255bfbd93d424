package status

import (
	"fmt"
	"strings"

	"rabbitonce/proxy/answer"
)

// suspiciousAnswers explains the first kind, which is the most telling, and counts all.
func suspiciousAnswers(s Snapshot) *Notice {
	if len(s.Suspicious) == 0 {
		return nil
	}

	var counts []string
	for _, each := range s.Suspicious {
		counts = append(counts, fmt.Sprintf("%s: %d, last at %s", each.Kind, each.Count, Clock(each.Last)))
	}

	first := s.Suspicious[0]
	return &Notice{
		What:      first.What,
		Meanwhile: "Processing continues. Messages may have been acknowledged without their work; the log names their IDs.",
		Remedy: answer.Sentence(first.Remedy) +
			" If the work of a message is missing, delete its record with the command forget and its option --done, and publish it again.",
		Said:  strings.Join(counts, "; "),
		Since: first.Since,
	}
}
