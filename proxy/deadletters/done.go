package deadletters

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"rabbitonce/dedup"
	"rabbitonce/dedup/id"
	"rabbitonce/forward"
	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/deadletters/reader"
	"rabbitonce/proxy/status/failure"
)

// MarkDone records a success for each dead letter, so that later duplicates are skipped, and then removes the dead
// letter. Use it when the outcome was unknown, and the operator has found that the service did the work.
// A dead letter that cannot have succeeded is refused.
//
// With a backup, which may be nil, the dead letters are exported first. UndoDone takes that and Result.Recorded.
func (q *Queue) MarkDone(ctx context.Context, names letter.Names, backup Backup, onProgress ProgressFunc) (Result, error) {
	return q.markDone(ctx, names, backup, q.checkCanBeDone, onProgress)
}

// ForceDone is like MarkDone, but also accepts a dead letter whose record is missing for no known cause.
func (q *Queue) ForceDone(ctx context.Context, names letter.Names, backup Backup, onProgress ProgressFunc) (Result, error) {
	return q.markDone(ctx, names, backup, q.checkMayHaveSucceeded, onProgress)
}

// doneCheck returns why a dead letter with this record must not be marked as done, or nil.
type doneCheck func(republish.DeadLetter, recordLookup) error

func (q *Queue) markDone(ctx context.Context, names letter.Names, backup Backup, check doneCheck, onProgress ProgressFunc) (Result, error) {
	saved, scan, err := q.writeBackup(ctx, names, backup, onProgress)
	if err != nil {
		return Result{Scan: scan}, fmt.Errorf("nothing was marked as done, because the backup is incomplete: %w", err)
	}

	records := q.openRecords()
	defer records.close()

	var recorded Period
	markDone := action{name: "done", sawOtherReader: scan.Held}
	markDone.decide = func(dead republish.DeadLetter) (reader.Step, error) {
		if !saved[letter.NameOf(dead)] {
			return reader.Keep(), refusef("it is not in the backup, because another reader held it: mark it again")
		}

		stored := records.lookUp(ctx, dead)
		if err := check(dead, stored); err != nil {
			return reader.Keep(), err
		}
		if err := records.recordSuccess(ctx, dead, stored, &recorded); err != nil {
			return reader.Keep(), err
		}
		return reader.Remove(), nil
	}

	result, err := q.runAction(ctx, names, markDone, onProgress)
	result.Recorded = recorded
	return result, err
}

// recordSuccess writes to the store that the message of a dead letter has succeeded. If that is new, it extends recorded.
func (r recordStore) recordSuccess(ctx context.Context, dead republish.DeadLetter, stored recordLookup, recorded *Period) error {
	if dead.ID == "" { // a message without an ID has no record
		return nil
	}

	// An interruption must not hide a success from the undo.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), storeTimeout)
	defer cancel()

	envelope := republish.Envelope(letter.Original(dead))
	success := dedup.Success{Fingerprint: id.FingerprintOf(envelope.Body), Kind: id.KindOf(&envelope).Tag(stored.id)}

	record, err := r.store.SucceedAs(ctx, stored.Key, success, r.queue.Dedup.Retention)
	if err != nil {
		return fmt.Errorf("record the success in the store: %w", err)
	}

	if !stored.hasState(dedup.StateDone) && isMarkedAsDone(record) {
		recorded.extend(record.At)
	}
	return nil
}

const (
	missingRecordRefusal = "its record is not in this store. Check that DEDUP_ID_FROM, DEDUP_PREFIX, DEDUP_CONSUMER " +
		"and the store's URL are those of the rabbitonce process. If they are, the record was forgotten or never written: " +
		"in a terminal, use dead-letters done with --force"
	lostIDRefusal = "it had an ID, but DEDUP_ID_FROM=%s finds none. Use the settings with which it was dead-lettered"
)

// checkCanBeDone returns why a dead letter cannot be marked as done, or nil if it can.
func (q *Queue) checkCanBeDone(dead republish.DeadLetter, stored recordLookup) error {
	if err := q.checkMayHaveSucceeded(dead, stored); err != nil {
		return err
	}

	// An unknown outcome leaves a record. Without it, the success may go to a place where the process does not look.
	leftRecord := hadRecord(dead) && !q.DoubtsRejection(dead.Reason, letter.Status(dead))
	expectsRecord := leftRecord && !letter.IsOlderThan(dead, q.settings.Dedup.Retention)
	if expectsRecord && !stored.Found && !stored.mayBeLost {
		return refusef(missingRecordRefusal)
	}

	return nil
}

// checkMayHaveSucceeded returns an error if the service cannot have done the work, or if that cannot be recorded.
func (q *Queue) checkMayHaveSucceeded(dead republish.DeadLetter, stored recordLookup) error {
	recordIsOfOther := stored.Found && !stored.belongsTo(letter.Original(dead))
	mayHaveSucceeded := letter.HasReason(dead, dedup.ReasonUnknownOutcome) ||
		q.DoubtsRejection(dead.Reason, letter.Status(dead)) ||
		stored.everUnknown() ||
		stored.hasState(dedup.StateDone)

	switch {
	case errors.Is(stored.err, errMemoryStore):
		return refusef("%v, so the success cannot be recorded. Discard the dead letter instead", stored.err)
	case stored.err != nil:
		return stored.err
	case dead.ID == "" && hadRecord(dead):
		return refusef(lostIDRefusal, q.settings.Dedup.IDFrom)
	case letter.HasReason(dead, dedup.ReasonConflict):
		return refusef("it is a conflict: another message had its ID first. %s", failure.ConflictAdvice)
	case recordIsOfOther && q.comparesBodies(): // with DEDUP_ON_CONFLICT=duplicate, the body does not matter
		return refusef("the record of its ID belongs to a message with another body, routing key or type. " +
			"Discard it if its work was done")
	case !mayHaveSucceeded:
		return refusef("no unknown outcome is known for it (its reason is %s). Retry, edit or discard it", dead.Reason)
	default:
		return nil
	}
}

// DoubtsRejection reports whether a dead letter was rejected for a 406, which the present settings take for an unknown
// outcome. Releases up to 0.13.0 have stored such dead letters, and kept no record of them.
func (q *Queue) DoubtsRejection(reason string, status int) bool {
	isRejected406 := reason == dedup.ReasonRejected.String() && status == http.StatusNotAcceptable
	return isRejected406 && q.settings.Forward.OutcomeOf(status) == forward.Unknown
}
