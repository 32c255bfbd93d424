package status

import (
	"fmt"
	"strings"
	"time"

	"rabbitonce/dedup/advice"
	"rabbitonce/proxy/answer"
)

// Status is what /status answers: each part, up or what is missing.
type Status struct {
	Version string   `json:"version"`
	Replica string   `json:"replica"` // the name of this process in the records of messages that it is at work on
	State   string   `json:"state"`   // consuming, waiting (something is missing), paused (every queue, by somebody) or draining
	Missing []string `json:"missing,omitempty"`
	// Warnings are what was odd about the configuration at start.
	Warnings []string   `json:"warnings,omitempty"`
	Started  time.Time  `json:"started"`
	Store    Dependency `json:"store"`
	Queues   []Queue    `json:"queues"`
}

const (
	StateConsuming = "consuming"
	StateWaiting   = "waiting" // something is missing
	StatePaused    = "paused"  // every queue, because somebody asked for it
	StateDraining  = "draining"
)

// Queue is one queue in /status.
type Queue struct {
	Name            string     `json:"name"`
	Consumer        Dependency `json:"consumer"`
	Service         Dependency `json:"service"`
	DeadLetters     Dependency `json:"dead_letter_publishing"`
	WaitQueues      Dependency `json:"wait_queue_publishing"`
	DeadLetterQueue string     `json:"dead_letter_queue"`
	Prefetch        int        `json:"prefetch"`
	Concurrency     int        `json:"concurrency"`
	InFlight        int64      `json:"posts_in_flight"`
	Waiting         int64      `json:"waiting"`
	// Oldest is when the oldest request under way was sent.
	Oldest *time.Time `json:"oldest_post,omitempty"`
	// Retrying counts messages that were not done when they were last tried here and are tried again, of the latest.
	Retrying int `json:"retrying,omitempty"`
	// Paused lists why the queue stands still, when somebody asked for it.
	Paused []Pause `json:"paused,omitempty"`
	// Counts are since the start of the process, Rates a second in the last minute; the keys are tallies.
	Counts map[string]uint64  `json:"counts"`
	Rates  map[string]float64 `json:"rates"`
	// Reasons are those of the dead letters since the start.
	Reasons map[string]uint64 `json:"dead_letters_by_reason"`
	// GoesOnWithoutStore tells that the queue does not stand still while the store is away.
	GoesOnWithoutStore bool `json:"goes_on_without_store,omitempty"`
	// Unclaimable counts messages whose keys in the store hold what another program wrote.
	Unclaimable int `json:"unclaimable,omitempty"`
	// Brake is set while the queue goes on with one message at a time.
	Brake *Brake `json:"brake,omitempty"`
	// Advice is which DEDUP_ID_FROM is right, with DEDUP_MODE=observe alone.
	Advice *advice.Advice `json:"advice,omitempty"`
	// Hint is what the answers of the service suggest to change.
	Hint string `json:"hint,omitempty"`
}

// pausedText says why a queue stands still, and what lets it go on.
func PausedText(queue string, reasons []PauseReason) string {
	var parts []string
	for _, r := range reasons {
		parts = append(parts, fmt.Sprintf("paused (%s): %s", r, strings.ReplaceAll(r.remedy(), "QUEUE", answer.ShellQuote(queue))))
	}
	return strings.Join(parts, "; ")
}
