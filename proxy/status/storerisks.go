package status

import (
	"strings"

	"rabbitonce/proxy/output/remedy"
)

// storeCanForget returns a notice while a setting of Redis can lose records, and only those keep work from being repeated.
// So there is none under FORWARD_ON_UNKNOWN=retry or table. DEDUP_WAIT_REPLICAS, or a provider that has disabled
// CONFIG, excuses missing persistence, but not eviction.
func storeCanForget(s *Snapshot) *Notice {
	if len(s.StoreRisks) == 0 {
		return nil
	}

	var causes []string
	var advice remedy.Text
	for _, risk := range s.StoreRisks {
		causes = append(causes, risk.Cause)
		advice += remedy.OfStore(risk.Remedy).Capitalized() + ". "
	}

	return &Notice{
		What:      "the store (" + s.StoreName() + ") is set up to forget records",
		Meanwhile: "Messages are processed. Once a record is lost, a duplicate of its message is sent again, and is not flagged.",
		Remedy:    advice + "This notice ends within five minutes of the change.",
		Said:      strings.Join(causes, "; "),
	}
}
