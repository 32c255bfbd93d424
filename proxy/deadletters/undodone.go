package deadletters

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/dedup/id"
	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/deadletters/archive"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/output"
)

// recordsPerUndoStep bounds how long an ID has no record during an undo.
const recordsPerUndoStep = 200

var validDeadID = regexp.MustCompile(`^[0-9a-f]{16}$`)

// Period is when one call of MarkDone wrote its records, by the store's clock. It includes both ends.
type Period struct{ First, Last time.Time }

// ParsePeriod reads the text of a Period: two times with a slash between them.
func ParsePeriod(text string) (Period, error) {
	firstText, lastText, _ := strings.Cut(text, "/")
	now := time.Now()
	first, firstErr := output.ParseMoment(firstText, now)
	last, lastErr := output.ParseMoment(lastText, now)

	if firstErr != nil || lastErr != nil || last.Before(first) {
		return Period{}, fmt.Errorf("%q is not a period: give the one that done has printed, "+
			"or two times such as 2026-03-01T09:00:00Z/2026-03-01T09:05:00Z", text)
	}
	return Period{First: first, Last: last}, nil
}

// IsZero reports whether no record was written.
func (p Period) IsZero() bool { return p.First.IsZero() }

func (p Period) String() string {
	return output.FormatMoment(p.First) + "/" + output.FormatMoment(p.Last)
}

// MarshalText implements encoding.TextMarshaler.
func (p Period) MarshalText() ([]byte, error) { return []byte(p.String()), nil }

func (p *Period) extend(t time.Time) {
	if p.IsZero() || t.Before(p.First) {
		p.First = t
	}
	if t.After(p.Last) {
		p.Last = t
	}
}

func (p Period) contains(t time.Time) bool { return !t.Before(p.First) && !t.After(p.Last) }

// UndoOptions returns the options with which dead-letters import undoes the action, given a backup or an earlier export.
func (r Result) UndoOptions() []string {
	if r.Recorded.IsZero() {
		return nil
	}
	return []string{"--undo-done", r.Recorded.String()}
}

// UndoDone undoes MarkDone, given its backup and Result.Recorded. It first replaces each success that the call has recorded
// by the record of an unknown outcome, and then imports the backup. Any other success stays, and one without a status
// causes a StillDoneError. It can be repeated.
func (q *Queue) UndoDone(ctx context.Context, backup io.ReadSeeker, recorded Period, onProgress ProgressFunc) (Imported, error) {
	records := q.openRecords()
	defer records.close()
	if records.err != nil {
		return Imported{}, fmt.Errorf("nothing was imported: %w", records.err)
	}

	var forgotten int
	for step := range slices.Chunk(q.readDeadRecords(backup), recordsPerUndoStep) {
		count, err := records.undoSuccesses(ctx, step, recorded, onProgress)
		forgotten += count
		if err != nil {
			return Imported{Forgotten: forgotten}, fmt.Errorf("nothing was imported, and the undo can be run again: %w", err)
		}
	}

	if _, err := backup.Seek(0, io.SeekStart); err != nil {
		return Imported{Forgotten: forgotten}, fmt.Errorf("read the backup again: %w", err)
	}

	result, err := q.Import(ctx, backup, onProgress)
	result.Forgotten = forgotten
	return result, err
}

const waitForReplicas = "a replica that was killed or cut off from Redis may still remember these successes, and would write them back. " +
	"That ends within five minutes"

// explainWaitForReplicas says why the store takes longer to forget than running replicas need, unless stop is called first.
func explainWaitForReplicas(onProgress ProgressFunc) (stop func()) {
	const usualWait = 15 * time.Second

	progress := &progressReporter{onProgress: onProgress}
	explained := make(chan struct{})
	timer := time.AfterFunc(usualWait, func() {
		defer close(explained)
		progress.setWaiting(waitForReplicas)
	})

	return func() {
		if !timer.Stop() {
			<-explained
		}
	}
}

// deadRecord is what the store held for a dead letter before MarkDone.
type deadRecord struct {
	key         string
	fingerprint id.Fingerprint
	reason      dedup.Reason
	deadID      string    // "" if the record cannot be written again
	notBefore   time.Time // until then, its request may still be running
}

// readDeadRecords reads a backup up to its first invalid line, which Import reports.
func (q *Queue) readDeadRecords(backup io.Reader) (all []deadRecord) {
	settings := q.settings.Dedup
	idOf := republish.Identifier(settings)
	lines := archive.NewReader(backup)

	for {
		delivery, err := lines.Read()
		if err != nil {
			return all
		}

		dead := republish.ReadDeadLetter(delivery, idOf)
		if dead.Queue != q.Name() {
			return all
		}
		if dead.ID == "" {
			continue
		}

		original := letter.Original(dead)
		reason, isOwnReason := dedup.ParseReason(dead.Reason)
		record := deadRecord{
			key:         id.Key(settings.Prefix, settings.Consumer, identify(settings, original)),
			fingerprint: id.FingerprintOf(original.Body),
			reason:      reason,
			notBefore:   dead.DeadAt.Add(q.settings.Forward.Timeout),
		}
		if deadID := letter.Annotation(dead, "dead-id"); isOwnReason && validDeadID.MatchString(deadID) {
			record.deadID = deadID
		}
		all = append(all, record)
	}
}

// undoSuccesses deletes the successes that MarkDone has recorded within a period, and writes the earlier records again.
func (r recordStore) undoSuccesses(
	ctx context.Context, earlier []deadRecord, recorded Period, onProgress ProgressFunc,
) (forgotten int, err error) {
	keys := make([]string, len(earlier))
	for i, record := range earlier {
		keys[i] = record.key
	}

	sightings, errs := r.store.LookAll(ctx, keys)
	if err := cmp.Or(errs...); err != nil {
		return 0, err
	}

	var successes []dedup.Sighting
	var missing []deadRecord
	for i, stored := range sightings {
		isOwnSuccess := stored.Found && isMarkedAsDone(stored.Record) &&
			stored.Record.Fingerprint == earlier[i].fingerprint && recorded.contains(stored.Record.At)

		if isOwnSuccess {
			successes = append(successes, stored)
		}

		// An interrupted undo may have only deleted it. Another dead letter without a record is one that MarkDone has refused.
		lacksRecord := !stored.Found && earlier[i].reason == dedup.ReasonUnknownOutcome
		if (isOwnSuccess || lacksRecord) && earlier[i].deadID != "" {
			missing = append(missing, earlier[i])
		}
	}

	stopExplaining := explainWaitForReplicas(onProgress)
	forgotten, err = r.store.ForgetAll(ctx, successes)
	stopExplaining()
	if err != nil {
		return forgotten, err
	}

	for _, record := range missing {
		if err := r.writeDeadRecord(ctx, record); err != nil {
			return forgotten, err
		}
	}
	return forgotten, nil
}

// isMarkedAsDone reports whether a record is a success without an answer of the service.
func isMarkedAsDone(record dedup.Record) bool {
	return record.State == dedup.StateDone && record.Status == 0
}

// writeDeadRecord records an unknown outcome, unless the ID has a record. Without it, a duplicate would be sent unseen.
func (r recordStore) writeDeadRecord(ctx context.Context, record deadRecord) error {
	if ctx.Err() != nil {
		return errors.New("interrupted")
	}

	// An interruption must not leave the claim behind.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), storeTimeout)
	defer cancel()

	claim, err := r.store.Claim(ctx, dedup.ClaimRequest{
		Key:         record.key,
		Token:       dedup.NewToken(),
		Fingerprint: record.fingerprint,
		Compare:     true,
		Lease:       storeTimeout,
		Deadline:    max(time.Until(record.notBefore), time.Millisecond),
		Retention:   r.queue.Dedup.Retention,
	})
	if err != nil || claim.Verdict != dedup.Claimed {
		return err
	}
	defer claim.Lease.Drop()

	const outcomeUnknown = true
	_, err = r.store.Bury(ctx, claim.Lease, record.reason, record.deadID, outcomeUnknown)
	return err
}
