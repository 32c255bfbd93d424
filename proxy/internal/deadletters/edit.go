package deadletters

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"rabbitonce/dedup"
	"rabbitonce/dedup/id"
	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/internal/deadletters/letter"
	"rabbitonce/proxy/internal/deadletters/reader"
	"rabbitonce/proxy/republish"
)

// EditRule says beforehand what Edit does with a dead letter.
type EditRule struct {
	Refusal string `json:"refusal,omitempty"` // why it cannot be edited; "" if it can
	NewID   string `json:"new_id,omitempty"`  // the ID under which it is sent, unless the new body has another; "" if it keeps its own
	Place   string `json:"place,omitempty"`   // where NewID is put, as in DEDUP_ID_FROM
	Caution string `json:"caution,omitempty"` // what the operator should know first

	Risks []string `json:"risks,omitempty"` // how a new ID can repeat or spoil the work; the operator must confirm these
}

// Correction is what the operator asks of Edit.
type Correction struct {
	Body      []byte // replaces Body.Content, and is compressed if the original was; nil keeps it
	Confirmed bool   // the operator accepts EditRule.Risks
}

// UnconfirmedError says that Edit has changed nothing, because it needs Correction.Confirmed.
type UnconfirmedError struct{ Risks []string }

func (UnconfirmedError) Error() string {
	return "nothing was sent, because a new ID needs your confirmation"
}

// Edited is the result of Edit.
type Edited struct {
	ID string `json:"id"` // under which the message was sent
	Result
}

// Edit corrects and retries: it sends the message of a dead letter with another body, and removes the dead letter after the confirm.
// A repeat with the same body is a duplicate. It returns a UsageError if the body breaks the JSON or changes the ID, and a
// RefusedError or an UnconfirmedError by the EditRule.
func (q *Queue) Edit(ctx context.Context, name Name, c Correction, watch Watch) (Edited, error) {
	records := q.openRecords()
	defer records.close()

	var edited Edited
	var sent bool
	var unsent error // the operator can mend it, and try again
	decide := func(l republish.DeadLetter) (reader.Step, error) {
		switch {
		case sent && letter.MayBeTwins(l):
			return reader.Keep(), refusef("one was sent, but another has the same name and no ID, and may be a different message. Retry or discard it")
		case sent: // a copy
			return reader.Remove(), nil
		}

		seen := records.look(ctx, l)
		var r replacement
		r, unsent = q.correct(l, seen, c.Body)
		if unsent != nil {
			return reader.Keep(), nil
		}
		if err := q.clearWay(ctx, records, l, seen, r); err != nil {
			return reader.Keep(), err
		}
		if len(r.risks) > 0 && !c.Confirmed {
			unsent = UnconfirmedError{Risks: r.risks}
			return reader.Keep(), nil
		}

		sent = true
		edited.ID = republish.Identifier(q.queue.Dedup)(republish.Envelope(r.message))
		return reader.PutBack(l.Replaced(r.message)), nil
	}

	result, err := q.act(ctx, action{name: "edit", names: Names{name: true}, sends: true, decide: decide}, watch)
	edited.Result = result
	return edited, errors.Join(unsent, err)
}

// needsNewID reports whether the message can be processed only under another ID. Without any, a repeated edit would double the work.
func needsNewID(l republish.DeadLetter, seen sighting) bool { return l.ID == "" || isConflict(l, seen) }

// replacement is the message that Edit sends for a dead letter.
type replacement struct {
	message  *broker.Delivery
	isRepeat bool     // an interrupted edit has sent it already, so it is a duplicate
	place    string   // as in EditRule
	risks    []string // as in EditRule
}

// correct returns the message of l with the new body, and with a new ID if it needs one.
func (q *Queue) correct(l republish.DeadLetter, seen sighting, body []byte) (replacement, error) {
	m := *letter.Original(l)
	if body != nil {
		old := letter.BodyOf(l)
		if err := json.Unmarshal(bytes.TrimPrefix(body, []byte("\ufeff")), new(json.RawMessage)); err != nil && old.Form == letter.FormJSON {
			return replacement{}, answer.Usagef("nothing was sent: the body was JSON, and the new one is not: %v", err)
		}
		m.Body = old.Pack(body)
	}

	isRecorded := seen.Found && !seen.in(dedup.StateDead) && seen.Record.Fingerprint == id.FingerprintOf(m.Body)
	isRepeat := isRecorded && !is(l, dedup.ReasonConflict)
	if needsNewID(l, seen) && !isRepeat {
		return q.underNewID(l, seen, &m)
	}

	found := identify(q.queue.Dedup, republish.Envelope(&m))
	if found.Value != l.ID && !q.isHashed(found, l) {
		return replacement{}, answer.Usagef("nothing was sent: the new body changes the ID from %s to %s, so a duplicate of the original "+
			"would be processed too. Keep the ID", answer.DisplayID(l.ID), answer.DisplayID(found.Value))
	}
	return replacement{message: &m, isRepeat: isRepeat}, nil
}

// underNewID gives m a new ID, unless the operator has written one into its body. The risks are valid after an error too.
func (q *Queue) underNewID(l republish.DeadLetter, seen sighting, m *broker.Delivery) (r replacement, err error) {
	if isConflict(l, seen) {
		r.risks = append(r.risks, explainConflict(seen))
	}

	found := identify(q.queue.Dedup, republish.Envelope(m))
	if found.Value != "" && found.Value != l.ID {
		r.message = m
		return r, nil
	}

	r.message, r.place, err = placeID(q.queue.Dedup, m, newID(l))
	if err != nil {
		return r, err
	}
	if old := valueAt(m, r.place); old != "" {
		r.risks = append(r.risks, explainOverwrite(r.place, old, newID(l)))
	}
	return r, nil
}

// isHashed reports whether found and the ID of l are both hashes of the content.
func (q *Queue) isHashed(found id.ID, l republish.DeadLetter) bool {
	return q.queue.Dedup.Place(found) == id.SourceHash && l.ID == id.Hash(republish.Envelope(letter.Original(l))).Value
}

// clearWay returns why r must not replace l, or deletes a dead record that would make r a conflict.
// It changes nothing for a message under a new ID.
func (q *Queue) clearWay(ctx context.Context, records records, l republish.DeadLetter, seen sighting, r replacement) error {
	if r.isRepeat {
		return nil
	}
	if err := q.refuseEdit(l, seen); err != nil {
		return err
	}
	if needsNewID(l, seen) || !seen.Found {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	switch forgotten, err := records.store.Forget(ctx, seen.Sighting); {
	case err != nil:
		return fmt.Errorf("delete the dead record in the store: %w", err)
	case !forgotten && records.look(ctx, l).Found: // the replica deletes it too, a second after dead-lettering
		return refusef("the record of its ID has just changed: try again")
	}
	return nil
}

// refuseEdit returns why a changed body could double the work of l, or nil.
func (q *Queue) refuseEdit(l republish.DeadLetter, seen sighting) error {
	// Where bodies are compared, the record of another body counts none of the requests for l.
	recordCountsIt := !isConflict(l, seen) || seen.isOf(l) || q.queue.Dedup.OnConflict == dedup.ConflictDuplicate
	recordHasUnknown := recordCountsIt && seen.everUnknown()

	switch {
	case is(l, dedup.ReasonConflict) && !seen.isOf(l): // the service has never seen it, and the record is another message's
		return nil
	case seen.in(dedup.StateDone) && seen.isOf(l):
		return refusef("a message with its ID and body has succeeded since. Discard it")
	case is(l, dedup.ReasonUnknownOutcome) && isConflict(l, seen):
		return refusef("an outcome was unknown, and a different body has used its ID since. " +
			"Check in the service: if its work was done, discard it. Otherwise publish it again with a new ID")
	case is(l, dedup.ReasonUnknownOutcome) || recordHasUnknown:
		return refusef("an outcome was unknown, so the service may have processed the original body. " +
			"Check in the service, then mark it as done or retry it unchanged")
	case seen.in(dedup.StateProcessing) || seen.in(dedup.StateWaiting):
		return refusef("a message with its ID is being processed. Try again when that has ended")
	case errors.Is(seen.err, errMemoryStore): // a dead record makes the changed message a conflict
		return nil
	}
	return seen.err
}

const noRecord = "its record is not available, so an earlier attempt may have had an unknown outcome: check in the service first"

func (q *Queue) editRule(l republish.DeadLetter, seen sighting) EditRule {
	if err := q.refuseEdit(l, seen); err != nil {
		return EditRule{Refusal: answer.ErrText(err)}
	}

	recordIsGone := !seen.Found && (seen.err != nil || isOlder(l, q.queue.Dedup.Retention))
	switch {
	case needsNewID(l, seen):
		return q.newIDRule(l, seen)
	case recordIsGone: // also after one attempt, because a retry resets the count
		return EditRule{Caution: noRecord}
	case q.isHashed(seen.id, l):
		return EditRule{Caution: "its ID is a hash of the content and changes with the body, so a duplicate of the original would be processed too"}
	}
	return EditRule{}
}

func (q *Queue) newIDRule(l republish.DeadLetter, seen sighting) EditRule {
	r, err := q.underNewID(l, seen, letter.Original(l))
	if err != nil {
		return EditRule{Caution: err.Error(), Risks: r.risks}
	}

	rule := EditRule{
		NewID: newID(l),
		Place: r.place,
		Risks: r.risks,
	}
	neverRecorded := l.ID == "" && !is(l, dedup.ReasonMissingID) && l.Attempts != 1
	recordExpired := l.ID != "" && !is(l, dedup.ReasonConflict) && isOlder(l, q.queue.Dedup.Retention)
	if neverRecorded || recordExpired {
		rule.Caution = noRecord
	}
	return rule
}
