package check

import (
	"cmp"
	"slices"

	"rabbitonce/proxy/output/remedy"
)

// dropRepeats removes what the result of another check has said already, or has shown not to apply.
func dropRepeats(findings []finding) []finding {
	storeAccepts := slices.ContainsFunc(findings, func(f finding) bool { return f.showsStoreAccepts })
	anyFails := slices.ContainsFunc(findings, func(f finding) bool { return f.Level == levelFail })

	var kept []finding
	queuesRewrittenAt := "" // the subject of the first finding that gives a new QUEUES
	for _, f := range findings {
		if f.ifStoreAccepts && !storeAccepts {
			continue
		}

		// More time does not help if a server hangs, so the failure's remedy comes first.
		if f.asksForTime && anyFails {
			f.Level = levelInfo
			f.Remedy = noRemedy
		}

		rulesOutOthers := func(other finding) bool { return other.onlyReplicasOn == f.ifOthersOn }
		if f.ifOthersOn != "" && slices.ContainsFunc(findings, rulesOutOthers) {
			continue
		}

		if f.rewritesQueues {
			if queuesRewrittenAt != "" {
				f = f.advise(remedy.Sprintf("correct QUEUES as advised for %s", queuesRewrittenAt))
			}
			queuesRewrittenAt = cmp.Or(queuesRewrittenAt, f.Subject)
		}

		// The failure comes first, and the process has probably met the same error.
		if f.headline != "" && f.Level != levelFail && anyFails {
			f.Message = f.headline
		}
		kept = append(kept, f)
	}
	return kept
}
