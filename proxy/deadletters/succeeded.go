package deadletters

import (
	"cmp"
	"context"
	"errors"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/dedup/id"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/deadletters/reader"
)

// successTimeout is short, because a list must also work without the store.
const successTimeout = 2 * time.Second

// success says whether the message of a dead letter has succeeded since.
type success struct {
	isRecorded  bool
	lacksStatus bool
	at          time.Time
}

// Tally counts what has become of dead letters.
type Tally struct {
	Succeeded int `json:"succeeded,omitempty"` // the same message has succeeded since
	Undecided int `json:"-"`                   // the other unknown outcomes
	NotFound  int `json:"-"`                   // those of Undecided whose work a search has not found
	Copies    int `json:"-"`                   // further messages in the queue, which count as no dead letter of their own
}

func (t *Tally) add(dead republish.DeadLetter, since success) {
	switch {
	case since.isRecorded:
		t.Succeeded++
	case letter.HasReason(dead, dedup.ReasonUnknownOutcome):
		t.Undecided++
		if letter.HasNotFoundMark(dead) {
			t.NotFound++
		}
	}
}

// browseWithSuccesses is like browse, but also tells visit whether the message of a dead letter has succeeded since, as
// a resend does. After a failure of the store it asks no more, and sets Scan.RecordProblem.
func (q *Queue) browseWithSuccesses(
	ctx context.Context, selector letter.Selector, onProgress ProgressFunc, visit func(dead republish.DeadLetter, since success),
) (Scan, error) {
	records := q.openRecords()
	defer records.close()

	var batch []republish.DeadLetter
	var batchBytes int
	storeErr := records.err

	visitBatch := func() {
		succeeded := make([]success, len(batch))
		if storeErr == nil && len(batch) > 0 {
			succeeded, storeErr = records.haveSucceeded(ctx, batch, successTimeout)
		}

		for i, dead := range batch {
			visit(dead, succeeded[i])
		}
		batch, batchBytes = nil, 0
	}

	scan, err := q.browse(ctx, selector, noLimit, onProgress, func(dead republish.DeadLetter) error {
		batch = append(batch, dead)
		batchBytes += broker.Footprint(dead.Delivery)
		if batchBytes >= reader.MaxBatchBytes {
			visitBatch()
		}
		return nil
	})
	visitBatch()

	if storeErr != nil && scan.Read > 0 && !errors.Is(storeErr, errMemoryStore) {
		scan.RecordProblem = "the store could not tell which have succeeded since: " + storeErr.Error()
	}
	return scan, err
}

// haveSucceeded reports for each dead letter whether the record of its ID shows a success of the same message.
func (r recordStore) haveSucceeded(ctx context.Context, batch []republish.DeadLetter, timeout time.Duration) ([]success, error) {
	ids := make([]id.ID, len(batch))
	keys := make([]string, len(batch))
	for i, dead := range batch {
		ids[i] = identify(r.queue.Dedup, letter.Original(dead))
		keys[i] = id.Key(r.queue.Dedup.Prefix, r.queue.Dedup.Consumer, ids[i])
	}

	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	sightings, errs := r.store.LookAll(ctx, keys)

	succeeded := make([]success, len(batch))
	for i, dead := range batch {
		stored := recordLookup{Sighting: sightings[i], id: ids[i]}
		if stored.hasState(dedup.StateDone) && stored.belongsTo(letter.Original(dead)) {
			succeeded[i] = success{isRecorded: true, lacksStatus: isMarkedAsDone(stored.Record), at: stored.Record.At.UTC()}
		}
	}
	return succeeded, cmp.Or(errs...)
}
