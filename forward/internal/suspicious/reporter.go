package suspicious

import (
	"log/slog"
	"strings"
	"sync"
	"time"
)

const (
	logInterval = time.Minute
	shownFor    = time.Hour

	maxIDs      = 100 // in one line of the log
	maxIDLength = 200 // bytes, as elsewhere in the log
	maxStderr   = 1 << 10
)

// Summary describes the suspicious answers of one kind. It starts anew after an hour without such an answer.
type Summary struct {
	Kind   string
	What   string
	Remedy string
	Count  int
	Since  time.Time
	Last   time.Time
}

// Reporter logs the first answer of a kind at once, and later ones together, once a minute.
type Reporter struct {
	Log *slog.Logger

	mu           sync.Mutex
	tallies      [kindCount]*tally
	stderrLogged time.Time
}

// tally counts the suspicious answers of one kind.
type tally struct {
	summary  Summary
	loggedAt time.Time
	unlogged int         // answers since loggedAt
	ids      []string    // the message IDs of the first unlogged answers
	timer    *time.Timer // set while answers are unlogged
}

// Report counts a suspicious answer to the message with this ID. It logs the answer now or, if this kind was logged
// within logInterval, at the end of that interval.
func (r *Reporter) Report(kind Kind, id string) {
	r.mu.Lock()
	defer r.mu.Unlock()

	tally := r.tallies[kind]
	if !tally.isRecent() { // the first answer of this kind, or the first after a long time
		tally = newTally(kind)
		r.tallies[kind] = tally
	}
	tally.add(id)

	elapsed := time.Since(tally.loggedAt)
	if elapsed >= logInterval {
		r.logLocked(tally)
		return
	}

	if tally.timer == nil {
		tally.timer = time.AfterFunc(logInterval-elapsed, func() {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.logLocked(tally)
		})
	}
}

// Recent summarises each kind that was reported within the last hour.
func (r *Reporter) Recent() []Summary {
	r.mu.Lock()
	defer r.mu.Unlock()

	var all []Summary
	for _, t := range r.tallies {
		if t.isRecent() {
			all = append(all, t.summary)
		}
	}
	return all
}

// Flush logs all answers that have not been logged yet, and stops their timers.
func (r *Reporter) Flush() {
	r.mu.Lock()
	defer r.mu.Unlock()

	for _, t := range r.tallies {
		if t != nil {
			r.logLocked(t)
		}
	}
}

// LogStderr logs a script's stderr at most once a minute, and calls redactedText only then.
// The level is Info, because correct scripts write to stderr too.
func (r *Reporter) LogStderr(id string, redactedText func() string) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if time.Since(r.stderrLogged) < logInterval {
		return
	}
	r.stderrLogged = time.Now()

	r.Log.Info("a successful script wrote to stderr",
		"id", shorten(id, maxIDLength),
		"stderr", shorten(redactedText(), maxStderr))
}

// logLocked writes one warning for the unlogged answers of t, and then resets everything in t but its summary.
func (r *Reporter) logLocked(t *tally) {
	if t.unlogged == 0 {
		return
	}

	summary := t.summary
	r.Log.Warn("suspicious answers: messages may have been acknowledged without their work",
		"kind", summary.Kind,
		"problem", summary.What,
		"count", t.unlogged,
		"ids", t.ids,
		"since", summary.Since,
		"last", summary.Last,
		"hint", summary.Remedy)

	if t.timer != nil {
		t.timer.Stop()
	}
	*t = tally{summary: summary, loggedAt: time.Now()}
}

func newTally(kind Kind) *tally {
	return &tally{summary: Summary{
		Kind:   texts[kind].name,
		What:   texts[kind].what,
		Remedy: texts[kind].remedy,
		Since:  time.Now(),
	}}
}

func (t *tally) add(id string) {
	t.summary.Count++
	t.summary.Last = time.Now()

	t.unlogged++
	if id != "" && len(t.ids) < maxIDs {
		t.ids = append(t.ids, shorten(id, maxIDLength))
	}
}

// isRecent reports whether the latest answer came within shownFor. t may be nil.
func (t *tally) isRecent() bool { return t != nil && time.Since(t.summary.Last) < shownFor }

// shorten cuts text after limit bytes, and replaces invalid UTF-8.
func shorten(text string, limit int) string {
	if len(text) > limit {
		text = text[:limit] + "..."
	}
	return strings.ToValidUTF8(text, "?")
}
