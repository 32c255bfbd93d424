package page

import (
	"cmp"
	"slices"
	"time"

	"rabbitonce/proxy/output"
	"rabbitonce/proxy/status"
)

const (
	maxExpandedQueues = 3 // with more queues, all start collapsed
	maxNoticeQueues   = 8 // names listed in one notice
	maxNoticeErrors   = 3 // different errors shown in one notice
)

// starting is the state of a queue whose first checks of the service have not finished.
const starting = "starting"

// view is the status of a process, grouped and sorted for the page.
type view struct {
	process status.Status
	now     time.Time
	notices []noticeGroup // worst first
	queues  []queueView   // worst first

	processNotices []noticeGroup // of publishing and the outbox; they have no queues

	// Totals of all queues.
	recent      status.Recent
	counts      map[string]uint64
	inFlight    int64
	waiting     int64
	runningJobs int
}

// noticeGroup is a notice that one or more queues have in common. Only their errors and effects differ.
type noticeGroup struct {
	status.Notice
	queues  []string
	errors  []queueText
	effects []queueText // what happens to the messages, which depends on each queue's TTL and length limit
}

// queueText is a text of a notice that applies to some of its queues.
type queueText struct {
	text   string
	queues []string
}

// queueView is the status of one queue, with what the page derives from its notices.
type queueView struct {
	*status.Snapshot
	index    int             // in the configuration: a stable element ID when the order changes
	severity status.Severity // of its worst notice
	summary  string
	errors   []string // without those that a notice already attributes to the queue
}

// stateText returns "starting", "consumed", "slowed down" or "stopped".
func (q queueView) stateText() string {
	if q.severity == status.SeverityInfo && q.isStarting() {
		return starting
	}
	return severities[q.severity].state
}

func (q queueView) isStarting() bool { return q.Service.Why == status.WhyStarting }

// newView groups the notices of all queues, adds up their counters, and sorts notices and queues worst first.
func newView(process status.Status, queues []status.Snapshot, now time.Time) *view {
	v := &view{process: process, now: now, counts: map[string]uint64{}}
	for i := range queues {
		v.addQueue(&queues[i])
		v.addToTotals(&queues[i])
	}

	for _, notice := range status.ProcessNotices(process) {
		group := noticeGroup{Notice: notice}
		if notice.Said != "" {
			group.errors = []queueText{{text: notice.Said}}
		}
		v.processNotices = append(v.processNotices, group)
	}

	// If a notice has a single error, its queues need not repeat that error.
	for i, q := range v.queues {
		v.queues[i].errors = slices.DeleteFunc(q.errors, v.isOnlyErrorOfNotice)
	}

	slices.SortStableFunc(v.notices, func(a, b noticeGroup) int { return cmp.Compare(b.Severity, a.Severity) })
	slices.SortStableFunc(v.queues, func(a, b queueView) int { return cmp.Compare(b.severity, a.severity) })
	return v
}

// isOnlyErrorOfNotice reports whether some notice shows this error and no other.
func (v *view) isOnlyErrorOfNotice(text string) bool {
	return slices.ContainsFunc(v.notices, func(group noticeGroup) bool {
		return len(group.errors) == 1 && group.errors[0].text == text
	})
}

// addQueue adds a queue and its notices. The worst notice gives the queue its severity and summary.
func (v *view) addQueue(snapshot *status.Snapshot) {
	q := queueView{Snapshot: snapshot, index: len(v.queues), summary: "consumed"}
	if snapshot.State == status.StateDraining {
		q.severity = status.SeverityInfo
		q.summary = "shutting down"
	}

	for _, notice := range snapshot.Notices() {
		v.addNotice(snapshot.Name, notice)

		if isWorse(notice.Severity, q.severity) {
			q.severity = notice.Severity
			q.summary = q.stateText() + ": " + cmp.Or(notice.Cause, notice.What)
		}
		if notice.Said != "" && saysError(notice) { // the text of the error behind the notice
			q.errors = append(q.errors, notice.Said)
		}
	}

	v.queues = append(v.queues, q)
}

// addToTotals adds the counters of one queue to those of all queues.
func (v *view) addToTotals(snapshot *status.Snapshot) {
	v.recent.Add(snapshot.Recent)
	v.inFlight += snapshot.InFlight
	v.waiting += snapshot.Waiting
	if snapshot.Jobs != nil {
		v.runningJobs += snapshot.Jobs.Running
	}

	for name, count := range snapshot.Counts {
		v.counts[name] += count
	}
}

// addNotice adds a queue's notice to the group of equal notices, which keeps the earliest time and the first errors.
func (v *view) addNotice(queue string, notice status.Notice) {
	group := v.findOrAddGroup(notice)
	group.queues = append(group.queues, queue)
	group.effects = addQueueText(group.effects, queue, notice.Meanwhile)

	isEarlier := !notice.Since.IsZero() && notice.Since.Before(group.Since)
	if isEarlier || group.Since.IsZero() {
		group.Since = notice.Since
	}

	if notice.Said != "" {
		all := addQueueText(group.errors, queue, notice.Said)
		group.errors = all[:min(len(all), maxNoticeErrors)]
	}
}

// addQueueText adds a queue to the entry with this text, or else appends an entry.
func addQueueText(texts []queueText, queue, text string) []queueText {
	for i := range texts {
		if known := &texts[i]; known.text == text {
			known.queues = append(known.queues, queue)
			return texts
		}
	}

	return append(texts, queueText{text: text, queues: []string{queue}})
}

// findOrAddGroup returns the group of notices with the same text, cause and remedy as notice.
func (v *view) findOrAddGroup(notice status.Notice) *noticeGroup {
	for i, group := range v.notices {
		isSameKind := group.Name == notice.Name && group.Severity == notice.Severity
		if isSameKind && group.What == notice.What && group.Cause == notice.Cause && group.Remedy == notice.Remedy {
			return &v.notices[i]
		}
	}

	v.notices = append(v.notices, noticeGroup{Notice: notice})
	return &v.notices[len(v.notices)-1]
}

// severityOf returns the severity of the process's notice with this name, or SeverityOK if there is none.
func (v *view) severityOf(name string) status.Severity {
	for _, notice := range v.processNotices {
		if notice.Name == name {
			return notice.Severity
		}
	}
	return status.SeverityOK
}

// since formats the time that has passed since t, such as "5 min".
func (v *view) since(t time.Time) string { return output.Duration(v.now.Sub(t)) }

// countFunc returns the number of items for which matches is true.
func countFunc[T any](items []T, matches func(T) bool) int {
	count := 0
	for _, item := range items {
		if matches(item) {
			count++
		}
	}

	return count
}

// isWorse reports whether severity a affects a queue more than b.
func isWorse(a, b status.Severity) bool { return a > b }
