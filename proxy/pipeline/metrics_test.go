package pipeline

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/status"
)

// sampledQueue is a queue with its counters, and a history of it that runs until the returned function is called.
func sampledQueue() (*queueMetrics, *status.History, func()) {
	m := NewMetrics(prometheus.NewRegistry(), "test").queue("orders", false)
	h := status.NewHistory([]func() status.Counts{m.counts})
	return m, h, h.Start()
}

// TestHistoryFollowsTheCounters over a quarter of an hour and beyond it: rates are those of the last minute, bars move from
// right to left, and what is older is forgotten.
func TestHistoryFollowsTheCounters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, h, stop := sampledQueue()
		defer stop()
		if r := h.Recent(0); r != (status.Recent{}) {
			t.Errorf("before the first step: %v", r)
		}
		m.deliveries[dispositionDone].Add(60)
		m.requests[forward.Unknown].Observe(1)
		time.Sleep(15*time.Second + time.Millisecond)
		r := h.Recent(0)
		if r.Known != 1 || r.Rates[status.TallyDone] != 4 || r.Sums[status.TallyDone] != 60 || r.Sums[status.TallyUnknown] != 1 || r.Bars[status.TallyDone][status.HistoryBars-1] != 4 {
			t.Errorf("after 15 s: %d bars, rate %v, sums %v, last bar %v", r.Known, r.Rates[status.TallyDone], r.Sums, r.Bars[status.TallyDone][status.HistoryBars-1])
		}
		time.Sleep(45 * time.Second)
		if r = h.Recent(0); r.Known != 4 || r.Rates[status.TallyDone] != 1 || r.Bars[status.TallyDone][status.HistoryBars-4] != 4 || r.Bars[status.TallyDone][status.HistoryBars-1] != 0 {
			t.Errorf("after a minute: %d bars, rate %v, bars %v", r.Known, r.Rates[status.TallyDone], r.Bars[status.TallyDone])
		}
		time.Sleep(5 * time.Second)
		if r = h.Recent(0); r.Rates[status.TallyDone] != 0 && r.Rates[status.TallyDone] >= 1 {
			t.Errorf("after more than a minute: rate %v", r.Rates[status.TallyDone])
		}
		time.Sleep(14 * time.Minute)
		m.deliveries[dispositionDone].Add(5)
		time.Sleep(status.HistoryStep)
		if r = h.Recent(0); r.Known != status.HistoryBars || r.Sums[status.TallyDone] != 5 || r.Rates[status.TallyDone] != 5.0/60 {
			t.Errorf("after 15 minutes: %d bars, sum %d, rate %v", r.Known, r.Sums[status.TallyDone], r.Rates[status.TallyDone])
		}
		time.Sleep(16 * time.Minute)
		if r = h.Recent(0); r.Sums != (status.Counts{}) || r.Known < status.HistoryBars-1 {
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
			if got, want := h.Forecast(0, time.Hour), perSecond*3600*status.RecordBytes; got < want*.99 || got > want*1.01 {
				t.Errorf("%s: %v bytes, want %v", when, got, want)
			}
		}
		expect("before the first step", 0)
		m.deliveries[dispositionDone].Add(50)
		m.deadLetters[dedup.ReasonRejected].Add(50)
		m.deliveries[dispositionDuplicate].Add(1000)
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
		m := NewMetrics(prometheus.NewRegistry(), "test").queue("orders", false)
		h := status.NewHistory([]func() status.Counts{m.counts})
		time.Sleep(5 * time.Second)
		h.Sample()
		m.deliveries[dispositionDone].Add(100)
		time.Sleep(95 * time.Second)
		h.Sample()
		if r := h.Recent(0); r.Rates[status.TallyDone] != 1 {
			t.Errorf("rate %v, want 1: 100 in 100 seconds", r.Rates[status.TallyDone])
		}
	})
}

// TestHistoryAllocatesLittle: what it reads every few seconds is garbage, of which a process that has nothing to do should have little.
func TestHistoryAllocatesLittle(t *testing.T) {
	m := NewMetrics(prometheus.NewRegistry(), "test").queue("orders", false)
	h := status.NewHistory([]func() status.Counts{m.counts})
	if got := testing.AllocsPerRun(20, h.Sample); got > 200 { // some 9 KB
		t.Errorf("a step of one queue allocates %v times", got)
	}
}
