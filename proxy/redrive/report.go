package redrive

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/internal/deadletters/reader"
	"rabbitonce/proxy/internal/failure"
	"rabbitonce/proxy/republish"
)

// Answer is the last line of the JSON output.
type Answer struct {
	Error   string  `json:"error,omitempty"`
	Summary *Report `json:"summary"`
}

// Report counts what a redrive has done. It has many fields because it is the flat JSON object of the summary.
type Report struct {
	Queue           string         `json:"queue"`
	DeadLetterQueue string         `json:"dead_letter_queue"`
	DryRun          bool           `json:"dry_run"`
	Letters         int            `json:"letters"` // queue length at the start
	LookedAt        int            `json:"looked_at"`
	PutBack         int            `json:"put_back"` // also counted in a dry run
	Deleted         int            `json:"deleted"`
	ByReason        map[string]int `json:"by_reason"`    // of PutBack or Deleted
	OtherQueues     int            `json:"other_queues"` // skipped: from another or an unknown queue
	NotSelected     int            `json:"not_selected"` // skipped: excluded by the options
	DiedSince       int            `json:"died_since"`   // skipped: dead-lettered during the run
	MovedToEnd      int            `json:"moved_to_end"` // of those skipped
	UnknownOutcome  int            `json:"unknown_outcome"`
	RecordsExpired  int            `json:"records_expired"` // of UnknownOutcome
	ByBroker        int            `json:"by_broker"`
	HeadersLeftOut  int            `json:"headers_left_out"`
	IDsNotFound     []string       `json:"ids_not_found"`
	Held            bool           `json:"held,omitempty"`    // another reader holds dead letters, which are left out
	Warning         string         `json:"warning,omitempty"` // why the broker may drop a message that is dead-lettered again
	Error           string         `json:"error,omitempty"`

	pendingIDs []string // those of Options.IDs that were not counted yet; never nil, so that JSON shows a list
	delete     bool
}

func newReport(queue, deadLetterQueue string, o Options) Report {
	return Report{
		Queue: queue, DeadLetterQueue: deadLetterQueue, DryRun: o.DryRun, delete: o.Delete,
		ByReason: map[string]int{}, IDsNotFound: []string{}, pendingIDs: append([]string{}, o.IDs...),
	}
}

func (r *Report) copyCounts(c reader.Counts) {
	r.Letters, r.LookedAt, r.OtherQueues, r.NotSelected = c.Letters, c.LookedAt, c.OtherQueues, c.NotSelected
	r.DiedSince, r.MovedToEnd = c.DiedSince, c.MovedToEnd
}

// count adds a dead letter that was put back or deleted, or would be in a dry run.
func (r *Report) count(l republish.DeadLetter, retention time.Duration) {
	r.ByReason[l.Reason]++
	r.pendingIDs = slices.DeleteFunc(r.pendingIDs, func(id string) bool { return id == l.ID })
	if r.delete {
		r.Deleted++
		return
	}
	r.PutBack++
	if l.Reason == dedup.ReasonUnknownOutcome.String() {
		r.UnknownOutcome++
		if !l.DeadAt.IsZero() && time.Since(l.DeadAt) > retention {
			r.RecordsExpired++
		}
	}
	if l.ByBroker {
		r.ByBroker++
	}
	if l.LeftOut {
		r.HeadersLeftOut++
	}
}

func (r *Report) writeText(w io.Writer) {
	line := func(format string, args ...any) { _, _ = fmt.Fprintln(w, answer.Escape(fmt.Sprintf(format, args...))) }
	ifAny := func(label string, n int, note string) {
		if n > 0 {
			line("%s: %d%s", label, n, note)
		}
	}
	verb, n, conflicts := "put back to "+r.Queue, r.PutBack, r.ByReason[dedup.ReasonConflict.String()]
	if r.delete {
		verb, n, conflicts = "deleted", r.Deleted, 0
	}
	if r.DryRun {
		verb = "would be " + verb
	}
	line("looked at: %d of %d dead letters in %s", r.LookedAt, r.Letters, r.DeadLetterQueue)
	line("%s: %d%s", verb, n, r.formatReasons())
	ifAny("skipped", r.OtherQueues+r.NotSelected, fmt.Sprintf(" (from other queues %d, not selected %d)", r.OtherQueues, r.NotSelected))
	ifAny("dead-lettered during the run and skipped", r.DiedSince, "")
	ifAny("moved to the end of "+r.DeadLetterQueue, r.MovedToEnd, " of those that stay")
	ifAny("unknown outcome", r.UnknownOutcome,
		"; the service may have processed them. The next POST has Delivery-Outcome-Unknown: true, unless the record was forgotten")
	ifAny("of these, older than DEDUP_RETENTION", r.RecordsExpired, "; the record has expired, so the next POST is not flagged")
	ifAny("conflict", conflicts, "; another message used the ID first, so they are refused again while the first record exists "+
		"(or dropped, with DEDUP_ON_CONFLICT=duplicate), and processed otherwise. If one returns, compare it with the first. "+failure.ConflictAdvice)
	ifAny("dead-lettered by the broker, without a dead-id", r.ByBroker,
		"; a message whose record is dead is dead-lettered again until you run "+answer.Command("forget", []string{r.Queue, "ID"}))
	ifAny("missing headers that did not fit into the dead letter", r.HeadersLeftOut, "; see "+republish.HeaderPrefix+"left-out")
	if r.Held {
		line("%s", reader.HeldNotice)
	}
	for _, id := range r.IDsNotFound {
		line("not found: %s", answer.DisplayID(id))
	}
}

// formatReasons returns a text like " (conflict 1, rejected 7)".
func (r *Report) formatReasons() string {
	var parts []string
	for _, reason := range slices.Sorted(maps.Keys(r.ByReason)) {
		parts = append(parts, fmt.Sprintf("%s %d", reason, r.ByReason[reason]))
	}
	if len(parts) == 0 {
		return ""
	}
	return " (" + strings.Join(parts, ", ") + ")"
}

// Output is where a redrive reports.
type Output struct {
	Out   io.Writer // the list of a dry run, and the summary
	Notes io.Writer // warnings, progress and alarms
	JSON  bool      // Out gets one object per line

	notesMu   sync.Mutex // alarms come from the publisher's goroutine
	hasHeader bool
}

// Summary prints the final report.
func (o *Output) Summary(r *Report) error {
	if o.JSON {
		return answer.PrintJSONLine(o.Out, Answer{Summary: r})
	}
	r.writeText(o.Out)
	return nil
}

// listedLetter is a dead letter in the list of a dry run. Unknown values are null or empty.
type listedLetter struct {
	ID       string `json:"id"`
	Reason   string `json:"reason"`
	Attempts *int64 `json:"attempts"`
	DeadAt   string `json:"dead_at"`
	DeadID   string `json:"dead_id"`
	Response string `json:"response,omitempty"` // its first line
}

func (o *Output) printLetter(l republish.DeadLetter) error {
	listed, attempts := listedLetter{ID: l.ID, Reason: l.Reason}, "-"
	listed.DeadID, _ = l.Headers[republish.HeaderPrefix+"dead-id"].(string)
	response, _ := l.Headers[republish.HeaderPrefix+"response"].(string)
	listed.Response = answer.FirstLine(response)
	if l.Attempts >= 0 {
		listed.Attempts, attempts = &l.Attempts, strconv.FormatInt(l.Attempts, 10)
	}
	if !l.DeadAt.IsZero() {
		listed.DeadAt = l.DeadAt.UTC().Format(time.RFC3339)
	}
	if o.JSON {
		return answer.PrintJSONLine(o.Out, map[string]any{"letter": listed})
	}
	const columns = "%-20s  %-21s  %8s  %s\n"
	if !o.hasHeader {
		o.hasHeader = true
		_, _ = fmt.Fprintf(o.Out, columns, "DEAD AT", "REASON", "ATTEMPTS", "ID")
	}
	last := answer.DisplayID(l.ID)
	if listed.Response != "" {
		last += "  response: " + answer.Escape(listed.Response)
	}
	_, err := fmt.Fprintf(o.Out, columns, cmp.Or(listed.DeadAt, "-"), answer.Escape(l.Reason), attempts, last)
	return err
}

func (o *Output) printProgress(r *Report, elapsed time.Duration) {
	if r.DryRun || r.delete {
		o.notef("%s: %d of %d looked at, %.0f a second", r.Queue, r.LookedAt, r.Letters, float64(r.LookedAt)/elapsed.Seconds())
		return
	}
	o.notef("%s: %d of %d looked at, %d put back, %d left, %.0f a second",
		r.Queue, r.LookedAt, r.Letters, r.PutBack, r.Letters-r.LookedAt, float64(r.PutBack)/elapsed.Seconds())
}

func (o *Output) printWarning(text string) {
	if text != "" {
		o.notef("warning: %s", answer.Escape(text))
	}
}

// printAlarm reports that the broker blocks publishers or, for nil, that the block has ended.
func (o *Output) printAlarm(err error) {
	if err != nil {
		o.notef("waiting: %v", err)
	} else {
		o.notef("the broker accepts publishes again")
	}
}

func (o *Output) notef(format string, args ...any) {
	o.notesMu.Lock()
	defer o.notesMu.Unlock()
	_, _ = fmt.Fprintf(o.Notes, format+"\n", args...)
}
