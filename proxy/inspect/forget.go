package inspect

import (
	"context"

	"rabbitonce/dedup"
	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/config"
)

// ForgetOptions permit deleting the record of a request that may be in flight (Force), or of a message that succeeded (Done).
type ForgetOptions struct{ Force, Done bool }

// Forget deletes the record and returns its last content. Errors are those of package answer, or of the store.
func (q *Query) Forget(ctx context.Context, o ForgetOptions) (RecordInfo, error) {
	const maxTries = 10
	for range maxTries {
		if was, deleted, err := q.tryForget(ctx, o); err != nil || deleted {
			return was, err
		}
	}
	return RecordInfo{}, answer.RefusedError{Text: "the record keeps changing, so nothing was deleted: try again"}
}

// tryForget reads the record, and deletes it unless it has changed since.
func (q *Query) tryForget(ctx context.Context, o ForgetOptions) (was RecordInfo, deleted bool, err error) {
	found, err := q.findEntries(ctx, ", so there is nothing to forget")
	if err != nil {
		return was, false, err
	}
	if len(found) > 1 {
		return was, false, answer.Usagef("message ID %s has more than one record. Select one with %s:\n%s",
			answer.Printable(q.ID), q.syntax.Source, listKeys(found))
	}
	e := found[0]
	was = describe(q.Queue, q.ID, e)
	switch decision := decideForget(e.sighting, o); {
	case e.foreign:
		return was, false, answer.RefusedError{Text: "nothing was deleted: " + was.Where + ". To do: " + was.ToDo}
	case decision == needsDone:
		return was, false, answer.RefusedError{Text: "refused: the message has succeeded, and without this record a duplicate is " +
			"processed a second time. To allow that, add " + q.syntax.Done + "\n\n" + was.Text(q.Queue)}
	case decision == needsForce:
		return was, false, answer.RefusedError{Text: "refused: a request for this message may be in flight, and a duplicate would run " +
			"concurrently. Wait for the request to end, or add " + q.syntax.Force + "\n\n" + was.Text(q.Queue)}
	}
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	deleted, err = q.Store.Forget(ctx, e.sighting)
	return was, deleted, err
}

type permission uint8

const (
	mayForget permission = iota
	needsForce
	needsDone
)

func decideForget(seen dedup.Sighting, o ForgetOptions) permission {
	// After an unknown outcome, the request may still run until its deadline. A waiting or dead record is not due before that.
	mayStillRun := seen.Record.EverUnknown && seen.Now.Before(seen.Record.NotBefore)
	switch {
	case seen.Record.State == dedup.StateDone && !o.Done:
		return needsDone
	case (seen.Live() || mayStillRun) && !o.Force:
		return needsForce
	}
	return mayForget
}

// AfterForget explains the consequences of deleting a record.
func AfterForget(q config.Queue, was RecordInfo) (text string) {
	switch was.State {
	case dedup.StateProcessing.String():
		text = "The next delivery is claimed as new. The replica that holds the message aborts its request within " +
			config.ShortDuration(q.Dedup.Lease/3) + ". The service may still finish it; a success that arrives in time is recorded."
	case dedup.StateWaiting.String():
		text = "The next delivery is claimed as new, and its attempts start from 1."
	case dedup.StateDone.String():
		text = "The next duplicate of the message is processed a SECOND TIME."
	case dedup.StateDead.String():
		text = "A duplicate is processed as new. The dead letter (" + deadLetterLocation(q) + ") stays until it is redriven or deleted."
	}
	if was.EverUnknown {
		text += " The unknown outcome is forgotten too: the next request is NOT flagged Delivery-Outcome-Unknown."
	}
	return text
}
