package outbox

import (
	"context"
	"slices"
	"strconv"
	"time"
)

// lockWait is how long a statement waits for a locked row. It is not zero, because another replica can lock our rows
// for a moment while it takes its own.
const lockWait = 2 * time.Second

// remove deletes the rows, and returns those that a constraint kept from being deleted.
func (t *table) remove(ctx context.Context, rows []*row) (refused []*row, err error) {
	err = t.withConnection(ctx, func() error {
		refused, err = t.changeSkippingBlocked(ctx, rows, t.sql.remove)
		return err
	})
	return refused, err
}

// reschedule makes each row due again after its delay.
func (t *table) reschedule(ctx context.Context, rows []*row) error {
	return t.withConnection(ctx, func() error {
		_, err := t.changeSkippingBlocked(ctx, rows, t.sql.reschedule)
		return err
	})
}

// changeFunc updates or deletes rows in one statement.
type changeFunc func(context.Context, []*row) error

// changeSkippingBlocked applies change to every row that no lock or constraint blocks, ordinarily in one statement.
// It returns the rows that a constraint refused. A row that stays locked keeps its lease.
func (t *table) changeSkippingBlocked(ctx context.Context, rows []*row, change changeFunc) (refused []*row, err error) {
	err = change(ctx, rows)

	if isLockTimeout(err) { // try again without the locked rows
		rows, err = t.unlockedRows(ctx, rows)
		if err == nil && len(rows) > 0 {
			err = change(ctx, rows)
		}
	}

	// One blocked row fails the whole statement, and would hold up all the others.
	if isLockTimeout(err) || isConstraintViolation(err) {
		return changeOneByOne(ctx, rows, change)
	}
	return nil, err
}

// changeOneByOne applies change to each row separately. It skips locked rows, and returns the rows that a constraint
// refused.
func changeOneByOne(ctx context.Context, rows []*row, change changeFunc) (refused []*row, err error) {
	for _, r := range rows {
		err := change(ctx, []*row{r})
		if isConstraintViolation(err) {
			refused = append(refused, r)
		} else if err != nil && !isLockTimeout(err) {
			return nil, err
		}
	}
	return refused, nil
}

// unlockedRows returns the rows that no other transaction has locked. With an error it returns all rows.
func (t *table) unlockedRows(ctx context.Context, rows []*row) ([]*row, error) {
	cells, err := t.sql.unlocked(ctx, rows)
	if err != nil {
		return rows, err
	}
	unlockedSeqs := slices.Concat(cells...) // the result has one column

	var unlocked []*row
	for _, r := range rows {
		if slices.Contains(unlockedSeqs, strconv.FormatInt(r.seq, 10)) {
			unlocked = append(unlocked, r)
		}
	}
	return unlocked, nil
}
