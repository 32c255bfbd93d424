package table

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// probeKey is a key that no message has. It is a UUID, because for a uuid column PostgreSQL refuses other text before it checks rights.
const probeKey = "72616262-6974-4f6e-8365-70726f626521"

// form is what the catalogue says about a table.
type form struct {
	columns []column            // in the order of layout.columns
	unique  map[string][]string // the columns of each unique index that covers all rows, spelled as in the layout
}

type column struct {
	name, typeName string
	kind           columnKind
	ignoresCase    bool
}

type columnKind string

const (
	kindText columnKind = "text"
	kindUUID columnKind = "uuid"
)

// Examine checks the rights, the form and the index of the table. The error is a [Problem].
func (t *Table) Examine(ctx context.Context) (warnings []Problem, err error) {
	err = t.pool.use(ctx, t.config.currentURL(), func(ctx context.Context, c *connection) error {
		if err := t.examine(ctx, c); err != nil {
			return err
		}
		warnings = c.forms[t.layout].warnings()
		return nil
	})
	return warnings, explain(err, t.layout)
}

// examine reads first, because a catalogue does not say why it lacks a table or a column.
func (t *Table) examine(ctx context.Context, c *connection) error {
	if _, err := c.read(ctx, t.layout, t.rowOf(probeKey)); err != nil {
		return err
	}
	f, err := c.describe(ctx, t.layout)
	if err == nil {
		err = f.check(t.layout)
	}
	if err == nil {
		c.forms[t.layout] = f
	}
	return err
}

// newForm takes rows of (name, type, kind, ignores case: 1 or 0) and of (index, column).
func newForm(l layout, columns, indexes []row, sameName func(a, b string) bool) *form {
	f := &form{unique: map[string][]string{}}
	for _, name := range l.columns() {
		c := column{name: name, typeName: "unknown"}
		if i := slices.IndexFunc(columns, func(r row) bool { return sameName(r[0], name) }); i >= 0 {
			c.typeName, c.kind, c.ignoresCase = columns[i][1], columnKind(columns[i][2]), columns[i][3] == "1"
		}
		f.columns = append(f.columns, c)
	}
	for _, r := range indexes {
		index, name := r[0], r[1]
		if i := slices.IndexFunc(f.columns, func(c column) bool { return sameName(c.name, name) }); i >= 0 {
			name = f.columns[i].name
		}
		f.unique[index] = append(f.unique[index], name)
	}
	return f
}

func (f *form) check(l layout) error {
	for _, c := range f.columns {
		if c.kind != kindText && (c.kind != kindUUID || c.name != l.key) {
			return Problem{fmt.Sprintf("column %s has the type %s", c.name, c.typeName), remedyType}
		}
	}
	foreign := func(name string) bool { return !slices.Contains(l.columns(), name) }
	for _, index := range f.unique {
		if slices.Contains(index, l.key) && !slices.ContainsFunc(index, foreign) {
			return nil
		}
	}
	table, columns := l.quoted("")
	return Problem{
		fmt.Sprintf("%s has no unique index of (%s) alone, so a late request could repeat the work", table, columns),
		fmt.Sprintf("create one: ALTER TABLE %s ADD UNIQUE (%s). A table that is partitioned by date cannot have one", table, columns),
	}
}

func (f *form) warnings() []Problem {
	var names []string
	for _, c := range f.columns {
		if c.ignoresCase {
			names = append(names, c.name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	return []Problem{{
		"the collation of " + strings.Join(names, " and ") + " ignores case, so the service takes ORDER-1 for a duplicate of order-1",
		`use ascii_bin (PostgreSQL: text COLLATE "C")`,
	}}
}
