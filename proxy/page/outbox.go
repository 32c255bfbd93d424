package page

import (
	"fmt"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"rabbitonce/proxy/internal/base/format"
	"rabbitonce/proxy/status"
)

const (
	longOutboxLag = time.Minute
	// recentOutboxFailure exceeds the longest pause between two attempts of a row.
	recentOutboxFailure = 3 * time.Minute
)

// outboxProblem returns the worst problem of the outbox. Its severity is SeverityOK if there is none.
func (v *view) outboxProblem() status.Notice {
	outbox := v.process.Outbox
	if outbox == nil || outbox.Database.Pending() { // not configured, or the database has not answered yet
		return status.Notice{Severity: status.SeverityOK}
	}

	if !outbox.Database.Up {
		return status.Notice{
			Severity:  status.SeverityStopped,
			What:      "The outbox table cannot be used",
			Said:      outbox.Database.Problem,
			Remedy:    "The error names the cause and the remedy.",
			Meanwhile: "Rows stay in the table. rabbitonce tries again every 2 seconds.",
		}
	}

	if rows := outbox.Rows; rows != nil && rows.Failing.Count+rows.Unrouted.Count > 0 {
		return status.Notice{
			Severity:  status.SeverityWarning,
			What:      "Rows of the outbox fail",
			Said:      rows.String(),
			Remedy:    "Each row's column error has the cause and the remedy. The log names the rows that cannot be updated.",
			Meanwhile: "Failed rows are tried again at least once a minute. Other rows are published.",
		}
	}

	lastFailure := outbox.LastFailure
	if lastFailure != nil && v.now.Sub(lastFailure.At) < recentOutboxFailure {
		return status.Notice{
			Severity: status.SeverityWarning,
			What:     "A row of the outbox failed " + v.since(lastFailure.At) + " ago",
			Said:     lastFailure.Reason,
			Remedy:   "Find such rows by their column error. Repair the cause, or edit or delete them.",
			Meanwhile: "Failed rows are tried again at least once a minute. Other rows are published. " +
				"This notice stays for three minutes.",
		}
	}

	if outbox.LagSeconds > longOutboxLag.Seconds() {
		lag := time.Duration(outbox.LagSeconds * float64(time.Second))
		return status.Notice{
			Severity: status.SeverityWarning,
			What:     "The outbox is " + format.Duration(lag) + " behind",
			Remedy: "Check the broker, and look for a transaction that locks rows of the table. " +
				"If rows are being published, add replicas.",
			Meanwhile: "Rows stay in the table.",
		}
	}

	return status.Notice{Severity: status.SeverityOK}
}

// outboxIsHeadline reports whether the outbox has a worse problem than publishing and every queue.
func (v *view) outboxIsHeadline() bool {
	severity := v.outboxProblem().Severity
	if severity == status.SeverityOK || v.process.Publishing.Down() {
		return false
	}

	return v.isWorseThanQueues(severity)
}

// outboxNotice shows the problem of the outbox. It is nil if there is none.
func (v *view) outboxNotice() g.Node {
	notice := v.outboxProblem()
	if notice.Severity == status.SeverityOK {
		return nil
	}

	return h.Section(h.Class("notice "+notice.Severity.String()),
		h.H2(g.Text(notice.What)),
		labelledParagraph("What to do", notice.Remedy),
		labelledParagraph("Meanwhile", notice.Meanwhile),
		g.If(notice.Said != "", errorQuote(notice.Said)),
	)
}

// outboxDependency shows the outbox in the list of dependencies. It is nil if no outbox is configured.
func (v *view) outboxDependency() g.Node {
	outbox := v.process.Outbox
	if outbox == nil {
		return nil
	}
	if outbox.Database.Pending() {
		return definition("Outbox", "has not answered yet", icon(status.SeverityInfo))
	}

	text := fmt.Sprintf("%s, %s published", v.upOrDown(outbox.Database), format.Number(outbox.Published))
	if outbox.Discarded > 0 {
		text += ", " + format.Number(outbox.Discarded) + " discarded as unrouted"
	}
	if outbox.Rows != nil {
		text += "; in the table: " + outbox.Rows.String()
	}
	return definition("Outbox", text, icon(v.outboxProblem().Severity))
}
