package login

import (
	"testing"
	"time"
)

func TestTheStateFollowsFromTheSessionAndTheLogin(t *testing.T) {
	now := time.Now()
	later := now.Add(time.Second)

	fresh := &Session{renewAt: later, endAt: later}
	old := &Session{renewAt: now, endAt: later}
	doubted := &Session{renewAt: now, awaitsRenewal: true}
	ended := &Session{renewAt: now, endAt: now}

	for name, c := range map[string]struct {
		facts facts
		want  state
	}{
		"before the first login":          {facts{}, missing},
		"during it":                       {facts{loginRuns: true}, loggingIn},
		"after its failure":               {facts{pausedUntil: later}, paused},
		"at the end of the pause":         {facts{pausedUntil: now}, missing},
		"a fresh session":                 {facts{session: fresh}, valid},
		"one without a lifetime":          {facts{session: &Session{}}, valid},
		"an old one":                      {facts{session: old}, due},
		"its renewal":                     {facts{session: old, loginRuns: true}, renewing},
		"its renewal has failed":          {facts{session: old, pausedUntil: later}, valid},
		"a renewal for failing work":      {facts{session: doubted, loginRuns: true}, replacing},
		"an ended session":                {facts{session: ended}, missing},
		"a failed health check":           {facts{session: old, failsHealth: true}, missing},
		"the same before the next is due": {facts{session: fresh, failsHealth: true}, paused},
	} {
		if got := stateOf(c.facts, now); got != c.want {
			t.Errorf("%s: got state %d, want %d", name, got, c.want)
		}
	}
}
