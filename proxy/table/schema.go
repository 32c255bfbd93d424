package table

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"rabbitonce/dedup/database"
)

// form is what the catalogue says about a table.
type form struct {
	at      database.Location
	columns []column  // in the order of layout.columns
	indexes []index   // the unique ones
	hidden  bool      // there may be more indexes than the user can see
	flaws   []Problem // warnings that only one dialect has

	// redefine returns the statement after which a column is case-sensitive and holds length characters, or "" if none is safe.
	redefine func(c column, length int) string
}

type column struct {
	name, typeName string
	kind           columnKind
	ignoresCase    bool
	length         int // in characters; 0 if unlimited
	rest           row // what the dialect needs for redefine
}

type columnKind string

const (
	kindText columnKind = "text"
	kindUUID columnKind = "uuid"
)

type index struct {
	name    string
	columns []string // spelled as in the layout; "" is an expression
	partial bool     // it covers only some rows
}

// newForm takes rows of (name, type, kind, ignores case: 1 or 0, length, ...), and rows of (index, column, partial: 1 or 0, ...)
// that are sorted by index.
func newForm(at database.Location, l layout, columns, indexes []row, sameName func(a, b string) bool) *form {
	f := &form{at: at}
	for _, name := range l.columns() {
		c := column{name: name, typeName: "unknown"}
		if i := slices.IndexFunc(columns, func(r row) bool { return sameName(r[0], name) }); i >= 0 {
			r := columns[i]
			c.typeName, c.kind, c.ignoresCase, c.rest = r[1], columnKind(r[2]), r[3] == "1", r[5:]
			c.length, _ = strconv.Atoi(r[4])
		}
		f.columns = append(f.columns, c)
	}
	for n, r := range indexes {
		if n == 0 || r[0] != indexes[n-1][0] {
			f.indexes = append(f.indexes, index{name: r[0], partial: r[2] == "1"})
		}
		name, last := r[1], &f.indexes[len(f.indexes)-1]
		if i := slices.IndexFunc(f.columns, func(c column) bool { return sameName(c.name, name) }); i >= 0 {
			name = f.columns[i].name
		}
		last.columns = append(last.columns, name)
	}
	return f
}

// notATable is the Problem of a view or the like.
func notATable(name, kind string) Problem {
	return Problem{
		fmt.Sprintf("%s is a %s, so its unique index and its open transactions cannot be seen", name, kind),
		"name the table that the service inserts into in FORWARD_TABLE",
	}
}

// check returns the Problem that keeps the table from being used.
func (f *form) check(l layout) error {
	for _, c := range f.columns {
		if c.kind != kindText && (c.kind != kindUUID || c.name != l.key) {
			return Problem{fmt.Sprintf("column %s has the type %s", c.name, c.typeName), remedyType}
		}
	}
	if f.stopsRepeats(l) {
		return nil
	}
	table, columns := l.printed(f.at)
	return Problem{
		fmt.Sprintf("%s has no unique index of (%s) alone, so a late request could repeat the work", table, columns),
		f.indexRemedy(l),
	}
}

// stopsRepeats reports whether an index refuses a second row with the same key and queue.
func (f *form) stopsRepeats(l layout) bool {
	foreign := func(name string) bool { return !slices.Contains(l.columns(), name) }
	return slices.ContainsFunc(f.indexes, func(i index) bool {
		return !i.partial && slices.Contains(i.columns, l.key) && !slices.ContainsFunc(i.columns, foreign)
	})
}

// indexRemedy advises an index only where it cannot refuse the rows of another consumer, which would then skip its work.
func (f *form) indexRemedy(l layout) string {
	const (
		harm   = "a narrower index would make one consumer skip the work for a key that another has stored"
		others = "Give the service a table with a unique index of the key and RabbitMQ-Queue, and name both columns in FORWARD_TABLE; " +
			"or use FORWARD_ON_UNKNOWN=lookup"
	)
	table, columns := l.printed(f.at)
	wider := slices.IndexFunc(f.indexes, func(i index) bool { return slices.Contains(i.columns, l.key) || slices.Contains(i.columns, "") })
	switch {
	case wider >= 0:
		return fmt.Sprintf("keep the index %s as it is: %s. %s. A table that is partitioned by date cannot have such an index",
			f.indexes[wider].name, harm, others)
	case l.queue == "":
		return "add one only if no other consumer stores keys in this table: " + harm + ". " + others
	case f.hidden:
		return fmt.Sprintf("this user may not see every index, so run as the table's owner: SHOW INDEX FROM %s. "+
			"If no unique index contains %s, add one of (%s). Otherwise add none: %s. %s", table, l.key, columns, harm, others)
	}
	return fmt.Sprintf("create one: ALTER TABLE %s ADD UNIQUE (%s). A table that is partitioned by date cannot have one", table, columns)
}

// The lengths that the manual gives the columns. forward shortens longer keys.
const (
	keyLength   = 512
	queueLength = 255
)

// warnings returns the ways in which a table that passed its check can lose or repeat work.
func (f *form) warnings(l layout, queue, sharedWith string) (all []Problem) {
	for _, c := range f.columns {
		needed, advised, values := keyLength, keyLength, fmt.Sprintf("a key can have %d", keyLength)
		if c.name == l.queue {
			needed, advised, values = len(queue), max(len(queue), queueLength), fmt.Sprintf("the queue's name has %d", len(queue))
		}
		var causes []string
		if c.length > 0 && c.length < needed {
			causes = append(causes, fmt.Sprintf("column %s holds %d characters, but %s: a longer value fails, or is cut and then "+
				"taken for a duplicate of another with the same beginning", c.name, c.length, values))
		} else if c.length > 0 {
			advised = c.length
		}
		if c.ignoresCase {
			causes = append(causes, "the collation of "+c.name+" ignores case, so the service takes ORDER-1 for a duplicate of order-1")
		}
		if len(causes) > 0 {
			all = append(all, Problem{strings.Join(causes, "; "), f.columnRemedy(c, advised)})
		}
	}
	return slices.Concat(all, f.flaws, f.sharingWarnings(l, sharedWith))
}

func (f *form) columnRemedy(c column, length int) string {
	if statement := f.redefine(c, length); statement != "" {
		return "change it, which can lock the table while it is rewritten: " + statement
	}
	return fmt.Sprintf("change its type to varchar(%d) COLLATE ascii_bin if all its values are ASCII, and keep the rest of its definition", length)
}

// sharingWarnings warns of an index of the key alone where several consumers seem to use the table.
func (f *form) sharingWarnings(l layout, sharedWith string) []Problem {
	alone := slices.IndexFunc(f.indexes, func(i index) bool { return !i.partial && slices.Equal(i.columns, []string{l.key}) })
	wider := slices.IndexFunc(f.indexes, func(i index) bool { return len(i.columns) > 1 && slices.Contains(i.columns, l.key) })
	var sign string
	switch {
	case alone < 0:
		return nil
	case sharedWith != "":
		sign = "queue " + sharedWith + " uses the same table"
	case wider >= 0:
		sign = "the index " + f.indexes[wider].name + " is made for several consumers"
	default:
		return nil
	}
	return []Problem{{
		fmt.Sprintf("the index %s allows each key once, but %s: if two consumers get the same message, only one does its work",
			f.indexes[alone].name, sign),
		"give each queue its own table, or replace that index by a unique index of the key and RabbitMQ-Queue, " +
			"and name both columns in FORWARD_TABLE",
	}}
}
