package suspicious

import (
	"log/slog"
	"strings"
	"sync"
	"time"
)

const (
	logEvery = time.Minute
	shownFor = time.Hour

	maxIDs    = 100 // in one line of the log
	maxID     = 200 // bytes, as elsewhere in the log
	maxStderr = 1 << 10
)

// Summary describes the answers of one kind since the last hour without any.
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

type tally struct {
	summary  Summary
	logged   time.Time
	unlogged int
	ids      []string    // of the first unlogged answers
	timer    *time.Timer // set while answers are unlogged
}

// Report notes a suspicious answer to the message with this ID.
func (r *Reporter) Report(kind Kind, id string) {
	r.mu.Lock()
	defer r.mu.Unlock()

	t := r.tallies[kind]
	if !t.isRecent() {
		t = newTally(kind)
		r.tallies[kind] = t
	}
	t.add(id)

	if elapsed := time.Since(t.logged); elapsed >= logEvery {
		r.logLocked(t)
	} else if t.timer == nil {
		t.timer = time.AfterFunc(logEvery-elapsed, func() {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.logLocked(t)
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

// Flush logs the answers that wait for their minute, and stops their timers.
func (r *Reporter) Flush() {
	r.mu.Lock()
	defer r.mu.Unlock()

	for _, t := range r.tallies {
		if t != nil {
			r.logLocked(t)
		}
	}
}

// LogStderr logs a sample a minute. It is no warning, because sound scripts log too.
func (r *Reporter) LogStderr(id string, redacted func() string) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if time.Since(r.stderrLogged) < logEvery {
		return
	}
	r.stderrLogged = time.Now()

	r.Log.Info("a successful script wrote to stderr", "id", shorten(id, maxID), "stderr", shorten(redacted(), maxStderr))
}

func (r *Reporter) logLocked(t *tally) {
	if t.unlogged == 0 {
		return
	}

	s := t.summary
	r.Log.Warn("suspicious answers: messages may have been acknowledged without their work",
		"kind", s.Kind, "problem", s.What, "count", t.unlogged, "ids", t.ids, "since", s.Since, "last", s.Last, "hint", s.Remedy)

	if t.timer != nil {
		t.timer.Stop()
	}
	*t = tally{summary: s, logged: time.Now()}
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
		t.ids = append(t.ids, shorten(id, maxID))
	}
}

func (t *tally) isRecent() bool { return t != nil && time.Since(t.summary.Last) < shownFor }

func shorten(text string, limit int) string {
	if len(text) > limit {
		text = text[:limit] + "..."
	}
	return strings.ToValidUTF8(text, "?")
}
