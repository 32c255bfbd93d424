package database

import (
	"context"
	"slices"
	"strings"
)

// Scans reports whether no index finds the rows for a placeholder, so that the query gets slower as its table grows.
func (c *Conn) Scans(ctx context.Context, query Select, values map[string]string, placeholder string) (bool, error) {
	var plan [][]string
	err := c.readOnly(ctx, func() (err error) {
		if c.Dialect == PostgreSQL { // it would pass over the index of a small table
			if _, err := c.Exec(ctx, "SET LOCAL enable_seqscan = off"); err != nil {
				return err
			}
		}

		plan, err = c.Query(ctx, "EXPLAIN "+query.SQL, query.Args(values)...)
		return err
	})
	if err != nil {
		return false, err
	}

	if c.Dialect == MySQL {
		return slices.ContainsFunc(plan, isMySQLScan), nil
	}

	usesIndex := slices.ContainsFunc(plan, func(line []string) bool {
		return strings.Contains(line[0], "Index Cond:") && strings.Contains(line[0], values[placeholder])
	})
	return !usesIndex, nil
}

// isMySQLScan reads a step of a plan. Its type comes right before the indexes that could serve, in a column that differs
// between MariaDB and MySQL.
func isMySQLScan(step []string) bool {
	for i := range len(step) - 1 {
		if readsAll := step[i] == "ALL" || step[i] == "index"; readsAll && step[i+1] == "" {
			return true
		}
	}
	return false
}
