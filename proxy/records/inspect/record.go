package inspect

import (
	"fmt"
	"strings"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/output"
)

// stateForeign is the state of a key whose value is not a record.
const stateForeign = "foreign"

// RecordInfo describes a record. Times are by the store's clock, and nil where the record has none.
// It has many fields because it is the flat JSON object that inspect prints for records of every state.
type RecordInfo struct {
	Queue           string     `json:"queue"`
	ID              string     `json:"id"`
	Source          string     `json:"source"` // as in DEDUP_ID_FROM
	Key             string     `json:"key"`
	State           string     `json:"state"`    // processing, waiting, done, dead or foreign
	Attempts        int        `json:"attempts"` // requests that may have started, including Deferred and Unknown
	Deferred        int        `json:"deferred"`
	Unknown         int        `json:"unknown"`
	EverUnknown     bool       `json:"ever_unknown"`
	LastOutcome     string     `json:"last_outcome,omitempty"`
	Status          int        `json:"status,omitempty"` // if done: the HTTP status
	Reason          string     `json:"reason,omitempty"` // if dead
	DeadID          string     `json:"dead_id,omitempty"`
	HeldBy          string     `json:"held_by,omitempty"` // if processing: the replica, as named in its /status
	FirstClaimed    *time.Time `json:"first_claimed,omitempty"`
	LeaseUntil      *time.Time `json:"lease_until,omitempty"`
	RequestDeadline *time.Time `json:"request_deadline,omitempty"`
	NotBefore       *time.Time `json:"not_before,omitempty"`
	DoneAt          *time.Time `json:"done_at,omitempty"`
	DeadAt          *time.Time `json:"dead_at,omitempty"`
	Now             *time.Time `json:"now,omitempty"`
	Expires         *time.Time `json:"expires,omitempty"` // unless the record changes
	Where           string     `json:"where"`
	ToDo            string     `json:"to_do,omitempty"`      // empty if the operator need not act
	StoreLoss       string     `json:"store_loss,omitempty"` // if set, the record may lack earlier attempts or a success
}

// describe converts an entry of the store to what the operator sees.
func describe(q config.Queue, messageID string, stored entry) RecordInfo {
	info := RecordInfo{
		Queue:  q.Name,
		ID:     messageID,
		Source: stored.source,
		Key:    stored.key,
	}

	if stored.foreign {
		info.State = stateForeign
		info.Where = "the key holds a value that rabbitonce did not write, so a message with this ID cannot be claimed. " +
			"It is retried every 30 seconds, and meanwhile is " + locateWaiting(q)
		info.ToDo = "find the writer (do two programs share DEDUP_PREFIX?), then " + stored.removal
		return info
	}

	info.setCommonFields(q, stored.sighting)
	info.setStateFields(stored.sighting)

	record := stored.sighting.Record
	switch {
	case stored.sighting.Now.Before(searchedUntil(q, record)):
		info.LastOutcome = "unknown"
	case record.State == dedup.StateDead:
		info.ToDo = deadLetterRemedy(q, messageID, record, stored.inMemory)
	}
	return info
}

// setCommonFields fills the fields that a record has in every state.
func (r *RecordInfo) setCommonFields(q config.Queue, sighting dedup.Sighting) {
	record := sighting.Record

	r.State = record.State.String()
	r.LastOutcome = lastOutcome(record)
	r.Where = locate(q, record, sighting.Now)

	r.Attempts = record.Attempts
	r.Deferred = record.Deferred
	r.Unknown = record.Unknown
	r.EverUnknown = record.EverUnknown

	r.Now = optionalTime(sighting.Now)
	r.FirstClaimed = optionalTime(record.FirstClaimed)
	r.LeaseUntil = optionalTime(record.LeaseUntil)
	r.RequestDeadline = optionalTime(record.Deadline)
	if sighting.Left > 0 { // the store has told the record's remaining lifetime
		r.Expires = optionalTime(sighting.Now.Add(sighting.Left))
	}
}

// setStateFields fills the fields that depend on the state of the record.
func (r *RecordInfo) setStateFields(sighting dedup.Sighting) {
	record := sighting.Record

	switch record.State {
	case dedup.StateProcessing:
		r.HeldBy = sighting.Holder.String()

	case dedup.StateWaiting:
		r.NotBefore = optionalTime(record.NotBefore)

	case dedup.StateDone:
		r.Status = record.Status
		r.DoneAt = optionalTime(record.At)

	case dedup.StateDead:
		r.Reason = record.Reason.String()
		r.DeadID = record.DeadID
		r.DeadAt = optionalTime(record.At)
		if sighting.Now.Before(record.NotBefore) { // an earlier request may still be running
			r.NotBefore = optionalTime(record.NotBefore)
		}
	}
}

// explainRemoval tells the operator how to delete a key from the store by hand.
func explainRemoval(store *dedup.Store, key string) string {
	if table := dedup.TableOf(store); table != nil {
		return "delete the row in the database of DEDUP_URL: " + table.Removal(key)
	}

	quotedKey := output.ShellQuote(printableOr(key, "KEY"))
	return "delete the key in the server and database of REDIS_URL: redis-cli del " + quotedKey
}

// optionalTime returns t in UTC and to the millisecond, or nil for the zero time.
func optionalTime(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	return new(t.UTC().Truncate(time.Millisecond))
}

// lastOutcome describes the outcome of the last finished attempt.
func lastOutcome(record dedup.Record) string {
	switch record.State {
	case dedup.StateDone:
		if record.Status == 0 {
			return "done, without a recorded status: marked by an operator, or shown by a search, a lookup or a report"
		}
		return fmt.Sprintf("done, HTTP status %d", record.Status)
	case dedup.StateDead:
		return "dead-lettered: " + record.Reason.String()
	}

	outcomes := outcomesSoFar(record)
	switch len(outcomes) {
	case 0:
		return "none yet"
	case 1:
		return outcomes[0]
	default:
		return strings.Join(outcomes, " or ") + ": the record counts outcomes and keeps no order"
	}
}

// outcomesSoFar lists the kinds of outcome that the finished attempts of a processing or waiting record have had.
func outcomesSoFar(record dedup.Record) []string {
	finished := record.Attempts
	if record.State == dedup.StateProcessing {
		finished-- // the current attempt has no outcome yet
	}
	failed := finished - record.Deferred - record.Unknown

	var outcomes []string
	if record.Deferred > 0 {
		outcomes = append(outcomes, "deferred")
	}
	if failed > 0 {
		outcomes = append(outcomes, "failed")
	}
	if record.Unknown > 0 {
		outcomes = append(outcomes, "unknown")
	}

	return outcomes
}
