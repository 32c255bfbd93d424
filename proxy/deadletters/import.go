package deadletters

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/publish"
	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/deadletters/archive"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/deadletters/reader"
	"rabbitonce/proxy/output"
)

// importBatchBytes is the size at which an import publishes its batch.
const importBatchBytes = 1 << 20

// Imported is the result of Import.
type Imported struct {
	Imported int `json:"imported"`
	Present  int `json:"present"` // left out, because the queue has them already

	Forgotten int         `json:"forgotten,omitempty"`  // successes that UndoDone has deleted
	StillDone []StillDone `json:"still_done,omitempty"` // with a StillDoneError
}

// Import adds the dead letters of an export to the dead-letter queue. It skips those that are already there, so it can
// be repeated. At an invalid line it returns a UsageError; the lines before that are imported.
// It leaves out those that are marked as done, and then returns a StillDoneError.
func (q *Queue) Import(ctx context.Context, from io.Reader, onProgress ProgressFunc) (Imported, error) {
	records := q.openRecords()
	defer records.close()

	copiesInQueue, err := q.countCopies(ctx, onProgress)
	if err != nil {
		return Imported{}, err
	}

	progress := &progressReporter{onProgress: onProgress}
	publisher := publish.New(reader.Connect(q.cfg, q.settings))
	publisher.Alarm = progress.setAlarm
	defer publisher.Close()

	run := importer{
		target:          q,
		unmatchedCopies: copiesInQueue,
		publisher:       publisher,
		progress:        progress,
		records:         records,
		storeErr:        records.err,
	}
	err = run.importLines(ctx, archive.NewReader(from))
	if err == nil {
		err = run.checkComplete()
	}
	if err != nil && ctx.Err() != nil { // the error is only a consequence of the cancellation
		err = reader.ErrInterrupted
	}

	return run.result, err
}

// countCopies returns how often each name is in the queue before an import. It returns a RefusedError if another reader
// holds dead letters, because the counts are then incomplete.
func (q *Queue) countCopies(ctx context.Context, onProgress ProgressFunc) (map[letter.Name]int32, error) {
	copies := map[letter.Name]int32{}
	scan, err := q.browse(ctx, letter.Selector{}, noLimit, onProgress, func(dead republish.DeadLetter) error {
		copies[letter.NameOf(dead)]++
		return nil
	})
	if err == nil && scan.Held {
		return nil, refusef("nothing was imported: %s", reader.HeldNotice)
	}

	return copies, err
}

// importer publishes the dead letters of an export in batches.
type importer struct {
	target          *Queue
	publisher       *publish.Publisher
	progress        *progressReporter
	records         recordStore
	storeErr        error                 // once it is set, the store is not asked again
	unmatchedCopies map[letter.Name]int32 // the copies in the queue that no line has matched yet
	result          Imported

	batch      []republish.DeadLetter
	batchBytes int
}

// importLines imports one line after another, until the export ends or a line is invalid.
func (i *importer) importLines(ctx context.Context, lines *archive.Reader) error {
	identify := republish.Identifier(i.target.settings.Dedup)
	progressTicks := time.Tick(time.Second)

	for ctx.Err() == nil {
		delivery, err := lines.Read()
		if errors.Is(err, io.EOF) {
			return i.flush(ctx)
		}
		if err != nil {
			return i.flushAndFail(ctx, output.Usagef("line %d is not an exported dead letter: %v", lines.Line, err))
		}

		dead := republish.ReadDeadLetter(delivery, identify)
		if dead.Queue != i.target.Name() {
			return i.flushAndFail(ctx, output.Usagef("line %d is a dead letter of the queue %q, not of %s",
				lines.Line, dead.Queue, i.target.Name()))
		}
		if err := i.add(ctx, dead); err != nil {
			return err
		}

		select {
		case <-progressTicks:
			const unknownTotal = 0
			i.progress.setCounts(lines.Line, unknownTotal, i.result.Imported)
		default:
		}
	}

	return reader.ErrInterrupted
}

// add puts a dead letter into the batch, and flushes a batch that is full.
func (i *importer) add(ctx context.Context, dead republish.DeadLetter) error {
	i.batch = append(i.batch, dead)
	i.batchBytes += broker.Footprint(dead.Delivery)
	if i.batchBytes >= importBatchBytes {
		return i.flush(ctx)
	}
	return nil
}

// flushAndFail imports the lines before an invalid one. It returns lineErr, joined with any further error.
func (i *importer) flushAndFail(ctx context.Context, lineErr error) error {
	flushErr := i.flush(ctx)
	return errors.Join(lineErr, flushErr)
}

// flush imports the batch.
func (i *importer) flush(ctx context.Context) error {
	missing := i.selectMissing(ctx, i.batch)
	i.batch = nil
	i.batchBytes = 0

	if i.result.Imported == 0 && len(missing) > 1 { // the first goes alone: see publish
		if err := i.publish(ctx, missing[:1]); err != nil {
			return err
		}
		missing = missing[1:]
	}
	return i.publish(ctx, missing)
}

// selectMissing returns the dead letters to publish, and counts the others.
func (i *importer) selectMissing(ctx context.Context, batch []republish.DeadLetter) (missing []republish.DeadLetter) {
	successes := make([]success, len(batch))
	if i.storeErr == nil && len(batch) > 0 {
		successes, i.storeErr = i.records.haveSucceeded(ctx, batch, storeTimeout)
	}

	for n, dead := range batch {
		name := letter.NameOf(dead)
		switch {
		case successes[n].lacksStatus && !letter.HasReason(dead, dedup.ReasonConflict): // MarkDone accepts no conflict
			i.result.StillDone = append(i.result.StillDone, StillDone{Member: memberOf(dead, ""), At: successes[n].at})
		case i.unmatchedCopies[name] > 0: // each copy in the queue stands for one line of the export
			i.unmatchedCopies[name]--
			i.result.Present++
		default:
			missing = append(missing, dead)
		}
	}
	return missing
}

// checkComplete returns an error if a dead letter of the export is marked as done, or may be.
func (i *importer) checkComplete() error {
	hasRead := i.result.Imported+i.result.Present > 0
	if i.storeErr != nil && hasRead && !errors.Is(i.storeErr, errMemoryStore) {
		return fmt.Errorf("the store cannot tell whether an imported dead letter is still marked as done: %w. "+
			"Run the import again before you retry any", i.storeErr)
	}
	return stillDoneError(i.result.StillDone)
}

// publish publishes dead letters and waits for the confirms. The first of an import must come alone.
func (i *importer) publish(ctx context.Context, batch []republish.DeadLetter) error {
	if len(batch) == 0 {
		return nil
	}

	frameSize, err := i.publisher.FrameSize(ctx)
	if err != nil {
		return err
	}

	messages := make([]broker.Publishing, len(batch))
	for n, dead := range batch {
		messages[n] = dead.Imported()
		if !republish.FitsFrame(messages[n], frameSize) {
			return output.Usagef(
				"the headers of the dead letter %s are too many, or too large for the broker's frame_max",
				letter.NameOf(dead))
		}
	}

	queue := i.target.DeadLetterQueue()
	if i.result.Imported == 0 { // unlike PublishAll, Publish declares a missing queue
		err = i.publisher.Publish(ctx, broker.DeadLetterQueue(queue), messages[0])
	} else {
		err = i.publisher.PublishAll(ctx, queue, messages)
	}
	if err != nil {
		return fmt.Errorf("stopped, and the import can be run again: %w", err)
	}

	for _, dead := range batch {
		i.result.Imported++
		i.target.logChange("import", dead)
	}

	return nil
}
