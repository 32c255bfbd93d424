package redrive

import (
	"cmp"
	"fmt"
	"io"
	"strconv"
	"time"

	"rabbitonce/forward/errorpage"
	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/deadletters"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/output"
)

// Output is where a redrive reports.
type Output struct {
	Out  io.Writer // the list of a dry run, and the summary
	JSON bool      // Out gets one object per line

	Warn     func(string)             // may be nil
	Progress deadletters.ProgressFunc // may be nil

	hasHeader bool // the column names of the list are printed
}

// Summary prints the final report. envFile is for the commands that it suggests.
func (o *Output) Summary(r *Report, envFile string) error {
	if o.JSON {
		return output.PrintJSONLine(o.Out, Answer{Summary: r})
	}

	r.writeText(o.Out, envFile)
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
		Response: errorpage.Line(letter.Annotation(dead, "response")),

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
		return output.PrintJSONLine(o.Out, map[string]any{"letter": entry})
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

	idAndResponse := output.DisplayID(entry.ID)
	if name := letter.EventOf(dead).String(); name != "" {
		idAndResponse += "  event: " + output.Escape(name)
	}
	if entry.Response != "" {
		idAndResponse += "  response: " + output.Escape(entry.Response)
	}

	_, err := fmt.Fprintf(o.Out, columns, deadAt, output.Escape(entry.Reason), attempts, idAndResponse)
	return err
}
