package check

import (
	"context"
	"errors"

	"rabbitonce/forward"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/table"
)

// checkTable examines the service's table as the process does before it consumes.
func checkTable(ctx context.Context, pool *table.Pool, q config.Queue) []finding {
	if q.Forward.OnUnknown != forward.UnknownTable {
		return nil
	}
	subject := about("table of " + q.Name)
	t, err := table.New(pool, q.Table, forward.SentQueue(q.Name))
	if err != nil || len(q.Table.Validate()) > 0 {
		return []finding{subject.info(invalidConfig)}
	}
	warnings, err := t.Examine(ctx)
	if problem, failed := errors.AsType[table.Problem](err); failed {
		return []finding{subject.fail(problem.Cause, problem.Remedy)}
	}
	readable := subject.ok("%s is readable on a primary and has a unique index", q.Table.Layout)
	if filter := t.QueueFilter(); filter != "" {
		readable.Message += "; only rows with " + filter + " count"
	} else {
		readable.Message += "; every row counts, so no other consumer may store keys in it"
	}
	all := []finding{readable}
	for _, w := range warnings {
		all = append(all, subject.warn(w.Cause, w.Remedy))
	}
	return all
}
