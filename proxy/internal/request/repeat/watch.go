// Package repeat remembers why a queue has recently sent messages again after unknown outcomes, and advises on each cause.
//
// The record does not say how a request ended, and any replica may send the repeat. So two replicas can report one repeat:
// the one that schedules it knows the cause, and the one that sends it is still there if the first has stopped.
package repeat

import (
	"slices"
	"sync"
	"time"
)

// ShownFor is how long a repeat has a notice: as long as RabbitonceUnknownOutcomes fires.
const ShownFor = 15 * time.Minute

// Watch remembers the repeats of one queue. The zero value is ready, and safe for concurrent use.
type Watch struct {
	mu         sync.Mutex
	last       time.Time
	lastSecond time.Time // of a message that had been repeated before
	endings    [causes]sighting
}

type sighting struct {
	ending Ending
	at     time.Time
}

// Note notes a repeat that is scheduled or sent after so many unknown outcomes of its message. ending is zero if the caller
// has not seen the earlier request end.
func (w *Watch) Note(unknownOutcomes int, ending Ending) {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.last = time.Now()
	if unknownOutcomes > 1 {
		w.lastSecond = w.last
	}
	if ending.Cause != unseen {
		w.endings[ending.Cause] = sighting{ending: ending, at: w.last}
	}
}

// Report describes the repeats within ShownFor.
type Report struct {
	Last    time.Time // zero if there was none
	Again   bool      // a message is repeated for at least the second time
	Endings []Ending  // the latest of each cause that this replica has seen

	Settings Settings // also without a repeat
}

// Has reports whether a repeat had this cause.
func (r Report) Has(cause Cause) bool {
	return slices.ContainsFunc(r.Endings, func(e Ending) bool { return e.Cause == cause })
}

// Report returns the recent repeats of a queue with these settings.
func (w *Watch) Report(settings Settings) Report {
	w.mu.Lock()
	defer w.mu.Unlock()

	report := Report{Settings: settings}
	if time.Since(w.last) > ShownFor {
		return report
	}

	report.Last = w.last
	report.Again = time.Since(w.lastSecond) <= ShownFor
	for _, seen := range w.endings {
		if w.last.Sub(seen.at) <= ShownFor { // a cause is shown as long as the repeat that followed it
			report.Endings = append(report.Endings, seen.ending)
		}
	}
	return report
}
