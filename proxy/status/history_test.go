package status

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestRecentAdds(t *testing.T) {
	var a, b Recent
	a.Known, a.Sums[TallyDone], a.Rates[TallyDone], a.Bars[TallyDone][3] = 2, 1, .5, .25
	b.Known, b.Sums[TallyDone], b.Rates[TallyDone], b.Bars[TallyDone][3] = 4, 2, 1, 1
	a.Add(b)
	if a.Known != 4 || a.Sums[TallyDone] != 3 || a.Rates[TallyDone] != 1.5 || a.Bars[TallyDone][3] != 1.25 {
		t.Errorf("%v", a)
	}
}

// sampledCounts returns the counters of one queue, and their history.
func sampledCounts() (*[tallyLength]atomic.Uint64, *History) {
	var counters [tallyLength]atomic.Uint64
	return &counters, NewHistory([]func() Counts{func() (counts Counts) {
		for tally := range counters {
			counts[tally] = counters[tally].Load()
		}
		return counts
	}})
}

// TestHistoryFollowsTheCounters over a quarter of an hour and beyond it: rates are those of the last minute, bars move from
// right to left, and what is older is forgotten.
func TestHistoryFollowsTheCounters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, h := sampledCounts()
		defer h.Start()()
		if r := h.Recent(0); r != (Recent{}) {
			t.Errorf("before the first step: %v", r)
		}
		m[TallyDone].Add(60)
		m[TallyUnknown].Add(1)
		time.Sleep(15*time.Second + time.Millisecond)
		r := h.Recent(0)
		if r.Known != 1 || r.Rates[TallyDone] != 4 || r.Sums[TallyDone] != 60 || r.Sums[TallyUnknown] != 1 || r.Bars[TallyDone][HistoryBars-1] != 4 {
			t.Errorf("after 15 s: %d bars, rate %v, sums %v, last bar %v", r.Known, r.Rates[TallyDone], r.Sums, r.Bars[TallyDone][HistoryBars-1])
		}
		time.Sleep(45 * time.Second)
		if r = h.Recent(0); r.Known != 4 || r.Rates[TallyDone] != 1 || r.Bars[TallyDone][HistoryBars-4] != 4 || r.Bars[TallyDone][HistoryBars-1] != 0 {
			t.Errorf("after a minute: %d bars, rate %v, bars %v", r.Known, r.Rates[TallyDone], r.Bars[TallyDone])
		}
		time.Sleep(5 * time.Second)
		if r = h.Recent(0); r.Rates[TallyDone] != 0 && r.Rates[TallyDone] >= 1 {
			t.Errorf("after more than a minute: rate %v", r.Rates[TallyDone])
		}
		time.Sleep(14 * time.Minute)
		m[TallyDone].Add(5)
		time.Sleep(HistoryStep)
		if r = h.Recent(0); r.Known != HistoryBars || r.Sums[TallyDone] != 5 || r.Rates[TallyDone] != 5.0/60 {
			t.Errorf("after 15 minutes: %d bars, sum %d, rate %v", r.Known, r.Sums[TallyDone], r.Rates[TallyDone])
		}
		time.Sleep(16 * time.Minute)
		if r = h.Recent(0); r.Sums != (Counts{}) || r.Known < HistoryBars-1 {
			t.Errorf("half an hour later: %d bars, sums %v", r.Known, r.Sums)
		}
	})
}

// The forecast follows the pace of the last 15 minutes: what came before is not in it, and what is dead-lettered is.
func TestForecastOfTheStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, h := sampledCounts()
		defer h.Start()()
		expect := func(when string, perSecond float64) {
			t.Helper()
			if got, want := h.Forecast(0, time.Hour), perSecond*3600*RecordBytes; got < want*.99 || got > want*1.01 {
				t.Errorf("%s: %v bytes, want %v", when, got, want)
			}
		}
		expect("before the first step", 0)
		m[TallyDone].Add(50)
		m[TallyDeadLetters].Add(50)
		m[TallyDuplicates].Add(1000)
		time.Sleep(10*time.Second + time.Millisecond)
		expect("after 10 seconds", 10)
		time.Sleep(90 * time.Second)
		expect("after 100 seconds", 1)
		time.Sleep(16 * time.Minute)
		expect("later", 0)
	})
}

// Catches: a rate over the planned time when steps were missed, as in a process that was stopped.
func TestHistoryKnowsHowLongAStepTook(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, h := sampledCounts()
		time.Sleep(5 * time.Second)
		h.Sample()
		m[TallyDone].Add(100)
		time.Sleep(95 * time.Second)
		h.Sample()
		if r := h.Recent(0); r.Rates[TallyDone] != 1 {
			t.Errorf("rate %v, want 1: 100 in 100 seconds", r.Rates[TallyDone])
		}
	})
}
