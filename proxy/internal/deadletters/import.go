package deadletters

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/publish"
	"rabbitonce/proxy/internal/deadletters/archive"
	"rabbitonce/proxy/internal/deadletters/letter"
	"rabbitonce/proxy/internal/deadletters/reader"
	"rabbitonce/proxy/republish"
)

// Export writes the selected dead letters as JSON Lines, copies too, and returns their names. It changes nothing.
func (q *Queue) Export(ctx context.Context, s Selector, to io.Writer, watch Watch) (Names, Reading, error) {
	names, lines := Names{}, archive.NewWriter(to)
	reading, err := q.look(ctx, s, 0, watch, func(l republish.DeadLetter) error {
		names[letter.NameOf(l)] = true
		return lines.Write(l)
	})
	if flushErr := lines.Flush(); err == nil {
		err = flushErr
	}
	return names, reading, err
}

// Imported is the result of Import.
type Imported struct {
	Imported int `json:"imported"`
	Present  int `json:"present"` // left out, because the queue has them already
}

// Import adds the dead letters of an export to the dead-letter queue. It skips those that are there, so it can be repeated.
// An invalid line ends it with a UsageError, after the lines before it.
func (q *Queue) Import(ctx context.Context, from io.Reader, watch Watch) (Imported, error) {
	present := map[Name]int32{}
	reading, err := q.look(ctx, Selector{}, 0, watch, func(l republish.DeadLetter) error {
		present[letter.NameOf(l)]++
		return nil
	})
	if err == nil && reading.Held {
		err = refusef("nothing was imported: %s", HeldNotice)
	}
	if err != nil {
		return Imported{}, err
	}
	i := importer{Queue: q, present: present, publisher: publish.New(reader.Connect(q.cfg, q.queue)), progress: watcher{watch: watch}}
	i.publisher.Alarm = i.progress.setAlarm
	defer i.publisher.Close()
	if err = i.readLines(ctx, archive.NewReader(from)); ctx.Err() != nil && err != nil {
		err = ErrInterrupted
	}
	return i.result, err
}

// importer publishes the dead letters of an export in batches.
type importer struct {
	*Queue
	publisher *publish.Publisher
	present   map[Name]int32
	progress  watcher
	result    Imported

	batch      []republish.DeadLetter
	batchBytes int
}

func (i *importer) readLines(ctx context.Context, lines *archive.Reader) error {
	const maxBatchBytes = 1 << 20
	identify, tick := republish.Identifier(i.queue.Dedup), time.Tick(time.Second)
	for ctx.Err() == nil {
		d, err := lines.Read()
		if errors.Is(err, io.EOF) {
			return i.flush(ctx)
		}
		if err != nil {
			return errors.Join(answer.Usagef("line %d is not an exported dead letter: %v", lines.Line, err), i.flush(ctx))
		}
		l := republish.ReadDeadLetter(d, identify)
		switch name := letter.NameOf(l); {
		case l.Queue != i.queue.Name:
			return errors.Join(answer.Usagef("line %d is a dead letter of the queue %q, not of %s", lines.Line, l.Queue, i.queue.Name), i.flush(ctx))
		case i.present[name] > 0:
			i.present[name]--
			i.result.Present++
		default:
			i.batch, i.batchBytes = append(i.batch, l), i.batchBytes+broker.Footprint(d)
		}
		if i.result.Imported == 0 || i.batchBytes >= maxBatchBytes {
			if err := i.flush(ctx); err != nil {
				return err
			}
		}
		select {
		case <-tick:
			i.progress.set(lines.Line, 0, i.result.Imported)
		default:
		}
	}
	return ErrInterrupted
}

// flush publishes the batch. The first has one dead letter, which declares a missing queue.
func (i *importer) flush(ctx context.Context) (err error) {
	letters := i.batch
	if i.batch, i.batchBytes = nil, 0; len(letters) == 0 {
		return nil
	}
	frameSize, err := i.publisher.FrameSize(ctx)
	if err != nil {
		return err
	}
	messages := make([]broker.Publishing, len(letters))
	for n, l := range letters {
		if messages[n] = l.Imported(); !republish.FitsFrame(messages[n], frameSize) {
			return answer.Usagef("the headers of the dead letter %s are too many, or too large for the broker's frame_max", letter.NameOf(l))
		}
	}
	if i.result.Imported == 0 {
		err = i.publisher.Publish(ctx, broker.DeadLetterQueue(i.queue.DeadLetterQueue), messages[0])
	} else {
		err = i.publisher.PublishAll(ctx, i.queue.DeadLetterQueue, messages)
	}
	if err != nil {
		return fmt.Errorf("stopped, and the import can be run again: %w", err)
	}
	for _, l := range letters {
		i.result.Imported++
		i.logChange("import", l)
	}
	return nil
}
