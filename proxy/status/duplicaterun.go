package status

import (
	"fmt"
	"time"

	"rabbitonce/proxy/output"
)

// DuplicateRun describes the latest long run of duplicates.
type DuplicateRun struct {
	Length int64     `json:"length"`
	Last   time.Time `json:"last"`
}

const duplicateRunRemedy = "If a publisher has only resent them, do nothing. " +
	"If their work is still missing, as after a restore, follow " + output.ManualAddress + "docs/3-run/replays.md."

// onlyDuplicates returns a notice for a while after a long run of duplicates.
func onlyDuplicates(s *Snapshot) *Notice {
	run := s.DuplicateRun
	if run == nil {
		return nil
	}

	return &Notice{
		What:      "many messages in a row were skipped as duplicates",
		Meanwhile: "Messages whose IDs have succeeded before are acknowledged without a request. New messages are sent as usual.",
		Remedy:    duplicateRunRemedy,
		Said:      fmt.Sprintf("%s in a row, the last at %s", output.Number(run.Length), Clock(run.Last)),
	}
}
