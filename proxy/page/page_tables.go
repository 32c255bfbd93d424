package page

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/status"
)

type tableView struct {
	Of   string
	Rows []rowView
	None []string // what there was none of since the start
}

// rowView is a tally: its last minutes, its last minute, and all since the start.
type rowView struct {
	Tally         status.Tally
	Label, Hint   string
	Bars          string // the path of its chart
	Peak          string // what the highest bar stands for
	Unknown       int    // bars from before the start
	Minute, Total string
}

type letterView struct{ Reason, Meaning, Total string }

type factView struct{ Name, Value string }

func viewTotal(queues []status.Snapshot) *tableView {
	var r status.Recent
	counted := map[string]uint64{}
	for _, q := range queues {
		r.Add(q.Recent)
		for name, n := range q.Counts {
			counted[name] += n
		}
	}
	table := viewTable(fmt.Sprintf("all %d queues", len(queues)), r, counted)
	return &table
}

// tallyWords are a tally's label, and what it means.
func tallyWords(t status.Tally) (label, hint string) {
	switch t {
	case status.TallyDone:
		return "Done", "the service did the work"
	case status.TallyDuplicates:
		return "Duplicates stopped", "done before, not sent again"
	case status.TallyDeferred:
		return "Deferred", "the service said \u201cnot now\u201d"
	case status.TallyFailed:
		return "Failed requests", "tried again later"
	case status.TallyUnknown:
		return "Unknown outcomes", "maybe done, maybe not"
	case status.TallyDeadLetters:
		return "Dead letters", "set aside for a person"
	}
	return "Not recorded", "done, but a copy could be done again"
}

func viewTable(of string, r status.Recent, counted map[string]uint64) tableView {
	table := tableView{Of: of}
	for _, t := range status.Tallies() {
		label, hint := tallyWords(t)
		total := counted[t.String()]
		if total == 0 && t != status.TallyDone {
			table.None = append(table.None, strings.ToLower(label))
			continue
		}
		row := rowView{Tally: t, Label: label, Hint: hint, Minute: pace(r.Rates[t]), Total: number(total), Unknown: status.HistoryBars - r.Known, Peak: "nothing"}
		if peak := slices.Max(r.Bars[t][:]); peak > 0 {
			row.Bars, row.Peak = bars(r.Bars[t][:], peak), "peak "+pace(peak)
		}
		table.Rows = append(table.Rows, row)
	}
	return table
}

// viewLetters are the reasons that have dead letters.
func viewLetters(reasons map[string]uint64) []letterView {
	var letters []letterView
	for _, reason := range dedup.Reasons() {
		if n := reasons[reason.String()]; n > 0 {
			letters = append(letters, letterView{reason.String(), reasonWords(reason), number(n)})
		}
	}
	return letters
}

func reasonWords(r dedup.Reason) string {
	switch r {
	case dedup.ReasonRejected:
		return "the service will never take this message"
	case dedup.ReasonAttemptsExhausted:
		return "every attempt failed (RETRY_MAX_ATTEMPTS)"
	case dedup.ReasonMaxAge:
		return "too old, and still not done (RETRY_MAX_AGE)"
	case dedup.ReasonUnknownOutcome:
		return "maybe done, maybe not: ask the service first"
	case dedup.ReasonMissingID:
		return "no ID where DEDUP_ID_FROM looks: put back as it is, it dies again"
	case dedup.ReasonConflict:
		return "the ID of another message, with a different body: publish it under a new ID"
	}
	return ""
}

func viewFacts(q status.Snapshot, now time.Time) []factView {
	part := func(name, up, down string, p status.Dependency) factView {
		state := up
		if !p.Up {
			state = down
		}
		return factView{name, state + ", for " + span(now.Sub(p.Since))}
	}
	oldest := ""
	if q.Oldest != nil {
		oldest = ", the oldest for " + span(time.Since(*q.Oldest))
	}
	letters := q.DeadLetterQueue
	if letters == "" {
		letters = "where the queue's dead-letter exchange leads (DEADLETTER_MODE=reject)"
	}
	return []factView{
		part("Consumer", "up", "down", q.Consumer),
		part("Service", "answers", "does not answer", q.Service),
		{"In flight", fmt.Sprintf("%d of %d requests at once (FORWARD_CONCURRENCY)%s", q.InFlight, q.Concurrency, oldest)},
		{"Waiting here", fmt.Sprintf("%d; at most %d are held (PREFETCH)", q.Waiting, q.Prefetch)},
		{"Dead-letter queue", letters},
	}
}
