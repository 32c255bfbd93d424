package pipeline

import (
	"testing"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/config"
)

func TestNotDoneHoldsForOneClaim(t *testing.T) {
	for name, c := range map[string]struct {
		looked *dedup.Record
		want   step
	}{
		"no look yet":               {nil, stepLookup},
		"the same claim":            {&dedup.Record{Attempts: 4}, stepPost},
		"another holder in between": {&dedup.Record{Attempts: 2}, stepLookup},
		"a redrive in between":      {&dedup.Record{Attempts: 4, FirstClaimed: time.Unix(1, 0)}, stepLookup},
	} {
		current := turn{notDone: c.looked, claim: dedup.Claim{Record: dedup.Record{Attempts: 4, Unknown: 3, EverUnknown: true}}}
		r := rules{retry: config.Retry{MaxAttempts: 4}, onUnknown: forward.UnknownTable, notDone: current.foundNotDone()}
		if got := decideGranted(current.claim.Record, r).step; got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}
