package status

import (
	"strings"
	"time"

	"rabbitonce/proxy/internal/base/format"
)

// Outbox is the table from which rows are published.
type Outbox struct {
	Database    Dependency     `json:"database"`
	LagSeconds  float64        `json:"lag_seconds"` // how long the oldest due row had been due at the latest poll
	Published   uint64         `json:"published"`   // rows since the start
	Failed      uint64         `json:"failed"`      // attempts since the start
	LastFailure *OutboxFailure `json:"last_failure,omitempty"`

	LagUnknown bool        `json:"lag_unknown,omitempty"` // the latest poll failed, so LagSeconds is out of date
	Discarded  uint64      `json:"discarded"`             // unrouted rows since the start
	Rows       *OutboxRows `json:"rows,omitempty"`        // nil while unknown
}

// OutboxRows counts the rows in the table. Each row is in one state.
type OutboxRows struct {
	Waiting        OutboxGroup `json:"waiting"` // due or being published
	Failing        OutboxGroup `json:"failing"`
	Unrouted       OutboxGroup `json:"unrouted"`
	Later          int         `json:"later"`
	NextDueSeconds float64     `json:"next_due_seconds"` // until the first of the later rows is due
	Capped         bool        `json:"capped"`           // not all rows were counted
}

// OutboxGroup is the rows of one state.
type OutboxGroup struct {
	Count         int     `json:"count"`
	OldestSeconds float64 `json:"oldest_seconds"` // since the row was due, or since its first failure
}

// String describes the rows for an operator, as in "2 waiting (oldest 3 s), 1 due later (next in 5 h)".
func (r *OutboxRows) String() string {
	var parts []string
	add := func(count int, state, timeLabel string, seconds float64) {
		if count > 0 {
			duration := format.Duration(time.Duration(seconds * float64(time.Second)))
			parts = append(parts, format.Number(count)+" "+state+" ("+timeLabel+" "+duration+")")
		}
	}

	add(r.Waiting.Count, "waiting", "oldest", r.Waiting.OldestSeconds)
	add(r.Failing.Count, "failing", "oldest", r.Failing.OldestSeconds)
	add(r.Unrouted.Count, "unrouted", "oldest", r.Unrouted.OldestSeconds)
	add(r.Later, "due later", "next in", r.NextDueSeconds)

	if len(parts) == 0 {
		return "no rows"
	}
	if r.Capped {
		parts = append(parts, "further rows not counted")
	}
	return strings.Join(parts, ", ")
}

// OutboxFailure is a failed attempt to publish a row. It has nothing of the row, because /status needs no token.
type OutboxFailure struct {
	At     time.Time `json:"at"`
	Reason string    `json:"reason"`
}
