package deadletters

import (
	"context"
	"errors"
	"fmt"

	"rabbitonce/dedup"
	"rabbitonce/dedup/id"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/deadletters/reader"
	"rabbitonce/proxy/output"
)

// Correction is what the operator asks of Edit.
type Correction struct {
	Body      []byte // replaces Body.Content, and is compressed if the original was; nil keeps it
	Confirmed bool   // the operator accepts EditRule.Risks

	// Revise, if not nil, computes Body from the dead letter's present body.
	Revise func(letter.Body) []byte

	BackupPath     string // a new file for the original dead letter; "" writes none
	BackupRequired bool   // send nothing if that file cannot be written
}

// bodyFor returns the new body of a dead letter, or nil to keep its body.
func (c Correction) bodyFor(dead republish.DeadLetter) []byte {
	if c.Revise != nil {
		return c.Revise(letter.BodyOf(dead))
	}

	return c.Body
}

// UnconfirmedError says that Edit has changed nothing, because it needs Correction.Confirmed.
type UnconfirmedError struct {
	Risks   []string
	KeepsID bool // the risks are not those of a new ID
}

func (e UnconfirmedError) Error() string {
	if e.KeepsID {
		return "nothing was sent, because a correction after an unknown outcome needs your confirmation"
	}
	return "nothing was sent, because a new ID needs your confirmation"
}

// Edited is the result of Edit.
type Edited struct {
	ID     string `json:"id"`               // under which the message was sent
	Backup string `json:"backup,omitempty"` // the file with the original dead letter

	// SameBody names the other dead letters without an ID that have its body. Nothing will mark them as its twins later.
	SameBody []letter.Name `json:"same_body,omitempty"`
	Result
}

// Edit corrects and retries a dead letter: it sends the message with another body, and removes the dead letter after
// the broker's confirm. If the edit is repeated with the same body, the second message is a duplicate.
//
// It returns a UsageError if the new body is spoiled or changes the ID, and a RefusedError or an UnconfirmedError
// as the EditRule predicts. It also needs a confirmation if a dead letter without an ID has the body of another.
func (q *Queue) Edit(ctx context.Context, name letter.Name, correction Correction, onProgress ProgressFunc) (Edited, error) {
	records := q.openRecords()
	defer records.close()

	run := &editRun{queue: q, records: records, correction: correction}
	edited, err := run.pass(ctx, name, onProgress)
	if run.postponed == nil || err != nil {
		return edited, err
	}

	// Only the whole queue shows whether another dead letter has the same body.
	if warning := run.duplicates.warning(*run.postponed); warning != "" {
		return edited, UnconfirmedError{Risks: append(run.postponedRisks, warning)}
	}

	run = &editRun{queue: q, records: records, correction: correction, bodyIsUnique: true}
	return run.pass(ctx, name, onProgress)
}

// editRun is the state of one pass of Edit, which may find several copies of its dead letter.
type editRun struct {
	queue      *Queue
	records    recordStore
	correction Correction

	duplicates     *duplicateFinder
	bodyIsUnique   bool                  // by an earlier pass
	postponed      *republish.DeadLetter // it has no ID, and stays until its body is known to be unique
	postponedRisks []string

	replaced *republish.DeadLetter // nil until the corrected message is sent
	sentID   string
	savedIn  string
	notes    []string
	inputErr error // what the operator must correct or confirm before trying again
}

// pass reads the queue once, and edits the dead letter with this name.
func (r *editRun) pass(ctx context.Context, name letter.Name, onProgress ProgressFunc) (Edited, error) {
	r.duplicates = newDuplicateFinder()
	edit := action{
		name:      "edit",
		publishes: true,
		onOther:   r.duplicates.add,
		decide: func(dead republish.DeadLetter) (reader.Step, error) {
			return r.decide(ctx, dead)
		},
	}

	result, err := r.queue.runAction(ctx, letter.Names{name: true}, edit, onProgress)
	result.Notes = append(result.Notes, r.notes...)
	if r.replaced != nil {
		if warning := r.duplicates.warning(*r.replaced); warning != "" {
			result.Notes = append(result.Notes, output.Capitalize(warning))
		}
	}

	edited := Edited{
		ID:     r.sentID,
		Backup: r.savedIn,
		Result: result,
	}
	if r.replaced != nil && r.replaced.ID == "" && result.Changed > 0 {
		edited.SameBody = r.duplicates.of(*r.replaced)
	}
	return edited, errors.Join(r.inputErr, err)
}

// decide replaces the first dead letter by the corrected message, and removes its copies. A problem with the operator's
// input does not end the pass: it is saved in inputErr, and the dead letter stays.
func (r *editRun) decide(ctx context.Context, dead republish.DeadLetter) (reader.Step, error) {
	if r.replaced != nil { // dead has the same name as the dead letter that was just replaced
		return afterNamesakeWasSent(dead)
	}

	stored := r.records.lookUp(ctx, dead)
	body := r.correction.bodyFor(dead)
	corrected, err := r.queue.newReplacement(dead, stored, body)
	r.inputErr = err
	if r.inputErr != nil {
		return reader.Keep(), nil
	}

	if !corrected.isRepeat { // after an interrupted edit, the record belongs to the corrected message and must stay
		if err := r.checkAndForgetRecord(ctx, dead, stored); err != nil {
			return reader.Keep(), err
		}
	}

	if dead.ID == "" && !r.correction.Confirmed && !r.bodyIsUnique {
		r.postponed = &dead
		r.postponedRisks = corrected.risks
		return reader.Keep(), nil
	}
	if len(corrected.risks) > 0 && !r.correction.Confirmed {
		r.inputErr = UnconfirmedError{Risks: corrected.risks, KeepsID: wasSearchedInVain(dead, stored)}
		return reader.Keep(), nil
	}

	r.inputErr = r.saveOriginal(dead)
	if r.inputErr != nil {
		return reader.Keep(), nil
	}

	if other := changedEncoding(corrected.message, letter.BodyOf(dead).Content, body); other != "" {
		r.notes = append(r.notes, "The new body is "+other+". If the service expects UTF-8, check what it has saved.")
	}

	idOf := republish.Identifier(r.queue.settings.Dedup)
	r.replaced = &dead
	r.sentID = idOf(republish.Envelope(corrected.message))
	return reader.PutBack(dead.Replaced(corrected.message)), nil
}

// afterNamesakeWasSent removes a dead letter if it is certainly a copy of the one that an edit has sent.
func afterNamesakeWasSent(dead republish.DeadLetter) (reader.Step, error) {
	if letter.HasAmbiguousName(dead) {
		return reader.Keep(), refusef("one was sent, but another has the same name and no ID, " +
			"and may be a different message. Retry or discard it")
	}
	return reader.Remove(), nil
}

// saveOriginal writes the backup, if the operator wants one. A failure is an error only if the backup is required.
func (r *editRun) saveOriginal(dead republish.DeadLetter) error {
	path := r.correction.BackupPath
	if path == "" {
		return nil
	}

	err := exportToFile(path, dead)
	switch {
	case err == nil:
		r.savedIn = path
		r.notes = append(r.notes, "The original is saved in "+path)
	case r.correction.BackupRequired:
		return fmt.Errorf("nothing was sent: %w. Choose another place for the backup", err)
	default:
		r.notes = append(r.notes, "The original was not saved: "+err.Error())
	}

	return nil
}

// checkAndForgetRecord returns an error if a dead letter must not be edited. Otherwise it deletes the record of the
// ID, because a changed body under a recorded ID is a conflict. The record stays if the message gets a new ID, or
// must be searched for again.
func (r *editRun) checkAndForgetRecord(ctx context.Context, dead republish.DeadLetter, stored recordLookup) error {
	if err := r.queue.checkEditable(dead, stored); err != nil {
		return err
	}
	if needsNewID(dead, stored) || wasSearchedInVain(dead, stored) || !stored.Found {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()

	forgotten, err := r.records.store.Forget(ctx, stored.Sighting)
	if err != nil {
		return fmt.Errorf("delete the dead record in the store: %w", err)
	}

	// The replica also deletes the record, a second after dead-lettering. Only a record that still exists is a problem.
	if !forgotten {
		current := r.records.lookUp(ctx, dead)
		if current.Found {
			return refusef("the record of its ID has just changed: try again")
		}
	}

	return nil
}

// replacement is the message that Edit sends for a dead letter.
type replacement struct {
	message  *broker.Delivery
	isRepeat bool     // an interrupted edit has sent it already, so it is a duplicate
	place    string   // as in EditRule
	risks    []string // as in EditRule
}

// newReplacement returns the message of a dead letter with the new body, and with a new ID if it needs one.
// A nil body keeps the original body.
func (q *Queue) newReplacement(dead republish.DeadLetter, stored recordLookup, body []byte) (replacement, error) {
	message := *letter.Original(dead)
	if body != nil {
		oldBody := letter.BodyOf(dead)
		if err := checkNewBody(&message, oldBody, body); err != nil {
			return replacement{}, err
		}
		message.Body = oldBody.Pack(body)
	}

	// If an interrupted edit has sent this body under the old ID, a new ID would repeat the work.
	isRepeat := isRepeatedEdit(dead, stored, &message)
	if needsNewID(dead, stored) && !isRepeat {
		return q.replacementWithNewID(dead, stored, &message)
	}

	// The ID must stay, unless it is a hash of the content, which changes with every edit.
	editedID := identify(q.settings.Dedup, &message)
	if editedID.Value != dead.ID && !q.bothIDsAreHashes(editedID, dead) {
		return replacement{}, output.Usagef("nothing was sent: the new body changes the ID from %s to %s, "+
			"so a duplicate of the original would be processed too. Keep the ID",
			output.DisplayID(dead.ID), output.DisplayID(editedID.Value))
	}

	corrected := replacement{message: &message, isRepeat: isRepeat}
	markAsCorrection(&message, dead)
	if wasSearchedInVain(dead, stored) {
		corrected.risks = []string{lateOriginalRisk}
	}
	return corrected, nil
}

// isRepeatedEdit reports whether the record shows that an interrupted edit has already sent this body. The record of a
// conflict's ID cannot show that, because it belongs to another message.
func isRepeatedEdit(dead republish.DeadLetter, stored recordLookup, edited *broker.Delivery) bool {
	if stored.hasState(dedup.StateDead) || letter.WasConflict(dead) {
		return false
	}

	return stored.belongsTo(edited)
}

// replacementWithNewID gives message a new ID, unless the operator has written one into its body.
// Even with an error, the result has the risks that the operator must be told.
func (q *Queue) replacementWithNewID(
	dead republish.DeadLetter, stored recordLookup, message *broker.Delivery,
) (replacement, error) {
	var risks []string
	if isConflict(dead, stored) {
		risks = append(risks, explainConflict(dead, stored))
	}

	currentID := identify(q.settings.Dedup, message).Value
	operatorChoseID := currentID != "" && currentID != dead.ID
	if operatorChoseID {
		return replacement{message: message, risks: risks}, nil
	}

	generatedID := newID(dead)
	changed, place, err := placeID(q.settings.Dedup, message, generatedID)
	if err != nil {
		return replacement{risks: risks}, err
	}

	if overwritten := valueAt(message, place); overwritten != "" {
		risks = append(risks, explainOverwrite(place, overwritten, generatedID))
	}

	return replacement{message: changed, place: place, risks: risks}, nil
}

// bothIDsAreHashes reports whether messageID and the dead letter's own ID are both hashes of a message's content.
// Such an ID changes with every edit.
func (q *Queue) bothIDsAreHashes(messageID id.ID, dead republish.DeadLetter) bool {
	if q.settings.Dedup.Place(messageID) != id.SourceHash {
		return false
	}

	original := republish.Envelope(letter.Original(dead))
	return dead.ID == id.Hash(original).Value
}
