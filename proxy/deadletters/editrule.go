package deadletters

import (
	"bytes"
	"cmp"
	"errors"

	"rabbitonce/dedup"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/output/remedy"
	"rabbitonce/proxy/status/failure"
)

// The values of EditRule.Caution.
const (
	noRecordCaution = "its record is not available, so an earlier attempt may have had an unknown outcome: " +
		"check in the service first"
	hashedIDCaution = "its ID is a hash of the content and changes with the body, " +
		"so a duplicate of the original would be processed too"
	mayRepeatCaution = "if you repeat the body that has succeeded, the message keeps its ID, and is skipped as a duplicate"
	repeatCaution    = "this body has succeeded under the message's ID, so the message is skipped as a duplicate"
)

// EditRule tells the operator in advance what Edit would do with a dead letter.
type EditRule struct {
	// Refusal says why the dead letter cannot be edited. It is "" if it can.
	Refusal string `json:"refusal,omitempty"`
	// NewID is the ID under which the message is sent, unless the new body has another. It is "" if the ID stays.
	// Of a combined ID, it is only the part that changes.
	NewID string `json:"new_id,omitempty"`
	// Place is where NewID is written, in the syntax of DEDUP_ID_FROM.
	Place string `json:"place,omitempty"`
	// Caution is what the operator should know first.
	Caution string `json:"caution,omitempty"`
	// Risks say how the edit can repeat or spoil the work. The operator must confirm them.
	Risks []string `json:"risks,omitempty"`
}

// editRuleForAnyBody is like editRule, for an operator who has yet to write the new body.
func (q *Queue) editRuleForAnyBody(dead republish.DeadLetter, stored recordLookup) EditRule {
	rule := q.editRule(dead, stored)

	// The body that has succeeded may be a twin's correction, which the operator is about to make again.
	anotherBodyHasSucceeded := rule.NewID != "" && dead.ID != "" && !letter.WasConflict(dead)
	if anotherBodyHasSucceeded {
		rule.Caution = cmp.Or(rule.Caution, mayRepeatCaution)
	}
	return rule
}

// editRule predicts what Edit would do with a dead letter, given its record.
func (q *Queue) editRule(dead republish.DeadLetter, stored recordLookup) EditRule {
	if err := q.checkEditable(dead, stored); err != nil {
		return EditRule{Refusal: remedy.OfError(err).WithEnvFile(q.cfg.EnvFile).String()}
	}
	if needsNewID(dead, stored) {
		return q.newIDRule(dead, stored, letter.Original(dead))
	}

	if wasSearchedInVain(dead, stored) {
		return EditRule{Risks: []string{lateOriginalRisk}}
	}

	// Only the record knows of earlier unknown outcomes. Even a dead letter with a single attempt may have had some,
	// because a retry by the operator resets the count.
	unreadableOrExpired := stored.err != nil || letter.IsOlderThan(dead, q.settings.Dedup.Retention)
	if !stored.Found && unreadableOrExpired {
		return EditRule{Caution: noRecordCaution}
	}

	if q.bothIDsAreHashes(stored.id, dead) {
		return EditRule{Caution: hashedIDCaution}
	}

	return EditRule{}
}

// EditRuleFor is like detail.Edit, but for a known new body, on which the ID can depend.
func (q *Queue) EditRuleFor(detail Detail, body []byte) EditRule {
	isUnchanged := bytes.Equal(body, detail.Body.Content)
	if isUnchanged || detail.Edit.Refusal != "" || !needsNewID(detail.dead, detail.stored) {
		return q.editRule(detail.dead, detail.stored)
	}

	message := *letter.Original(detail.dead)
	if err := checkNewBody(&message, detail.Body, body); err != nil {
		return EditRule{Refusal: output.ErrText(err)}
	}

	message.Body = detail.Body.Pack(body)
	if isRepeatedEdit(detail.dead, detail.stored, &message) {
		return EditRule{Caution: repeatCaution}
	}
	return q.newIDRule(detail.dead, detail.stored, &message)
}

// newIDRule returns the EditRule for a dead letter that needs a new ID. To learn the place and the risks of that ID,
// it builds a replacement from message, which is not sent.
func (q *Queue) newIDRule(dead republish.DeadLetter, stored recordLookup, message *broker.Delivery) EditRule {
	trial, err := q.replacementWithNewID(dead, stored, message)
	if err != nil { // no refusal, because the operator can still write an ID into the body
		return EditRule{Caution: err.Error(), Risks: trial.risks}
	}

	rule := EditRule{Place: trial.place, Risks: trial.risks}
	if trial.place != "" { // otherwise the operator has written an ID into the body
		rule.NewID = newID(dead)
	}
	if q.mayHaveUnrecordedAttempts(dead) {
		rule.Caution = noRecordCaution
	}

	return rule
}

// mayHaveUnrecordedAttempts reports whether the service may have received earlier requests for a dead letter, of which
// no record tells. A message that was dead-lettered for a missing ID or a conflict was not sent.
func (q *Queue) mayHaveUnrecordedAttempts(dead republish.DeadLetter) bool {
	if dead.ID == "" && hadRecord(dead) { // the current DEDUP_ID_FROM does not find that record
		return true
	}
	if dead.ID == "" { // it never had a record
		hadOnlyOneAttempt := dead.Attempts == 1 // whose outcome the dead letter itself tells
		return !letter.HasReason(dead, dedup.ReasonMissingID) && !hadOnlyOneAttempt
	}

	recordExpired := letter.IsOlderThan(dead, q.settings.Dedup.Retention)
	return recordExpired && !letter.HasReason(dead, dedup.ReasonConflict)
}

// needsNewID reports whether an edit must send the message under another ID. A conflict cannot be processed under its
// own. A message without an ID needs one, because a repeated edit would otherwise repeat the work.
func needsNewID(dead republish.DeadLetter, stored recordLookup) bool {
	return dead.ID == "" || isConflict(dead, stored)
}

const overtakenUnknownRefusal = "an outcome was unknown, and a different body has used its ID since. " +
	"Check in the service: if its work was done, discard it. Otherwise publish it again with a new ID"

const unknownOutcomeRefusal = "an outcome was unknown, so the service may have processed the original body. " +
	"Check in the service, then mark it as done or retry it unchanged"

const publishCorrected = ". If its request has ended, its work is missing and its body is wrong, " +
	"discard it, and publish the corrected message with a new ID"

const keepID = ". To keep the ID instead, run this before you publish: %s"

const waitingRefusal = "a message with its ID is being processed, and waits for a retry. Try again when that has ended. " +
	"If that message is in no queue any more, as after another consumer took it, delete its record: %s"

// checkEditable returns a RefusedError if sending a changed body could repeat the work of a dead letter. If the record
// could not be read, it returns the store's error.
func (q *Queue) checkEditable(dead republish.DeadLetter, stored recordLookup) error {
	conflict := isConflict(dead, stored)
	recordIsOwn := stored.belongsTo(letter.Original(dead))
	endedUnknown := letter.HasReason(dead, dedup.ReasonUnknownOutcome)

	// The record of another message says nothing about the requests for this one.
	recordIsOfOtherMessage := conflict && !recordIsOwn && q.comparesBodies()
	recordedUnknown := stored.everUnknown() && !recordIsOfOtherMessage
	notFound := wasSearchedInVain(dead, stored)

	switch {
	case dead.Reason == failure.ConflictUnknown:
		return nil // even its own record does not tell whether the work was done, so the edit asks the operator

	case letter.WasConflict(dead) && !recordIsOwn:
		return nil // no outcome of this message is unknown

	case stored.hasState(dedup.StateDone) && recordIsOwn:
		return refusef("a message with its ID and body has succeeded since. Discard it")

	case endedUnknown && conflict:
		return refusef(overtakenUnknownRefusal)

	case notFound && q.bothIDsAreHashes(stored.id, dead):
		return refusef(hashedMarkRefusal)

	case (endedUnknown || recordedUnknown) && !notFound:
		return q.refuseUnknownOutcome(dead, stored)

	case stored.hasState(dedup.StateWaiting):
		return remedy.Refusef(waitingRefusal, remedy.Command("forget", []string{q.Name(), dead.ID}))

	case stored.hasState(dedup.StateProcessing):
		return refusef("a message with its ID is being processed. Try again when that has ended")

	case errors.Is(stored.err, errMemoryStore):
		return nil // safe without the record: if the running process has one, the changed body is a conflict

	default:
		return stored.err // nil if the store could be read
	}
}

// refuseUnknownOutcome also says how to replace a message that fails with every retry, unless a replica may still be
// processing its ID, and may yet do the work.
func (q *Queue) refuseUnknownOutcome(dead republish.DeadLetter, stored recordLookup) error {
	isUnreadable := stored.err != nil && !errors.Is(stored.err, errMemoryStore)
	mayBeProcessed := isUnreadable || stored.hasState(dedup.StateWaiting) || stored.hasState(dedup.StateProcessing)

	switch {
	case mayBeProcessed:
		return refusef(unknownOutcomeRefusal)
	case stored.hasState(dedup.StateDead):
		return remedy.Refusef(unknownOutcomeRefusal+publishCorrected+keepID, remedy.Command("forget", []string{q.Name(), dead.ID}))
	default:
		return refusef(unknownOutcomeRefusal + publishCorrected)
	}
}
