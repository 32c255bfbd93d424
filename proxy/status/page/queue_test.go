package page

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/status"
	"rabbitonce/proxy/test/kit/must"
)

// TestPageShowsFigures of queues with traffic, and those of the whole.
func TestPageShowsFigures(t *testing.T) {
	busy, quiet := allWell(), allWell()
	busy.InFlight, busy.Waiting = 4, 12
	busy.Counts = map[string]uint64{"done": 1234567, "duplicates": 12, "unknown": 1, "dead_letters": 3}
	busy.Reasons = map[string]uint64{"rejected": 2, "unknown-outcome": 1, "missing-id": 0}
	busy.Recent.Rates[status.TallyDone], busy.Recent.Bars[status.TallyDone][status.HistoryBars-1], busy.Recent.Known = 12.34, 20, 30
	busy.Recent.LastMinute[status.TallyDone] = 740
	quiet.Name = strings.Repeat("long-", 50)
	v := viewOf(busy, quiet)
	if headlineOf(v) != "All 2 queues are consumed" || v.subheading() != "740 messages done in the last minute." {
		t.Errorf("%q, %q", headlineOf(v), v.subheading())
	}
	text := htmlOf(t, v)
	must.Contain(t, text, "1,234,567", "12.3/s", "peak 20.0/s", "M0 0H30V24H0z", "unknown-outcome",
		"may have done the work", quiet.Name, "<b>12</b> waiting", "All queues together")
	must.Omit(t, text, "missing-id")
}

// TestPageOfFiftyQueuesIsSmall enough to be read again every few seconds.
func TestPageOfFiftyQueuesIsSmall(t *testing.T) {
	queues := make([]status.Snapshot, 50)
	for i := range queues {
		q := allWell()
		q.Name, q.Counts, q.Recent.Known = fmt.Sprintf("tenant-%02d.orders", i), map[string]uint64{}, status.HistoryBars
		for _, tally := range status.Tallies() {
			q.Counts[tally.String()] = 1000000
			for bar := range status.HistoryBars {
				q.Recent.Bars[tally][bar] = float64(bar%7 + 1)
			}
		}
		queues[i] = q
	}
	if size := len(htmlOf(t, viewOf(queues...))); size > 700<<10 {
		t.Errorf("the page has %d bytes", size)
	}
}

func TestPageShowsDepthOnlyWhenKnown(t *testing.T) {
	q := allWell()
	must.Omit(t, htmlOf(t, viewOf(q)), "</b> in the queue")
	for depth, want := range map[int]string{0: "<b>0</b> in the queue", 12005: "<b>12,005</b> in the queue"} {
		q.Depth = &depth
		must.Contain(t, htmlOf(t, viewOf(q)), want)
	}
}

func TestAQuietQueueShowsCountsInsteadOfRates(t *testing.T) {
	quiet := allWell()
	quiet.Counts = map[string]uint64{"done": 12}
	quiet.Recent.Sums[status.TallyDone] = 12
	quiet.Recent.Bars[status.TallyDone][status.HistoryBars-1] = 7.0 / 15

	text := htmlOf(t, viewOf(quiet))

	must.Contain(t, text, "12 in all", "Deferred: 0")
	must.Omit(t, text, "28/min")
}

func TestAnIdleServiceIsNotCalledUp(t *testing.T) {
	active, idle := allWell(), allWell()
	idle.Name = "mails"
	now := viewOf(active).now
	active.LastAnswer = now.Add(-time.Second)
	idle.LastAnswer = now.Add(-12 * time.Minute)

	must.Contain(t, htmlOf(t, viewOf(active)), "1 of 1 service up")
	must.Contain(t, htmlOf(t, viewOf(idle)), "…</span><dt>Services</dt><dd>last answered 12 min ago")
	must.Contain(t, htmlOf(t, viewOf(active, idle)), "that of mails last answered 12 min ago")
}
