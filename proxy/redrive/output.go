package redrive

import (
	"cmp"
	"fmt"
	"io"
	"strconv"
	"sync"
	"time"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/internal/base/cause"
	"rabbitonce/proxy/internal/tools/deadletters/letter"
	"rabbitonce/proxy/republish"
)

// Output is where a redrive reports.
type Output struct {
	Out   io.Writer // the list of a dry run, and the summary
	Notes io.Writer // warnings, progress and alarms
	JSON  bool      // Out gets one object per line

	notesMu   sync.Mutex // guards Notes, because alarms come from the publisher's goroutine
	hasHeader bool       // the column names of the list are printed
	envFile   string     // for the commands in the summary
}

// Summary prints the final report.
func (o *Output) Summary(r *Report) error {
	if o.JSON {
		return answer.PrintJSONLine(o.Out, Answer{Summary: r})
	}

	r.writeText(o.Out, o.envFile)
	return nil
}

// listEntry is a dead letter in the list of a dry run. Unknown values are null or empty.
type listEntry struct {
	ID       string `json:"id"`
	Reason   string `json:"reason"`
	Attempts *int64 `json:"attempts"`
	DeadAt   string `json:"dead_at"`
	DeadID   string `json:"dead_id"`
	Response string `json:"response,omitempty"` // only the first line

	RoutingKey string `json:"routing_key,omitempty"` // the first; "" for the default exchange
	Type       string `json:"type,omitempty"`
}

func newListEntry(dead republish.DeadLetter) listEntry {
	name := letter.EventOf(dead)
	entry := listEntry{
		ID:       dead.ID,
		Reason:   dead.Reason,
		DeadID:   letter.Annotation(dead, "dead-id"),
		Response: cause.Line(letter.Annotation(dead, "response")),

		RoutingKey: name.RoutingKey,
		Type:       name.Type,
	}

	if dead.Attempts >= 0 { // -1 means unknown
		entry.Attempts = &dead.Attempts
	}
	if !dead.DeadAt.IsZero() {
		entry.DeadAt = dead.DeadAt.UTC().Format(time.RFC3339)
	}

	return entry
}

// printDeadLetter adds a dead letter to the list of a dry run, as a JSON line or as a row of a table.
func (o *Output) printDeadLetter(dead republish.DeadLetter) error {
	entry := newListEntry(dead)
	if o.JSON {
		return answer.PrintJSONLine(o.Out, map[string]any{"letter": entry})
	}

	const columns = "%-20s  %-21s  %8s  %s\n"
	if !o.hasHeader {
		o.hasHeader = true
		_, _ = fmt.Fprintf(o.Out, columns, "DEAD AT", "REASON", "ATTEMPTS", "ID")
	}

	deadAt := cmp.Or(entry.DeadAt, "-")
	attempts := "-"
	if entry.Attempts != nil {
		attempts = strconv.FormatInt(*entry.Attempts, 10)
	}

	idAndResponse := answer.DisplayID(entry.ID)
	if name := letter.EventOf(dead).String(); name != "" {
		idAndResponse += "  event: " + answer.Escape(name)
	}
	if entry.Response != "" {
		idAndResponse += "  response: " + answer.Escape(entry.Response)
	}

	_, err := fmt.Fprintf(o.Out, columns, deadAt, answer.Escape(entry.Reason), attempts, idAndResponse)
	return err
}

// printProgress prints the counts so far and the average rate.
func (o *Output) printProgress(report *Report, elapsed time.Duration) {
	if report.DryRun || report.isDeletion { // nothing is put back
		rate := float64(report.LookedAt) / elapsed.Seconds()
		o.progressf("%s: %d of %d looked at, %.0f a second", report.Queue, report.LookedAt, report.Letters, rate)
		return
	}

	rate := float64(report.PutBack) / elapsed.Seconds()
	left := report.Letters - report.LookedAt
	o.progressf("%s: %d of %d looked at, %d put back, %d left, %.0f a second",
		report.Queue, report.LookedAt, report.Letters, report.PutBack, left, rate)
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

// progressReporter is a kind of Notes that treats progress differently, as a terminal does.
type progressReporter interface{ ReportProgress(text string) }

// progressf is notef for a line that the next one makes obsolete.
func (o *Output) progressf(format string, args ...any) {
	reporter, ok := o.Notes.(progressReporter)
	if !ok {
		o.notef(format, args...)
		return
	}

	o.notesMu.Lock()
	defer o.notesMu.Unlock()

	reporter.ReportProgress(fmt.Sprintf(format, args...))
}

// notef writes one line to Notes. It is safe for concurrent use.
func (o *Output) notef(format string, args ...any) {
	o.notesMu.Lock()
	defer o.notesMu.Unlock()

	_, _ = fmt.Fprintf(o.Notes, format+"\n", args...)
}
