package symptom

import (
	"time"

	"rabbitonce/proxy/internal/base/remedy"
)

// The remedies, for the log and for the notices. QUEUE stands for the queue's name.
const (
	LateRemedy remedy.Text = "`rabbitonce inspect QUEUE` lists the failures with the service's responses. Check the service's log. " +
		"After a repair, `rabbitonce retry-now QUEUE` ends the waits. Otherwise look for a backlog in front of the retries."
	FailureRemedy remedy.Text = "`rabbitonce inspect QUEUE` lists the failures with the service's responses. Check the service's log."
)

const (
	// warningInterval is the least time between two warnings of one symptom.
	warningInterval = 5 * time.Minute
	// calmPeriod is how long a symptom must be absent before the log says that it has ended.
	calmPeriod = time.Minute
)

// warning decides when a symptom is logged, so that one that comes and goes does not flood the log.
type warning struct {
	loggedAt time.Time // zero unless the log's last word is the warning
	seenAt   time.Time
}

// update notes whether the symptom is present, and says which line is due.
func (w *warning) update(isPresent bool) (warn, ended bool) {
	now := time.Now()
	if isPresent {
		w.seenAt = now
	}

	switch {
	case isPresent && now.Sub(w.loggedAt) >= warningInterval:
		w.loggedAt = now
		return true, false
	case !w.loggedAt.IsZero() && now.Sub(w.seenAt) >= calmPeriod:
		w.loggedAt = time.Time{}
		return false, true
	default:
		return false, false
	}
}

// logSymptoms warns of the symptoms that the queue has, and says when they have ended.
func (q *Queue) logSymptoms() {
	report := q.Report()
	log := q.opts.Log

	warn, ended := q.lateWarning.update(report.IsLate())
	if warn {
		log.Warn("work is late", "oldest", report.Lateness().String(), "at_least", report.LateMessages,
			"hint", LateRemedy.ForQueue(q.opts.Name))
	}
	if ended {
		log.Info("work is no longer late")
	}

	warn, ended = q.failureWarning.update(report.MostRequestsFail)
	if warn {
		log.Warn("most requests fail",
			"failed", report.Failed, "succeeded", report.Succeeded, "in", report.Period().String(),
			"hint", FailureRemedy.ForQueue(q.opts.Name))
	}
	if ended {
		log.Info("requests no longer mostly fail")
	}
}
