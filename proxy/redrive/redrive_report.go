package redrive

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/republish"
)

// Report is how far a redrive got, as its summary tells; with --json in these names.
type Report struct {
	Queue           string         `json:"queue"`
	DeadLetterQueue string         `json:"dead_letter_queue"`
	DryRun          bool           `json:"dry_run"`
	Letters         int            `json:"letters"`      // that were there at the start
	LookedAt        int            `json:"looked_at"`    // of them
	PutBack         int            `json:"put_back"`     // in a dry run: would have been
	Deleted         int            `json:"deleted"`      // instead of put back
	ByReason        map[string]int `json:"by_reason"`    // of those put back or deleted
	OtherQueues     int            `json:"other_queues"` // letters that are not this queue's
	NotSelected     int            `json:"not_selected"` // letters of this queue that were not asked for
	DiedSince       int            `json:"died_since"`   // letters that came after the start and were met; they stay
	MovedToEnd      int            `json:"moved_to_end"` // of the letters that stay
	UnknownOutcome  int            `json:"unknown_outcome"`
	RecordsExpired  int            `json:"records_expired"` // of those of unknown outcome
	ByBroker        int            `json:"by_broker"`
	HeadersLeftOut  int            `json:"headers_left_out"`
	IDsNotFound     []string       `json:"ids_not_found"`
	Error           string         `json:"error,omitempty"`

	found  map[string]bool // IDs that were put back or deleted
	delete bool
}

func newRedriveReport(queue, deadLetterQueue string, dry bool) Report {
	return Report{
		Queue: queue, DeadLetterQueue: deadLetterQueue, DryRun: dry, ByReason: map[string]int{}, IDsNotFound: []string{}, found: map[string]bool{},
	}
}

// count notes a letter that was put back, or would be.
func (r *Report) count(l republish.DeadLetter, retention time.Duration) {
	r.ByReason[l.Reason]++
	r.found[l.ID] = true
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

// missing are the IDs that were asked for and not found.
func (r *Report) missing(asked []string) []string {
	missing := []string{}
	for _, id := range asked {
		if !r.found[id] {
			missing = append(missing, id)
		}
	}
	return missing
}

// write is the summary for people.
func (r *Report) write(w io.Writer) {
	line := func(format string, args ...any) { _, _ = fmt.Fprintf(w, format+"\n", args...) }
	verb, n := "put back to "+r.Queue, r.PutBack
	if r.delete {
		verb, n = "deleted", r.Deleted
	}
	if r.DryRun {
		verb = "would be " + verb
	}
	line("looked at: %d of the %d letters of %s", r.LookedAt, r.Letters, r.DeadLetterQueue)
	line("%s: %d%s", verb, n, r.reasons())
	if n := r.OtherQueues + r.NotSelected; n > 0 {
		line("left where they are: %d (of other queues %d, not selected %d)", n, r.OtherQueues, r.NotSelected)
	}
	if r.DiedSince > 0 {
		line("died since the start, and left too: %d", r.DiedSince)
	}
	if r.MovedToEnd > 0 {
		line("moved to the end of %s: %d of those that stay", r.DeadLetterQueue, r.MovedToEnd)
	}
	if r.UnknownOutcome > 0 {
		line("of unknown outcome: %d; the work may have been done already, and the next POST says Delivery-Outcome-Unknown: true, unless the record was forgotten", r.UnknownOutcome)
	}
	if r.RecordsExpired > 0 {
		line("of these, died longer than DEDUP_RETENTION ago: %d; the record is gone, and the next POST does not say so", r.RecordsExpired)
	}
	if n := r.ByReason[dedup.ReasonConflict.String()]; n > 0 && !r.delete {
		line("of reason conflict: %d; another message had the ID first, and they are refused again when they are put back (DEDUP_ON_CONFLICT=duplicate: dropped as copies); publish them under new IDs instead", n)
	}
	if r.ByBroker > 0 {
		line("dead-lettered by the broker, without a dead-id: %d; where the record is closed the message dies again, until rabbitonce forget %s ID", r.ByBroker, r.Queue)
	}
	if r.HeadersLeftOut > 0 {
		line("without some of their headers, which did not fit into the letter: %d; %sleft-out names them", r.HeadersLeftOut, republish.HeaderPrefix)
	}
	for _, id := range r.IDsNotFound {
		line("not found: %s", answer.DisplayID(id))
	}
}

// reasons lists how many had which reason, like " (conflict 1, rejected 7)".
func (r *Report) reasons() string {
	var parts []string
	for _, reason := range slices.Sorted(maps.Keys(r.ByReason)) {
		parts = append(parts, fmt.Sprintf("%s %d", reason, r.ByReason[reason]))
	}
	if len(parts) == 0 {
		return ""
	}
	return " (" + strings.Join(parts, ", ") + ")"
}

// letterLine is a letter in the list of a dry run.
type letterLine struct {
	ID       string `json:"id"`
	Reason   string `json:"reason"`
	Attempts *int64 `json:"attempts"` // null when the letter does not tell
	DeadAt   string `json:"dead_at"`  // RFC 3339; "" when the letter does not tell
	DeadID   string `json:"dead_id"`  // "" when it has none
}

func lineOf(l republish.DeadLetter) letterLine {
	line := letterLine{ID: l.ID, Reason: l.Reason}
	line.DeadID, _ = l.Headers[republish.HeaderPrefix+"dead-id"].(string)
	if l.Attempts >= 0 {
		line.Attempts = &l.Attempts
	}
	if !l.DeadAt.IsZero() {
		line.DeadAt = l.DeadAt.UTC().Format(time.RFC3339)
	}
	return line
}

// letterColumns are the columns of String.
const letterColumns = "DEAD AT               REASON                 ATTEMPTS  ID"

func (l letterLine) String() string {
	attempts := "-"
	if l.Attempts != nil {
		attempts = strconv.FormatInt(*l.Attempts, 10)
	}
	at := l.DeadAt
	if at == "" {
		at = "-"
	}
	return fmt.Sprintf("%-20s  %-21s  %8s  %s", at, l.Reason, attempts, answer.DisplayID(l.ID))
}
