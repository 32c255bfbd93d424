package check

import (
	"slices"
	"testing"
	"time"
)

func TestOnceUnderSearch(t *testing.T) {
	const twice = "= lookup/x\npub 40\nsend 40 c 1 40 55 0 worked\nsend 52 b 2 flagged 52 52.1 500\n"

	for name, c := range map[string]struct {
		story, miss string
		want        []Rule
	}{
		"the search missed late work":    {twice, "51", nil},
		"it came before the deadline":    {twice, "45", []Rule{TwiceLookup}},
		"it came after the request":      {twice, "53", []Rule{TwiceLookup}},
		"one search allows one request":  {twice + "send 56 b 3 flagged 56 56.1 500\n", "51", []Rule{TwiceLookup}},
		"the request must keep its flag": {swap(t, twice, "flagged 52 52.1", "56 56.1"), "51", []Rule{Unflagged}},
	} {
		h := parse(t, honest+c.story+"done 58")
		id := ID{Queue: "lookup", Value: "x"}
		queue := h.Queues[id.Queue]
		queue.Searches = true
		h.Queues[id.Queue] = queue
		h.SearchMisses = map[ID][]time.Time{id: {seconds(c.miss)}}

		var got []Rule
		for _, violation := range Check(h).Violations {
			if violation.ID == id {
				got = append(got, violation.Rule)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

func TestOnlyASlowRequestLeavesADeadLetterUnderSearch(t *testing.T) {
	for ended, want := range map[string][]Rule{"50": nil, "40.1": {LetterReason}} {
		h := parse(t, honest+"= lookup/x\npub 40\nsend 40 c 1 40 "+ended+" 0\nletter unknown-outcome 1")
		queue := h.Queues["lookup"]
		queue.Searches = true
		h.Queues["lookup"] = queue

		var got []Rule
		for _, violation := range Check(h).Violations {
			if violation.ID.Value == "x" {
				got = append(got, violation.Rule)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("a request that ends at %s: %v, want %v", ended, got, want)
		}
	}
}
