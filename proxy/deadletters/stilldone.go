package deadletters

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/dedup/id"
	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/output"
)

// StillDone is an imported dead letter whose record is a success without a status, as MarkDone writes it.
type StillDone struct {
	Member
	At time.Time `json:"done_at"`
}

func (d StillDone) String() string {
	return d.Member.String() + "  done at " + output.FormatMoment(d.At)
}

// StillDoneError says that an import is complete, but has not undone every MarkDone. Imported.StillDone has the dead letters.
type StillDoneError struct {
	Count    int
	Recorded Period // with which UndoDone covers them all
}

func (e StillDoneError) Error() string {
	return "the store still has a success without a recorded status for " + output.Plural(e.Count, "imported dead letter") +
		", so a retry would send nothing, and lists show the work as done. " +
		"If a search, a job's report or a correct done has recorded it, discard the dead letter"
}

// Unwrap makes it a RefusedError.
func (e StillDoneError) Unwrap() error { return output.RefusedError{Text: e.Error()} }

// successCheck looks for the StillDone among the dead letters of an import.
type successCheck struct {
	records recordStore

	waiting []uncheckedRecord
	found   []StillDone
	err     error // once it is set, the store is not asked again
}

type uncheckedRecord struct {
	member      Member
	key         string
	fingerprint id.Fingerprint
}

func (c *successCheck) add(ctx context.Context, dead republish.DeadLetter) {
	mayBeMarked := dead.ID != "" && !letter.HasReason(dead, dedup.ReasonConflict) // any other reason can follow an unknown outcome
	if !mayBeMarked || errors.Is(c.records.err, errMemoryStore) {
		return
	}

	settings := c.records.queue.Dedup
	original := letter.Original(dead)
	c.waiting = append(c.waiting, uncheckedRecord{
		member:      memberOf(dead, ""),
		key:         id.Key(settings.Prefix, settings.Consumer, identify(settings, original)),
		fingerprint: id.FingerprintOf(original.Body),
	})

	if len(c.waiting) == recordsPerUndoStep {
		c.lookUp(ctx)
	}
}

// lookUp reads the records of the waiting dead letters.
func (c *successCheck) lookUp(ctx context.Context) {
	batch := c.waiting
	c.waiting = nil
	if len(batch) == 0 {
		return
	}

	c.err = cmp.Or(c.err, c.records.err)
	if c.err != nil {
		return
	}

	keys := make([]string, len(batch))
	for i, record := range batch {
		keys[i] = record.key
	}

	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	sightings, errs := c.records.store.LookAll(ctx, keys)
	c.err = cmp.Or(errs...)

	for i, stored := range sightings {
		if stored.Found && isMarkedAsDone(stored.Record) && stored.Record.Fingerprint == batch[i].fingerprint {
			c.found = append(c.found, StillDone{Member: batch[i].member, At: stored.Record.At.UTC()})
		}
	}
}

// finish returns what was found, with a StillDoneError if there is any.
func (c *successCheck) finish(ctx context.Context) ([]StillDone, error) {
	c.lookUp(ctx)
	if c.err != nil {
		return nil, fmt.Errorf("the dead letters are imported, but the store cannot tell whether any is still marked as done: %w. "+
			"Run the import again before you retry them", c.err)
	}
	if len(c.found) == 0 {
		return nil, nil
	}

	problem := StillDoneError{Count: len(c.found)}
	for _, dead := range c.found {
		problem.Recorded.extend(dead.At)
	}
	return c.found, problem
}
