package status

import (
	"fmt"
	"time"

	"rabbitonce/proxy/output/remedy"
)

// idProblemShownFor covers the day of observing that docs/2-adopt/migration.md advises, so that one nightly message is noticed.
const idProblemShownFor = 24 * time.Hour

// idProblemEnds ends the Meanwhile of a notice that is shown for that long.
const idProblemEnds = " This notice ends 24 hours after the last such message, or when this replica restarts."

// WithoutID describes the messages that a queue has forwarded without an ID, and therefore without deduplication.
type WithoutID struct {
	Deliveries uint64    `json:"deliveries"` // since the start
	Last       time.Time `json:"last"`
	Chosen     bool      `json:"chosen"` // by DEDUP_ON_MISSING_ID=forward; otherwise DEDUP_MODE=observe lets them through
}

// remedy names the settings to change.
func (w *WithoutID) remedy() remedy.Text {
	const giveID = "have the publisher set message_id, or set DEDUP_ID_FROM to the field that holds the ID."
	if w.Chosen {
		return "DEDUP_ON_MISSING_ID=forward allows this. To deduplicate them, " + giveID
	}
	return "Without DEDUP_MODE=observe, they will become dead letters. To deduplicate them, " + giveID +
		" To accept their duplicates, set DEDUP_ON_MISSING_ID=forward."
}

// missingIDObserved returns a notice if messages without an ID are forwarded only because of DEDUP_MODE=observe.
func missingIDObserved(s *Snapshot) *Notice {
	if s.WithoutID == nil || s.WithoutID.Chosen {
		return nil
	}
	return s.WithoutID.notice()
}

// missingIDChosen returns a notice if messages without an ID are forwarded because of DEDUP_ON_MISSING_ID=forward.
func missingIDChosen(s *Snapshot) *Notice {
	if s.WithoutID == nil || !s.WithoutID.Chosen {
		return nil
	}
	return s.WithoutID.notice()
}

// notice describes the messages without an ID. It returns nil if the latest is older than idProblemShownFor.
func (w *WithoutID) notice() *Notice {
	if time.Since(w.Last) > idProblemShownFor {
		return nil
	}
	return &Notice{
		What: "messages without an ID are forwarded without deduplication",
		Meanwhile: "Their requests have no Idempotency-Key. The service must process each one: " +
			"if it takes the empty key for a duplicate, the message is lost." + idProblemEnds,
		Remedy: w.remedy(),
		Said:   fmt.Sprintf("%d since the start, the last at %s", w.Deliveries, Clock(w.Last)),
	}
}
