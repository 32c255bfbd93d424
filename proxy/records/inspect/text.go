package inspect

import (
	"fmt"
	"strings"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/output"
)

// Text formats the record for a terminal.
func (r RecordInfo) Text(q config.Queue) string {
	out := &fieldWriter{now: r.Now}
	fmt.Fprintf(&out.text, "queue %s, message ID %s (%s)\n", r.Queue, output.Printable(r.ID), r.Source)

	out.field("state", r.State)
	if r.State != stateForeign { // a value that another program wrote has no attempts
		r.writeAttempts(out)
	}
	r.writeTimeline(out, q)

	out.field("key", output.Printable(r.Key))
	if r.StoreLoss != "" {
		out.field("warning", r.StoreLoss+"; an earlier attempt or success may be missing here")
	}
	out.field("where", r.Where)
	out.field("to do", r.ToDo)

	return out.text.String()
}

// writeAttempts writes the number of attempts and their outcomes.
func (r RecordInfo) writeAttempts(out *fieldWriter) {
	attempts := fmt.Sprintf("%d, %d of them deferred, %d with an unknown outcome", r.Attempts, r.Deferred, r.Unknown)
	out.field("attempts", attempts)
	out.field("last outcome", r.LastOutcome)

	if r.EverUnknown {
		out.field("ever unknown", "yes: later requests are flagged Delivery-Outcome-Unknown: true")
	} else {
		out.field("ever unknown", "no")
	}
}

// writeTimeline writes the times that the record has, from its first claim to its expiry.
func (r RecordInfo) writeTimeline(out *fieldWriter, q config.Queue) {
	const noSuffix = ""

	out.timeField("first claimed", r.FirstClaimed, noSuffix)
	if r.HeldBy != "" {
		out.field("held by", "replica "+r.HeldBy)
	}
	out.timeField("lease until", r.LeaseUntil, noSuffix)
	out.timeField("request until", r.RequestDeadline, " at the latest")

	out.timeField("not before", r.NotBefore, noSuffix)
	out.timeField("done", r.DoneAt, noSuffix)
	out.timeField("dead", r.DeadAt, noSuffix)
	out.field("dead-id", r.DeadID)

	lifetime := q.Dedup.Retention
	if r.State == dedup.StateDead.String() && r.EverUnknown {
		lifetime = dedup.UnknownRetention(lifetime)
	}

	retention := config.ShortDuration(lifetime)
	if r.Expires != nil {
		out.timeField("record expires", r.Expires, "; in this state, a record lives for "+retention)
	} else if r.State != stateForeign {
		out.field("record expires", retention+" after its last change (grant the store user +pttl to see the time)")
	}
}

// fieldWriter builds a text with one name and its value on each line.
type fieldWriter struct {
	text strings.Builder
	now  *time.Time // by the store's clock
}

// field writes one line, unless value is empty.
func (w *fieldWriter) field(name, value string) {
	if value != "" {
		fmt.Fprintf(&w.text, "  %-16s %s\n", name, output.Escape(value))
	}
}

// timeField writes a time, its distance from now and a suffix, unless t is nil.
func (w *fieldWriter) timeField(name string, t *time.Time, suffix string) {
	if t != nil {
		w.field(name, t.Format(time.RFC3339)+", "+output.RelativeTime(*t, *w.now)+suffix)
	}
}
