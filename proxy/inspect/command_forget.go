package inspect

import (
	"context"
	"fmt"

	"rabbitonce/dedup"
	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/config"
)

type ForgetOptions struct{ Force, Done bool }

// permission is whether a record may be forgotten.
type permission uint8

const (
	mayForget permission = iota
	atWork               // a request may be under way: needs --force
	isDone               // the work is done: needs --done
)

// decideForget says whether what was seen may be forgotten. A request may also be at work after its outcome became
// unknown, until its deadline: a waiting or dead record is not due before.
func decideForget(seen dedup.Sighting, o ForgetOptions) permission {
	rec := seen.Record
	early := rec.EverUnknown && seen.Now.Before(rec.NotBefore)
	switch {
	case rec.State == dedup.StateDone && !o.Done:
		return isDone
	case (seen.Live() || early) && !o.Force:
		return atWork
	}
	return mayForget
}

// forgetTries bounds how often a record is looked at that changes meanwhile.
const forgetTries = 10

// forget deletes the record, or says why not: errAbsent, errRefused, errUsage, or the store's error.
func (q *Query) Forget(ctx context.Context, o ForgetOptions) (was RecordInfo, err error) {
	for range forgetTries {
		was, forgotten, err := q.forgetOnce(ctx, o)
		if err != nil || forgotten {
			return was, err
		}
	}
	return RecordInfo{}, answer.RefusedError{"the record changes faster than it can be looked at; nothing was deleted: try again"}
}

// forgetOnce looks, decides and deletes. forgotten is false when the record changed in between.
func (q *Query) forgetOnce(ctx context.Context, o ForgetOptions) (was RecordInfo, forgotten bool, err error) {
	all, err := q.look(ctx)
	if err != nil {
		return RecordInfo{}, false, err
	}
	found := taken(all)
	switch len(found) {
	case 0:
		return RecordInfo{}, false, answer.NotFoundError{fmt.Sprintf("nothing is recorded of message ID %s in queue %s, so there is nothing to forget. Looked for as\n%s%s",
			answer.Printable(q.ID), q.Queue.Name, placesText(all), nothingRecorded(q.Queue, q.ID))}
	case 1:
	default:
		return RecordInfo{}, false, answer.UsageError{fmt.Sprintf("message ID %s has more than one record; say which with %s:\n%s", answer.Printable(q.ID), q.say.Source, placesText(found))}
	}
	was = tell(q.Queue, q.ID, found[0])
	if err := q.refuse(was, found[0], o); err != nil {
		return was, false, err
	}
	ctx, cancel := context.WithTimeout(ctx, storePatience)
	defer cancel()
	forgotten, err = q.Store.Forget(ctx, found[0].sighting)
	return was, forgotten, err
}

// refuse is why a record is not deleted; nil when it may be.
func (q *Query) refuse(was RecordInfo, p recordPlace, o ForgetOptions) error {
	if p.foreign != nil {
		return answer.RefusedError{"nothing was deleted: " + was.Where + ". To do: " + was.ToDo}
	}
	switch decideForget(p.sighting, o) {
	case isDone:
		return answer.RefusedError{fmt.Sprintf("refused: the message is done, and nothing but this record keeps a copy of it from being executed a second time. If that is wanted, add %s\n\n%s", q.say.Done, was.Text(q.Queue))}
	case atWork:
		return answer.RefusedError{fmt.Sprintf("refused: a request for this message may be at work in the service, and a copy would run beside it. Wait until it is over, or add %s\n\n%s", q.say.Force, was.Text(q.Queue))}
	}
	return nil
}

// afterForget says what follows from a deletion.
func AfterForget(q config.Queue, was RecordInfo) string {
	text := ""
	switch was.State {
	case dedup.StateProcessing.String():
		text = fmt.Sprintf("The message is claimed anew when it is delivered again. A replica that holds it finds out within %s and cuts its request off; the service may finish it all the same, and if it does in time, that success is recorded.",
			config.ShortDuration(q.Dedup.Lease/3))
	case dedup.StateWaiting.String():
		text = "The message is claimed as new when it is delivered again, its attempts start from 1."
	case dedup.StateDone.String():
		text = "The next copy of the message is executed a SECOND TIME."
	case dedup.StateDead.String():
		text = fmt.Sprintf("A copy of the message is processed as new; its letter (%s) stays there until it is put back or deleted.", lettersPlace(q))
	}
	if was.EverUnknown {
		text += " That an outcome was unknown is forgotten too: the next request is NOT flagged Delivery-Outcome-Unknown."
	}
	return text
}
