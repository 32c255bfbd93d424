package outbox

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"rabbitonce/dedup/database"
)

// lockWait is how long a statement waits for a locked row. It does wait, because another replica's take can lock our rows for a moment.
const lockWait = 2 * time.Second

func (t *table) remove(ctx context.Context, rows []*row) (refused []*row, err error) {
	err = t.use(ctx, func() error {
		refused, err = t.aroundObstacles(ctx, rows, t.sql.remove)
		return err
	})
	return refused, err
}

func (t *table) reschedule(ctx context.Context, rows []*row) error {
	return t.use(ctx, func() error {
		_, err := t.aroundObstacles(ctx, rows, t.sql.reschedule)
		return err
	})
}

// aroundObstacles changes every row that it can, ordinarily in one statement, and returns those that a constraint refused. A row that
// stays locked keeps its lease.
func (t *table) aroundObstacles(ctx context.Context, rows []*row, change func(context.Context, []*row) error) (refused []*row, err error) {
	if err = change(ctx, rows); isLocked(err) {
		if rows, err = t.unlocked(ctx, rows); err == nil && len(rows) > 0 {
			err = change(ctx, rows)
		}
	}
	if !isLocked(err) && !isConstraint(err) {
		return nil, err
	}
	for _, r := range rows {
		if err := change(ctx, []*row{r}); isConstraint(err) {
			refused = append(refused, r)
		} else if err != nil && !isLocked(err) {
			return nil, err
		}
	}
	return refused, nil
}

func (t *table) unlocked(ctx context.Context, rows []*row) ([]*row, error) {
	cells, err := t.sql.unlocked(ctx, rows)
	if err != nil {
		return rows, err
	}
	free := slices.Concat(cells...)
	return slices.DeleteFunc(slices.Clone(rows), func(r *row) bool { return !slices.Contains(free, strconv.FormatInt(r.seq, 10)) }), nil
}

// isLocked and isConstraint know PostgreSQL's SQLSTATE and MySQL's numbers.
func isLocked(err error) bool {
	e, ok := errors.AsType[*database.Error](err)
	return ok && (e.Code == "55P03" || e.Code == "1205")
}

func isConstraint(err error) bool {
	e, ok := errors.AsType[*database.Error](err)
	return ok && e.Kind == database.Invalid && (strings.HasPrefix(e.Code, "23") || e.Code == "1451" || e.Code == "1217")
}
