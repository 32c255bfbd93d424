package status

import (
	"context"
	"math"
	"sync"
	"time"
)

const (
	HistoryStep   = 5 * time.Second
	HistoryLength = 180 // steps: 15 minutes
	historyBar    = 3   // steps that are one bar of the chart
	HistoryBars   = HistoryLength / historyBar
	rateSteps     = 12 // steps that make a rate: a minute

	// recordBytes is what a record takes up, as docs/stores.md measured it, rounded up.
	RecordBytes = 200
)

// history knows what was counted in the last minutes. A goroutine of its own reads the counters every few seconds: a
// message does nothing for it. Memory is fixed. Safe for concurrent use.
type History struct {
	mu     sync.Mutex
	queues []queueHistory
	taken  int                          // steps since the start
	ends   [HistoryLength]time.Duration // when each step was taken, since the start; a ring
	began  time.Time
}

// queueHistory is one queue's part of a history.
type queueHistory struct {
	read  func() Counts
	last  Counts
	steps [HistoryLength]increments // a ring
}

// increments are what was counted in one step.
type increments [tallyLength]uint32

// recent is what was counted of a queue in the last minutes.
type Recent struct {
	Rates [tallyLength]float64              // a second, in the last minute or since the start
	Sums  Counts                            // in the time of the chart
	Bars  [tallyLength][HistoryBars]float64 // a second; the last bar is now
	Known int                               // so many of the last bars have been; the others were before the start
}

func NewHistory(queues []func() Counts) *History {
	h := &History{began: time.Now(), queues: make([]queueHistory, len(queues))}
	for i, read := range queues {
		h.queues[i].read = read
	}
	return h
}

// start begins to read; the function that it returns ends that, and waits for it.
func (h *History) Start() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var reading sync.WaitGroup
	reading.Go(func() { h.run(ctx) })
	return func() { cancel(); reading.Wait() }
}

func (h *History) run(ctx context.Context) {
	tick := time.NewTicker(HistoryStep)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			h.Sample()
		case <-ctx.Done():
			return
		}
	}
}

// Sample takes one step.
func (h *History) Sample() {
	h.mu.Lock()
	defer h.mu.Unlock()
	place := h.taken % HistoryLength
	h.ends[place] = time.Since(h.began)
	for i := range h.queues {
		q := &h.queues[i]
		now := q.read()
		for t := range now {
			q.steps[place][t] = uint32(min(now[t]-q.last[t], math.MaxUint32))
		}
		q.last = now
	}
	h.taken++
}

// Recent returns what is known of a queue, by its place among the queues.
func (h *History) Recent(queue int) Recent {
	h.mu.Lock()
	defer h.mu.Unlock()
	var r Recent
	last := h.taken - 1
	if last < 0 {
		return r
	}
	// A bar begins with a step whose number is a multiple of its length, so that bars move, and do not change.
	newest := last / historyBar
	kept := max(h.taken-HistoryLength, 0) // the oldest step that the rings have
	oldest := max(newest-HistoryBars+1, (kept+historyBar-1)/historyBar)
	r.Known = newest - oldest + 1
	for bar := oldest; bar <= newest; bar++ {
		first, end := bar*historyBar, min(bar*historyBar+historyBar-1, last)
		counted := h.countedLocked(queue, first, end)
		for t, c := range counted {
			r.Sums[t] += c
			r.Bars[t][bar-newest+HistoryBars-1] = float64(c) / h.secondsLocked(first, end)
		}
	}
	first := max(h.taken-rateSteps, 0)
	for t, c := range h.countedLocked(queue, first, last) {
		r.Rates[t] = float64(c) / h.secondsLocked(first, last)
	}
	return r
}

// forecast is how many bytes the records of a queue will take up in the store, when as many messages go on to come as in the last
// 15 minutes, and each is remembered for so long. 0 before the first step.
func (h *History) Forecast(queue int, retention time.Duration) float64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	last := h.taken - 1
	if last < 0 {
		return 0
	}
	first := max(h.taken-HistoryLength, 0)
	counted := h.countedLocked(queue, first, last)
	perSecond := float64(counted[TallyDone]+counted[TallyDeadLetters]) / h.secondsLocked(first, last)
	return perSecond * retention.Seconds() * RecordBytes
}

// countedLocked is what the steps from first to last have counted.
func (h *History) countedLocked(queue, first, last int) (c Counts) {
	for n := first; n <= last; n++ {
		for t, counted := range h.queues[queue].steps[n%HistoryLength] {
			c[t] += uint64(counted)
		}
	}
	return c
}

// secondsLocked is how long the steps from first to last took: longer than planned when the process was stopped meanwhile.
func (h *History) secondsLocked(first, last int) float64 {
	began := time.Duration(0)
	switch {
	case first > h.taken-HistoryLength && first > 0:
		began = h.ends[(first-1)%HistoryLength]
	case first > 0: // the step before is forgotten
		began = h.ends[first%HistoryLength] - HistoryStep
	}
	return max(h.ends[last%HistoryLength]-began, time.Millisecond).Seconds()
}

// ratesByName are the rates in /status.
func (r Recent) RatesByName() map[string]float64 {
	named := make(map[string]float64, tallyLength)
	for _, t := range Tallies() {
		named[t.String()] = math.Round(1000*r.Rates[t]) / 1000
	}
	return named
}

// add adds another queue's.
func (r *Recent) Add(other Recent) {
	for t := range tallyLength {
		r.Rates[t] += other.Rates[t]
		r.Sums[t] += other.Sums[t]
		for bar := range HistoryBars {
			r.Bars[t][bar] += other.Bars[t][bar]
		}
	}
	r.Known = max(r.Known, other.Known)
}
