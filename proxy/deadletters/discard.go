package deadletters

import (
	"context"
	"fmt"
	"io"

	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/deadletters/reader"
)

// Backup receives the export that precedes a deletion. *os.File implements it.
type Backup interface {
	io.Writer
	Sync() error
}

// ForDeletion returns the same queue for the calls of a discard. They begin even during a broker alarm, because the
// operator may be discarding to end it.
func (q *Queue) ForDeletion() *Queue {
	deleting := *q // shares passLock
	deleting.forDeletion = true
	return &deleting
}

// Discard deletes dead letters. With a backup, they are exported first, and only the exported ones are deleted.
// backup may be nil.
func (q *Queue) Discard(ctx context.Context, names letter.Names, backup Backup, onProgress ProgressFunc) (Result, error) {
	deletable, scan, err := q.writeBackup(ctx, names, backup, onProgress)
	if err != nil {
		return Result{Scan: scan}, fmt.Errorf("nothing was discarded, because the backup is incomplete: %w", err)
	}

	discard := action{name: "discard", sawOtherReader: scan.Held}
	discard.decide = func(dead republish.DeadLetter) (reader.Step, error) {
		if !deletable[letter.NameOf(dead)] {
			return reader.Keep(), refusef("it is not in the backup, because another reader held it: discard it again")
		}
		return reader.Remove(), nil
	}

	return q.runAction(ctx, names, discard, onProgress)
}

// writeBackup exports dead letters and syncs the backup. It returns the names that it has saved, or all names
// if there is no backup.
func (q *Queue) writeBackup(ctx context.Context, names letter.Names, to Backup, onProgress ProgressFunc) (letter.Names, Scan, error) {
	if to == nil || len(names) == 0 {
		return names, Scan{}, nil
	}

	saved, scan, err := q.Export(ctx, letter.Selector{Names: names}, to, onProgress)
	if err != nil {
		return nil, scan, err
	}

	return saved.Names, scan, to.Sync()
}

// Delete deletes the dead letters that plan selects by their IDs, without a backup. It deletes nothing if an ID selects
// different events, because the service has seen at most one of them.
func (q *Queue) Delete(ctx context.Context, plan Redrive, onProgress ProgressFunc) (Result, error) {
	deleting := q.ForDeletion()

	selected, scan, err := deleting.SelectDiscard(ctx, plan.Selector, onProgress)
	if err == nil && scan.Held { // the other reader may hold another event with one of the IDs
		err = refusef(reader.HeldNotice)
	}
	if err != nil {
		return Result{Scan: scan}, fmt.Errorf("nothing was deleted: %w", err)
	}
	if err := selected.CheckOneEventPerID(q.syntax); err != nil {
		return Result{Scan: scan}, err
	}

	plan.Selector.Names = selected.Names
	return deleting.apply(ctx, action{
		name:     "discard",
		selector: plan.Selector,
		limit:    plan.Limit,
		rate:     plan.Rate,
		preview:  plan.Preview,
		decide:   func(republish.DeadLetter) (reader.Step, error) { return reader.Remove(), nil },
	}, onProgress)
}
