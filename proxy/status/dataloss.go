package status

import (
	"cmp"
	"time"

	"rabbitonce/proxy/output/remedy"
)

// StoreLoss is the latest time that the store was found to have lost records.
type StoreLoss struct {
	At    time.Time `json:"at"`
	Cause string    `json:"cause"` // emptied, rolled-back or evicted
}

// storeLossShownFor is how long a loss has a notice. An operator cannot undo a loss, so the notice must not hide other
// problems for days.
const storeLossShownFor = time.Hour

const storeLossRemedy remedy.Text = "Unless the service stores each Idempotency-Key, replay nothing, and look for work that was done twice."

// storeLostRecords returns a notice if the store has lost records within storeLossShownFor.
func storeLostRecords(s *Snapshot) *Notice {
	if s.StoreLoss == nil || time.Since(s.StoreLoss.At) > storeLossShownFor {
		return nil
	}

	causes := map[string]string{
		"emptied":     "Redis was restarted without persistence, flushed or replaced. ",
		"rolled-back": "Redis lost its latest writes in a crash, a failover or a restore. ",
		"evicted":     "Redis was full and evicted keys. ",
	}
	if s.hasSQLStore() {
		causes["emptied"] = "The table was emptied or replaced, or DEDUP_URL leads to another database. "
		causes["rolled-back"] = "The database lost its latest writes in a crash, a failover or a restore. "
	}

	cause := cmp.Or(causes[s.StoreLoss.Cause], "Read the store's log. ")

	return &Notice{
		What: "the store (" + s.StoreName() + ") lost records",
		Meanwhile: "A message that was done before " + Clock(s.StoreLoss.At) + " can be processed again if it arrives again. " +
			"This notice ends an hour after the loss.",
		Remedy: remedy.Prose(cause) + storeLossRemedy,
		Since:  s.StoreLoss.At,
	}
}
