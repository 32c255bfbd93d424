package deadletters

import (
	"context"
	"errors"
	"fmt"

	"rabbitonce/dedup"
	"rabbitonce/dedup/id"
	"rabbitonce/proxy/internal/deadletters/letter"
	"rabbitonce/proxy/internal/deadletters/reader"
	"rabbitonce/proxy/internal/failure"
	"rabbitonce/proxy/republish"
)

// MarkDone is for dead letters with an unknown outcome whose work the service has done. It records the success, so that later
// duplicates are skipped, and then removes the dead letter. It refuses all others.
func (q *Queue) MarkDone(ctx context.Context, names Names, watch Watch) (Result, error) {
	records := q.openRecords()
	defer records.close()
	return q.act(ctx, action{name: "done", names: names, decide: func(l republish.DeadLetter) (reader.Step, error) {
		seen := records.look(ctx, l)
		if err := q.refuseDone(l, seen); err != nil || l.ID == "" {
			return reader.Remove(), err
		}
		ctx, cancel := context.WithTimeout(ctx, storeTimeout)
		defer cancel()
		if err := records.store.Succeed(ctx, seen.Key, 0, fingerprint(l), q.queue.Dedup.Retention); err != nil {
			return reader.Keep(), fmt.Errorf("record the success in the store: %w", err)
		}
		return reader.Remove(), nil
	}}, watch)
}

// refuseDone returns why l cannot be marked as done, or nil.
func (q *Queue) refuseDone(l republish.DeadLetter, seen sighting) error {
	ofAnother := seen.Found && seen.Record.Fingerprint != fingerprint(l) && q.queue.Dedup.OnConflict != dedup.ConflictDuplicate
	switch {
	case errors.Is(seen.err, errMemoryStore):
		return refusef("%v, so the success cannot be recorded. Discard the dead letter instead", seen.err)
	case seen.err != nil:
		return seen.err
	case is(l, dedup.ReasonConflict):
		return refusef("it is a conflict: another message had its ID first. %s", failure.ConflictAdvice)
	case ofAnother:
		return refusef("the record of its ID belongs to a message with another body. Discard it if its work was done")
	case !is(l, dedup.ReasonUnknownOutcome) && !seen.everUnknown() && !seen.in(dedup.StateDone):
		return refusef("no unknown outcome is known for it (its reason is %s). Retry, edit or discard it", l.Reason)
	}
	return nil
}

func fingerprint(l republish.DeadLetter) id.Fingerprint {
	return id.FingerprintOf(letter.Original(l).Body)
}
