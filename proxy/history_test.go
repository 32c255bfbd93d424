package proxy

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"rabbitonce/dedup"
	"rabbitonce/forward"
)

// sampledQueue is a queue with its counters, and a history of it that runs until the returned function is called.
func sampledQueue() (*queueMetrics, *history, func()) {
	q := &queue{metrics: newMetrics(prometheus.NewRegistry(), "test").queue("orders")}
	h := newHistory([]func() counts{q.metrics.counts})
	return q.metrics, h, h.start()
}

// TestHistoryFollowsTheCounters over a quarter of an hour and beyond it: rates are those of the last minute, bars move from
// right to left, and what is older is forgotten.
func TestHistoryFollowsTheCounters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, h, stop := sampledQueue()
		defer stop()
		if r := h.of(0); r != (recent{}) {
			t.Errorf("before the first step: %v", r)
		}
		m.fates[fateDone].Add(60)
		m.requests[forward.Unknown].Observe(1)
		time.Sleep(15*time.Second + time.Millisecond)
		r := h.of(0)
		if r.Known != 1 || r.Rates[tallyDone] != 4 || r.Sums[tallyDone] != 60 || r.Sums[tallyUnknown] != 1 || r.Bars[tallyDone][historyBars-1] != 4 {
			t.Errorf("after 15 s: %d bars, rate %v, sums %v, last bar %v", r.Known, r.Rates[tallyDone], r.Sums, r.Bars[tallyDone][historyBars-1])
		}
		time.Sleep(45 * time.Second)
		if r = h.of(0); r.Known != 4 || r.Rates[tallyDone] != 1 || r.Bars[tallyDone][historyBars-4] != 4 || r.Bars[tallyDone][historyBars-1] != 0 {
			t.Errorf("after a minute: %d bars, rate %v, bars %v", r.Known, r.Rates[tallyDone], r.Bars[tallyDone])
		}
		time.Sleep(5 * time.Second)
		if r = h.of(0); r.Rates[tallyDone] != 0 && r.Rates[tallyDone] >= 1 {
			t.Errorf("after more than a minute: rate %v", r.Rates[tallyDone])
		}
		time.Sleep(14 * time.Minute)
		m.fates[fateDone].Add(5)
		time.Sleep(historyStep)
		if r = h.of(0); r.Known != historyBars || r.Sums[tallyDone] != 5 || r.Rates[tallyDone] != 5.0/60 {
			t.Errorf("after 15 minutes: %d bars, sum %d, rate %v", r.Known, r.Sums[tallyDone], r.Rates[tallyDone])
		}
		time.Sleep(16 * time.Minute)
		if r = h.of(0); r.Sums != (counts{}) || r.Known < historyBars-1 {
			t.Errorf("half an hour later: %d bars, sums %v", r.Known, r.Sums)
		}
	})
}

// The forecast follows the pace of the last 15 minutes: what came before is not in it, and what is dead-lettered is.
func TestForecastOfTheStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, h, stop := sampledQueue()
		defer stop()
		expect := func(when string, perSecond float64) {
			t.Helper()
			if got, want := h.forecast(0, time.Hour), perSecond*3600*recordBytes; got < want*.99 || got > want*1.01 {
				t.Errorf("%s: %v bytes, want %v", when, got, want)
			}
		}
		expect("before the first step", 0)
		m.fates[fateDone].Add(50)
		m.deadLetters[dedup.ReasonRejected].Add(50)
		m.fates[fateDuplicate].Add(1000)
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
		q := &queue{metrics: newMetrics(prometheus.NewRegistry(), "test").queue("orders")}
		h := newHistory([]func() counts{q.metrics.counts})
		time.Sleep(5 * time.Second)
		h.take()
		q.metrics.fates[fateDone].Add(100)
		time.Sleep(95 * time.Second)
		h.take()
		if r := h.of(0); r.Rates[tallyDone] != 1 {
			t.Errorf("rate %v, want 1: 100 in 100 seconds", r.Rates[tallyDone])
		}
	})
}

// TestHistoryAllocatesLittle: what it reads every few seconds is garbage, of which a process that has nothing to do should have little.
func TestHistoryAllocatesLittle(t *testing.T) {
	q := &queue{metrics: newMetrics(prometheus.NewRegistry(), "test").queue("orders")}
	h := newHistory([]func() counts{q.metrics.counts})
	if got := testing.AllocsPerRun(20, h.take); got > 200 { // some 9 KB
		t.Errorf("a step of one queue allocates %v times", got)
	}
}

func TestRecentAdds(t *testing.T) {
	var a, b recent
	a.Known, a.Sums[tallyDone], a.Rates[tallyDone], a.Bars[tallyDone][3] = 2, 1, .5, .25
	b.Known, b.Sums[tallyDone], b.Rates[tallyDone], b.Bars[tallyDone][3] = 4, 2, 1, 1
	a.add(b)
	if a.Known != 4 || a.Sums[tallyDone] != 3 || a.Rates[tallyDone] != 1.5 || a.Bars[tallyDone][3] != 1.25 {
		t.Errorf("%v", a)
	}
}
