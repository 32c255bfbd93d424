package deadletters

import (
	"sync"

	"rabbitonce/proxy/output"
)

// Progress says how far a call has come.
type Progress struct {
	Read    int    // messages read so far
	Total   int    // messages in the dead-letter queue; 0 if unknown
	Changed int    // dead letters that an action has handled
	Waiting string // why the call waits, or ""
}

// ProgressFunc receives the progress about once a second, never concurrently and never after the call has returned.
// It may be nil.
type ProgressFunc func(Progress)

// progressReporter combines the counts of a pass with the broker's alarms, which come from the publisher's goroutine.
type progressReporter struct {
	onProgress ProgressFunc

	mu      sync.Mutex // also held while onProgress runs
	current Progress
}

func (r *progressReporter) setCounts(read, total, changed int) {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.current.Read = read
	r.current.Total = total
	r.current.Changed = changed
	r.reportLocked()
}

// setAlarm reports why the broker blocks publishers or, for nil, that the block has ended.
func (r *progressReporter) setAlarm(err error) { r.setWaiting(output.ErrText(err)) }

func (r *progressReporter) setWaiting(why string) {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.current.Waiting = why
	r.reportLocked()
}

func (r *progressReporter) reportLocked() {
	if r.onProgress != nil {
		r.onProgress(r.current)
	}
}
